package server

import (
	"context"
	"errors"
	"log"
	"net/http"
	"net/http/pprof"
	"strings"

	"github.com/redfence/redfence/server/console"
)

// Handler returns the handler for HTTP: /healthz (the process works, also without a leader and
// while it loads), /readyz (the node can serve; 503 and the reason if not; with ?maxclients also if it refuses new clients), /metrics, the
// console at / and below, and with Config.Profiles /debug/pprof. It accepts GET and HEAD, and from the console's own pages POST.
func (s *Server) Handler() http.Handler {
	mux := http.NewServeMux()
	mux.HandleFunc("GET /healthz", func(w http.ResponseWriter, _ *http.Request) { writeText(w, http.StatusOK, "ok") })
	mux.HandleFunc("GET /readyz", func(w http.ResponseWriter, r *http.Request) {
		if err := s.ready(r.Context()); err != nil {
			writeText(w, http.StatusServiceUnavailable, "not ready: "+err.Error())
			return
		}
		// Only on request: some load balancers close every connection to a node that fails their check.
		if r.URL.Query().Has("maxclients") && s.isFull() {
			writeText(w, http.StatusServiceUnavailable, "full: maxclients is reached")
			return
		}
		writeText(w, http.StatusOK, "ready")
	})
	mux.Handle("GET /metrics", s.metrics.handler())
	for _, path := range console.Paths() {
		if path == "/" {
			path = "/{$}"
		}
		mux.Handle("GET "+path, s.console)
	}
	mux.Handle("POST /{$}", http.NewCrossOriginProtection().Handler(s.console))
	if s.cfg.Profiles {
		mux.HandleFunc("GET /debug/pprof/", pprof.Index)
		mux.HandleFunc("GET /debug/pprof/profile", pprof.Profile)
		mux.HandleFunc("GET /debug/pprof/trace", pprof.Trace)
	}
	return mux
}

func writeText(w http.ResponseWriter, status int, text string) {
	w.Header().Set("Content-Type", "text/plain; charset=utf-8")
	w.Header().Set("Cache-Control", "no-store")
	w.WriteHeader(status)
	_, _ = w.Write([]byte(text + "\n")) // an error means that the client has gone
}

// ready returns why this node can't serve now. A backend that doesn't answer within
// ProbeTimeout is not ready.
func (s *Server) ready(ctx context.Context) error {
	if s.leaving.Load() || s.closing.Load() {
		return errClosing
	}
	if s.backend.Loading() {
		return errors.New("loading")
	}
	ctx, cancel := context.WithTimeout(ctx, ProbeTimeout)
	defer cancel()
	answer := make(chan error, 1)
	go func() { answer <- s.backend.Ready() }()
	select {
	case err := <-answer:
		if err == nil && !isClosed(s.users.seeded) {
			return errUnseeded
		}
		return err
	case <-ctx.Done():
		return errors.New("no answer within a second")
	}
}

// HTTPServer returns an http.Server for Handler that bounds how long a client may keep a
// connection busy. It should be given listeners of HTTPListener.
func (s *Server) HTTPServer() *http.Server {
	return &http.Server{
		Handler:           attended(s.Handler()),
		ConnContext:       withGuest,
		ReadHeaderTimeout: HTTPReadTimeout,
		ReadTimeout:       HTTPReadTimeout,
		WriteTimeout:      HTTPWriteTimeout,
		IdleTimeout:       HTTPIdleTimeout,
		MaxHeaderBytes:    64 << 10,
		ErrorLog:          log.New(httpLog{s}, "", 0),
	}
}

// httpLog logs the errors of net/http. Clients cause most of them, by a handshake that fails
// for example, so each kind is logged at most once a minute.
type httpLog struct{ server *Server }

// Write logs one message.
func (l httpLog) Write(b []byte) (int, error) {
	words := strings.SplitN(string(b), " ", 4) // "http: TLS handshake error from ..."
	kind := strings.TrimSpace(strings.Join(words[:min(3, len(words))], " "))
	l.server.log.WarnLimited(kind, "message", strings.TrimSpace(string(b)))
	return len(b), nil
}
