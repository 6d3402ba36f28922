package fence

import (
	"errors"
	"io"
	"log/slog"
	"net/http"
	"strconv"
)

// Header is the name of the HTTP request header that carries the fencing token.
const Header = "Redfence-Token"

// SetToken sets the [Header] of r to token.
func SetToken(r *http.Request, token int64) { r.Header.Set(Header, strconv.FormatInt(token, 10)) }

// Token returns the token in the [Header] of r. It returns [ErrNoToken] if the header
// is missing or is not a positive decimal integer.
func Token(r *http.Request) (int64, error) {
	n, err := strconv.ParseInt(r.Header.Get(Header), 10, 64)
	if err != nil || n < 1 {
		return 0, ErrNoToken
	}
	return n, nil
}

// Handler returns a handler that calls next for requests whose token passes the fence of
// their resource. The function name returns the resource of a request. Every request
// raises the fence, including GET, and next serves one request at a time for each name.
//
// A paused client can't block the next holder: Handler receives the whole request body
// before it checks the token, and sends the response after next has returned. Bodies
// above 1 MiB are buffered in [os.TempDir]. Thus next can't stream, set deadlines or
// hijack the connection. To bound the buffers, wrap Handler in [http.MaxBytesHandler]
// and set the server's ReadTimeout and WriteTimeout.
//
// Handler rejects a request without calling next, with these status codes:
//
//   - 428 if the request has no token
//   - 412 if the token is old
//   - 400 if the body is incomplete
//   - 413 if the body exceeds [MaxBodyBytes]
//   - 503 if gates is full, its [Store] fails, or the body can't be buffered; the
//     cause of the last two is logged with [slog.Default]
//
// It replies with 500 if next has run but its response can't be buffered.
func Handler(gates *Gates, name func(*http.Request) string, next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		token, err := Token(r)
		if err != nil {
			reject(w, err)
			return
		}
		resource := name(r)
		var body buffer
		defer body.discard()
		if err := receive(&body, r); err != nil {
			reject(w, err)
			return
		}
		res := response{header: w.Header().Clone()}
		defer res.body.discard()
		err = gates.do(r.Context(), resource, token, func() error {
			// Not a copy of r: the server removes the multipart files of the original only.
			if original := r.Body; original != nil && original != http.NoBody {
				r.Body = io.NopCloser(body.reader())
				defer func() { r.Body = original }()
			}
			next.ServeHTTP(&res, r)
			return nil
		})
		if err != nil {
			reject(w, err)
			return
		}
		res.send(w)
	})
}

var errIncomplete = errors.New("fence: the request body is incomplete")

// receive reads the body of r into b.
func receive(b *buffer, r *http.Request) error {
	if r.Body == nil {
		return nil
	}
	if r.ContentLength > MaxBodyBytes {
		return &http.MaxBytesError{Limit: MaxBodyBytes}
	}
	_, err := io.Copy(b, r.Body)
	if _, large := errors.AsType[*http.MaxBytesError](err); err == nil || large || b.err != nil {
		return err
	}
	return errIncomplete
}

func reject(w http.ResponseWriter, err error) {
	status, text := http.StatusServiceUnavailable, err.Error()
	switch _, large := errors.AsType[*http.MaxBytesError](err); {
	case errors.Is(err, ErrNoToken):
		status = http.StatusPreconditionRequired
	case errors.Is(err, ErrOldToken):
		status = http.StatusPreconditionFailed
	case errors.Is(err, errIncomplete):
		status = http.StatusBadRequest
	case large:
		status = http.StatusRequestEntityTooLarge
	case !errors.Is(err, ErrFull):
		// The error may name files or the database, which are not the client's business.
		slog.Error("fence: request rejected", "error", err)
		text = "fence: the token could not be saved, or the body could not be buffered"
	}
	http.Error(w, text, status)
}
