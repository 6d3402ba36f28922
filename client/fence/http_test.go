package fence_test

import (
	"bytes"
	"context"
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"testing/iotest"
	"time"

	"github.com/redfence/redfence/client/fence"
)

func byPath(r *http.Request) string { return r.URL.Path }

// overHTTP runs test with a fenced server of HTTP/1.1 and of HTTP/2. Each call of do
// has its own connection, as separate holders do.
func overHTTP(t *testing.T, test func(t *testing.T, serve func(http.Handler) (do doFunc))) {
	for name, http2 := range map[string]bool{"HTTP1": false, "HTTP2": true} {
		t.Run(name, func(t *testing.T) {
			test(t, func(h http.Handler) doFunc {
				s := httptest.NewUnstartedServer(h)
				s.EnableHTTP2 = http2
				s.StartTLS()
				t.Cleanup(s.Close)
				return func(token int64, body io.Reader) (*http.Response, error) {
					r, err := http.NewRequestWithContext(t.Context(), http.MethodPut, s.URL, body)
					if err != nil {
						return nil, err
					}
					fence.SetToken(r, token)
					c := http.Client{Transport: s.Client().Transport.(*http.Transport).Clone(), Timeout: 30 * time.Second}
					return c.Do(r)
				}
			})
		})
	}
}

type doFunc func(token int64, body io.Reader) (*http.Response, error)

func (do doFunc) status(t *testing.T, token int64, body io.Reader) int {
	res, err := do(token, body)
	if err != nil {
		t.Errorf("token %d: %v", token, err)
		return 0
	}
	defer res.Body.Close()
	return res.StatusCode
}

// onRead is a request body that reports its reads.
type onRead struct {
	io.ReadCloser
	report func()
}

func (r onRead) Read(p []byte) (int, error) { r.report(); return r.ReadCloser.Read(p) }

// TestPausedInRequestBody: the next holder is served, and the paused request never is.
func TestPausedInRequestBody(t *testing.T) {
	overHTTP(t, func(t *testing.T, serve func(http.Handler) doFunc) {
		var stored atomic.Value
		h := fence.Handler(fence.NewGates(1), byPath, http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
			b, _ := io.ReadAll(r.Body)
			stored.Store(string(b))
		}))
		reading, report := context.WithCancel(t.Context())
		defer report()
		do := serve(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			r.Body = onRead{r.Body, report}
			h.ServeHTTP(w, r)
		}))
		rest, resume := io.Pipe()
		late := make(chan int, 1)
		go func() { late <- do.status(t, 1, io.MultiReader(strings.NewReader("old"), rest)); report() }()
		<-reading.Done()
		if got := do.status(t, 2, strings.NewReader("new")); got != http.StatusOK {
			t.Errorf("the next holder got %d", got)
		}
		resume.Close()
		if got := <-late; got != http.StatusPreconditionFailed || stored.Load() != "new" {
			t.Errorf("the paused holder got %d, and the resource is %q", got, stored.Load())
		}
	})
}

// TestPausedInResponse: a response that exceeds all socket buffers blocks no other request.
func TestPausedInResponse(t *testing.T) {
	overHTTP(t, func(t *testing.T, serve func(http.Handler) doFunc) {
		const size = 32 << 20
		do := serve(fence.Handler(fence.NewGates(1), byPath, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if token, _ := fence.Token(r); token == 1 {
				w.Write(make([]byte, size))
				w.(http.Flusher).Flush()
			}
		})))
		paused, err := do(1, nil)
		if err != nil {
			t.Fatal(err)
		}
		defer paused.Body.Close()
		if got := do.status(t, 2, nil); got != http.StatusOK {
			t.Errorf("the next holder got %d", got)
		}
		if n, err := io.Copy(io.Discard, paused.Body); n != size || err != nil {
			t.Errorf("the paused holder read %d bytes: %v", n, err)
		}
	})
}

// TestBuffersKeepMessages: status, headers, trailers and bodies of any size pass
// unchanged, and no temporary file remains.
func TestBuffersKeepMessages(t *testing.T) {
	dir := t.TempDir()
	t.Setenv("TMPDIR", dir)
	overHTTP(t, func(t *testing.T, serve func(http.Handler) doFunc) {
		do := serve(fence.Handler(fence.NewGates(1), byPath, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			w.Header().Set("Trailer", "Sum")
			w.Header().Set("Early", "1")
			w.WriteHeader(http.StatusEarlyHints)
			w.WriteHeader(http.StatusCreated)
			w.Header().Set("Late", "1")
			io.Copy(w, r.Body)
			w.Header().Set("Sum", "2")
			if left, _ := os.ReadDir(dir); len(left) > 0 {
				t.Errorf("a crash now would leave temporary files: %v", left)
			}
		})))
		for _, size := range []int{0, 1, 1 << 20, 1<<20 + 1, 3 << 20} {
			sent := bytes.Repeat([]byte("0123456"), size/7+1)[:size]
			res, err := do(1, bytes.NewReader(sent))
			if err != nil {
				t.Fatal(err)
			}
			got, err := io.ReadAll(res.Body)
			res.Body.Close()
			if err != nil || !bytes.Equal(got, sent) || res.StatusCode != http.StatusCreated ||
				res.Header.Get("Early") != "1" || res.Header.Get("Late") != "" || res.Trailer.Get("Sum") != "2" {
				t.Errorf("%d bytes: %s, %d bytes, header %v, trailer %v: %v", size, res.Status, len(got), res.Header, res.Trailer, err)
			}
		}
	})
	if left, _ := os.ReadDir(dir); len(left) > 0 {
		t.Errorf("temporary files remain: %v", left)
	}
}

