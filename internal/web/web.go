// Package web serves the HTTP endpoints of a node or a proxy: health checks, metrics, profiles and the console.
package web

import (
	"context"
	"crypto/tls"
	"log"
	"net"
	"net/http"
	"net/http/pprof"
	"strings"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promhttp"

	"github.com/redfence/redfence/internal/lobby"
	"github.com/redfence/redfence/internal/ratelog"
)

// The timeouts of http.Server.
const (
	ReadTimeout  = 5 * time.Second
	WriteTimeout = 30 * time.Second
	IdleTimeout  = 20 * time.Second
)

// Endpoints has what the routes serve. All fields but Scrape and the console's are required, and none may change.
type Endpoints struct {
	Ready    func(context.Context) error
	IsFull   func() bool // maxclients is reached
	Registry *prometheus.Registry
	Scrape   func(*http.Request) prometheus.Collector // returns the metrics that depend on who asks
	Console  http.Handler
	Pages    []string // the paths of Console
	Profiles bool
	Lobby    *lobby.Lobby // bounds the connections of all listeners
	Log      ratelog.Logger
}

// Handler routes the requests.
func (e *Endpoints) Handler() http.Handler {
	mux := http.NewServeMux()
	mux.HandleFunc("GET /healthz", func(w http.ResponseWriter, _ *http.Request) { writeText(w, http.StatusOK, "ok") })
	mux.HandleFunc("GET /readyz", func(w http.ResponseWriter, r *http.Request) {
		if err := e.Ready(r.Context()); err != nil {
			writeText(w, http.StatusServiceUnavailable, "not ready: "+err.Error())
			return
		}
		// Only on request: some load balancers close every connection to a node that fails their check.
		if r.URL.Query().Has("maxclients") && e.IsFull() {
			writeText(w, http.StatusServiceUnavailable, "full: maxclients is reached")
			return
		}
		writeText(w, http.StatusOK, "ready")
	})
	mux.HandleFunc("GET /metrics", e.serveMetrics)
	for _, path := range e.Pages {
		if path == "/" {
			path = "/{$}"
		}
		mux.Handle("GET "+path, e.Console)
	}
	if e.Console != nil {
		mux.Handle("POST /{$}", http.NewCrossOriginProtection().Handler(e.Console))
	}
	if e.Profiles {
		mux.HandleFunc("GET /debug/pprof/", pprof.Index)
		mux.HandleFunc("GET /debug/pprof/profile", pprof.Profile)
		mux.HandleFunc("GET /debug/pprof/trace", pprof.Trace)
	}
	return mux
}

func (e *Endpoints) serveMetrics(w http.ResponseWriter, r *http.Request) {
	scrape := prometheus.NewRegistry()
	if e.Scrape != nil {
		scrape.MustRegister(e.Scrape(r))
	}
	promhttp.HandlerFor(prometheus.Gatherers{e.Registry, scrape}, promhttp.HandlerOpts{Registry: e.Registry}).ServeHTTP(w, r)
}

func writeText(w http.ResponseWriter, status int, text string) {
	w.Header().Set("Content-Type", "text/plain; charset=utf-8")
	w.Header().Set("Cache-Control", "no-store")
	w.WriteHeader(status)
	_, _ = w.Write([]byte(text + "\n")) // an error means that the client has gone
}

// Server returns an http.Server with timeouts, for listeners of Listener.
func (e *Endpoints) Server() *http.Server {
	return &http.Server{
		Handler:           keepWhileBusy(e.Handler()),
		ConnContext:       withGuest,
		ReadHeaderTimeout: ReadTimeout,
		ReadTimeout:       ReadTimeout,
		WriteTimeout:      WriteTimeout,
		IdleTimeout:       IdleTimeout,
		MaxHeaderBytes:    64 << 10,
		ErrorLog:          log.New(httpLog{e.Log}, "", 0),
	}
}

// httpLog logs the errors of net/http. Clients cause most of them, by a handshake that fails
// for example, so each kind is logged at most once a minute.
type httpLog struct{ log ratelog.Logger }

// Write logs one message.
func (l httpLog) Write(b []byte) (int, error) {
	words := strings.SplitN(string(b), " ", 4) // "http: TLS handshake error from ..."
	kind := strings.TrimSpace(strings.Join(words[:min(3, len(words))], " "))
	if l.log.Due(kind) {
		l.log.Warn("failed to serve an HTTP connection", "message", strings.TrimSpace(string(b)))
	}
	return len(b), nil
}

// Listener returns a listener whose connections count in e.Lobby.
func (e *Endpoints) Listener(ln net.Listener) net.Listener { return &httpListener{ln, e.Lobby} }

// httpListener closes an idle connection to make room for a new one.
// Clients that open many and send nothing can't keep probes out.
type httpListener struct {
	net.Listener
	lobby *lobby.Lobby
}

// Accept returns the next connection. At the limit it waits until another one is idle.
func (l *httpListener) Accept() (net.Conn, error) {
	conn, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	return &httpConn{Conn: conn, guest: l.lobby.Enter(conn)}, nil
}

// httpConn leaves the lobby when it is closed.
type httpConn struct {
	net.Conn
	guest *lobby.Guest
}

// Close closes the connection. It may be called more than once.
func (c *httpConn) Close() error {
	c.guest.Leave()
	return c.Conn.Close()
}

type guestKey struct{}

// withGuest adds the connection's lobby.Guest to the context of its requests.
func withGuest(ctx context.Context, conn net.Conn) context.Context {
	if secured, ok := conn.(*tls.Conn); ok {
		conn = secured.NetConn()
	}
	if c, ok := conn.(*httpConn); ok {
		return context.WithValue(ctx, guestKey{}, c.guest)
	}
	return ctx
}

// keepWhileBusy keeps a connection open while it has a request.
func keepWhileBusy(h http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if guest, ok := r.Context().Value(guestKey{}).(*lobby.Guest); ok {
			guest.Attend()
			defer guest.Dismiss()
		}
		h.ServeHTTP(w, r)
	})
}
