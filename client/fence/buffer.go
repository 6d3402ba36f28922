package fence

import (
	"bytes"
	"io"
	"maps"
	"net/http"
	"os"
)

// buffer holds a body: in memory if it is small, otherwise in a temporary file.
type buffer struct {
	memory []byte
	file   *os.File
	named  bool // file is still in its directory
	size   int64
	err    error // the first error of Write
}

func (b *buffer) Write(p []byte) (int, error) {
	if b.err == nil {
		b.err = b.append(p)
	}
	if b.err != nil {
		return 0, b.err
	}
	b.size += int64(len(p))
	return len(p), nil
}

func (b *buffer) append(p []byte) (err error) {
	switch size := b.size + int64(len(p)); {
	case size > MaxBodyBytes:
		return &http.MaxBytesError{Limit: MaxBodyBytes}
	case size <= maxMemoryBytes:
		b.memory = append(b.memory, p...)
		return nil
	case b.file == nil:
		b.file, err = os.CreateTemp("", "redfence-body")
		if err != nil {
			return err
		}
		// A file without a name can't outlive the process. Windows refuses this.
		b.named = os.Remove(b.file.Name()) != nil
	}
	_, err = b.file.Write(p)
	return err
}

func (b *buffer) reader() io.Reader {
	head := bytes.NewReader(b.memory)
	if b.file == nil {
		return head
	}
	return io.MultiReader(head, io.NewSectionReader(b.file, 0, b.size-head.Size()))
}

func (b *buffer) discard() {
	if b.file != nil {
		// The content is no longer needed, so errors don't matter.
		_ = b.file.Close()
	}
	if b.named {
		_ = os.Remove(b.file.Name())
	}
}

// response is an http.ResponseWriter that never waits for the client.
type response struct {
	header http.Header
	sent   http.Header // header at the time of WriteHeader; later fields are trailers
	status int
	body   buffer
}

func (r *response) Header() http.Header { return r.header }

func (r *response) WriteHeader(status int) {
	// An informational response is useless after the handler has returned.
	if r.status == 0 && status/100 != 1 {
		r.status, r.sent = status, r.header.Clone()
	}
}

func (r *response) Write(p []byte) (int, error) {
	r.WriteHeader(http.StatusOK)
	return r.body.Write(p)
}

// Flush exists for handlers that require an http.Flusher.
func (r *response) Flush() { r.WriteHeader(http.StatusOK) }

func (r *response) send(w http.ResponseWriter) {
	if r.body.err != nil {
		http.Error(w, "fence: the request was served, but its response could not be buffered", http.StatusInternalServerError)
		return
	}
	r.WriteHeader(http.StatusOK)
	clear(w.Header())
	maps.Copy(w.Header(), r.sent)
	w.WriteHeader(r.status)
	if _, err := io.Copy(w, r.body.reader()); err == nil {
		maps.Copy(w.Header(), r.header)
	}
}