func put(token int64, body io.Reader) *http.Request {
	r := httptest.NewRequest(http.MethodPut, "/file", body)
	fence.SetToken(r, token)
	return r
}

func statusOf(h http.Handler, r *http.Request) int {
	w := httptest.NewRecorder()
	h.ServeHTTP(w, r)
	return w.Code
}

// TestBodyErrors: a part of a body is never served or sent as if it were the whole.
func TestBodyErrors(t *testing.T) {
	t.Setenv("TMPDIR", filepath.Join(t.TempDir(), "missing"))
	served := 0
	h := fence.Handler(fence.NewGates(1), byPath, http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		served++
		w.Write(make([]byte, 2<<20))
	}))
	huge := put(1, strings.NewReader("x"))
	huge.ContentLength = fence.MaxBodyBytes + 1
	for name, c := range map[string]struct{ got, want int }{
		"incomplete":           {statusOf(h, put(1, iotest.ErrReader(io.ErrUnexpectedEOF))), 400},
		"above the limit":      {statusOf(h, huge), 413},
		"above an outer limit": {statusOf(http.MaxBytesHandler(h, 1), put(1, strings.NewReader("xx"))), 413},
		"no file for request":  {statusOf(h, put(1, bytes.NewReader(make([]byte, 2<<20)))), 503},
		"no file for response": {statusOf(h, put(1, nil)), 500},
	} {
		if c.got != c.want {
			t.Errorf("%s: status %d, want %d", name, c.got, c.want)
		}
	}
	if served != 1 {
		t.Errorf("served %d requests, want 1", served)
	}
	w := httptest.NewRecorder()
	h.ServeHTTP(w, put(1, bytes.NewReader(make([]byte, 2<<20))))
	if strings.Contains(w.Body.String(), os.TempDir()) {
		t.Errorf("the response names a file of the server: %s", w.Body)
	}
}

// TestRestart: a new handler on the same directory rejects old tokens, and rejects all
// tokens if its record is unreadable.
func TestRestart(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "tokens")
	start := func() http.Handler {
		store, err := fence.OpenDir(dir)
		if err != nil {
			t.Fatal(err)
		}
		return fence.Handler(fence.NewDurableGates(1, store), byPath, http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	}
	for run, steps := range [][][2]int{{{7, 200}, {9, 200}}, {{8, 412}, {8, 412}, {9, 200}, {8, 412}}, {{10, 200}}, {{9, 412}}} {
		h := start()
		for _, step := range steps {
			if got := statusOf(h, put(int64(step[0]), nil)); got != step[1] {
				t.Errorf("run %d, token %d: status %d, want %d", run, step[0], got, step[1])
			}
		}
	}
	files, _ := filepath.Glob(filepath.Join(dir, "*"))
	if len(files) != 1 {
		t.Fatalf("files of one name: %v", files)
	}
	if err := os.WriteFile(files[0], nil, 0o600); err != nil {
		t.Fatal(err)
	}
	if got := statusOf(start(), put(11, nil)); got != http.StatusServiceUnavailable {
		t.Errorf("with a corrupt file: status %d", got)
	}
	if _, err := fence.OpenDir(files[0]); err == nil {
		t.Error("OpenDir accepted a file")
	}
}

// TestDurableNames: any name is valid, and Forget doesn't lower a durable fence.
func TestDurableNames(t *testing.T) {
	store, err := fence.OpenDir(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	g := fence.NewDurableGates(1, store)
	for i, name := range []string{"", "../a", "a/b\x00", strings.Repeat("n", 5000)} {
		token := int64(100 - 10*i)
		if err := g.Do(name, token, nothing); err != nil {
			t.Errorf("name %d: %v", i, err)
		}
		g.Forget(name)
		if err := g.Do(name, token-1, nothing); !errors.Is(err, fence.ErrOldToken) {
			t.Errorf("name %d after Forget: %v", i, err)
		}
		g.Forget(name)
	}
}
