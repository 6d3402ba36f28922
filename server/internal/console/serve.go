package console

import (
	"bytes"
	"context"
	"maps"
	"net/http"
	"slices"
	"time"
)

// Paths are those of the console's pages.
func Paths() []string { return slices.Collect(maps.Keys(views)) }

// ServeHTTP writes a page, sends an open one its updates, or does what a form on one asks for. It reads locks like any client, and waits
// for no longer than PageTimeout.
func (c *Console) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	h := w.Header()
	h.Set("Cache-Control", "no-store")
	h.Set("Content-Security-Policy", securityPolicy)
	h.Set("X-Frame-Options", "DENY")
	h.Set("X-Content-Type-Options", "nosniff")
	// Addresses have names of locks. Forms need a referrer of their own, or browsers hide where they come from.
	h.Set("Referrer-Policy", "same-origin")
	h.Set("Cross-Origin-Resource-Policy", "same-origin")
	// An open page must not keep one of the few connections, which probes need, too.
	h.Set("Connection", "close")
	select {
	case c.requests <- struct{}{}:
		defer func() { <-c.requests }()
	default:
		h.Set("Retry-After", "5")
		writeText(w, http.StatusServiceUnavailable, "too many pages are open: try again in a few seconds")
		return
	}
	v, refused := c.admit(r)
	if refused != nil {
		refused.write(w, wantsStream(r))
		return
	}
	q, problem := parseQuery(r.URL)
	if problem != "" {
		writeText(w, http.StatusBadRequest, problem)
		return
	}
	c.as(v).answer(w, r, q)
}

// answer answers the request of a visitor that is admitted.
func (c *Console) answer(w http.ResponseWriter, r *http.Request, q *query) {
	if q.DB != 0 && c.refuses(q.DB, selectCommand(q.DB)...) {
		writeText(w, http.StatusForbidden, "Your user may not SELECT this database.")
		return
	}
	if q.Digest != "" {
		if err := c.findName(r.Context(), q); err != nil {
			q.view = &noLockPage
			c.write(r.Context(), w, http.StatusNotFound, q, "This lock can't be shown: "+err.Error()+".")
			return
		}
	}
	switch {
	case r.Method == http.MethodPost:
		c.act(w, r, q)
	case wantsStream(r):
		c.stream(w, r, q)
	default:
		if command := q.command(); command != nil {
			c.refuses(q.DB, command...) // the page says so; its updates, which follow every few seconds, aren't recorded
		}
		c.write(r.Context(), w, http.StatusOK, q, "")
	}
}

// write writes a page. problem says why a form on it had no effect, "" for nothing.
func (c *Console) write(ctx context.Context, w http.ResponseWriter, status int, q *query, problem string) {
	p := c.read(ctx, q)
	p.Refused = problem
	var out bytes.Buffer
	if err := p.write(&out); err != nil {
		c.cfg.Log.Error("failed to render a console page", "error", err)
		writeText(w, http.StatusInternalServerError, "the page can't be made")
		return
	}
	w.Header().Set("Content-Type", "text/html; charset=utf-8")
	w.WriteHeader(status)
	_, _ = w.Write(out.Bytes()) // an error means that the client has gone
}

// read returns the page that a query asks for.
func (c *Console) read(ctx context.Context, q *query) *page {
	ctx, cancel := context.WithTimeout(ctx, q.timeout())
	defer cancel()
	p := &page{query: q, Node: c.cfg.NodeID, Version: c.cfg.Version, Limited: c.visitor.User != nil && !c.visitor.User.Unrestricted()}
	if !c.visitor.Anonymous {
		p.User = visible(c.source().User, textMax)
	}
	p.Outcome = c.recall(q, q.Done)
	c.readNode(ctx, p)
	q.view.read(c, ctx, p)
	return p
}

// timeout returns how long a page may take.
func (q *query) timeout() time.Duration {
	if q.Sort != "" {
		return PageTimeout + sortTime
	}
	return PageTimeout
}

// within returns the result of f, or false if ctx ends before. An f that takes longer keeps its
// place in queries until it returns, so that never more of them run than there are places.
func within[T any](ctx context.Context, queries chan struct{}, f func() T) (out T, ok bool) {
	select {
	case queries <- struct{}{}:
	case <-ctx.Done():
		return out, false
	}
	result := make(chan T, 1)
	go func() {
		defer func() { <-queries }()
		result <- f()
	}()
	select {
	case out = <-result:
		return out, true
	case <-ctx.Done():
		return out, false
	}
}
