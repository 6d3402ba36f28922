package console

import (
	"net"
	"net/http"
	"net/netip"
	"strings"

	"github.com/redfence/redfence/fsm/acl"
)

// Identity is who sends a request.
type Identity struct {
	User *acl.User // nil if the request names none that may log in
	// Unchecked says why the node can neither accept nor refuse the login, "" if it can.
	Unchecked string
	// Anonymous is set if the request has proved nothing: the default user needs no password.
	Anonymous bool
	// Provisional is set if the node may have old users, and says why. The visitor sees how the cluster is, and no locks.
	Provisional error
}

// admit returns the visitor who sends a request. It refuses a request that may not see locks. If clients need a
// password, so does the request. Without one only this computer may see them, at an address or a
// name that belongs to it: a web page could otherwise read locks through a browser here, by a
// domain name of its own that leads to this address.
func (c *Console) admit(r *http.Request) (visitor, *refusedRequest) {
	v := visitor{Identity: c.cfg.Identify(r), addr: r.RemoteAddr, proxied: isProxied(r)}
	switch {
	case v.Unchecked != "":
		return v, &refusedRequest{http.StatusServiceUnavailable, v.Unchecked}
	case v.Anonymous && isRemote(r):
		return v, &refusedRequest{http.StatusForbidden, "Without a password the console serves only this machine, and no proxy. Set REDFENCE_PASSWORD or --password-file."}
	case v.Anonymous && !isLocalName(r.Host):
		return v, &refusedRequest{http.StatusForbidden, "Without a password the console answers to addresses and to names without a dot, not to " +
			visible(r.Host, textMax) + ". Open it at 127.0.0.1, or set a password."}
	case !v.Anonymous && v.User == nil:
		return v, &refusedRequest{http.StatusUnauthorized, "log in with a user's password or client certificate; without a name it is the default user"}
	}
	return v, nil
}

// Permissions returns a function that reports whether the login of a request may run a command. It permits nothing to a request without a
// password or a client certificate, to one that the console would refuse, or while the node may have old users.
func (c *Console) Permissions(r *http.Request) func(command string) bool {
	if _, _, given := r.BasicAuth(); !given && (r.TLS == nil || len(r.TLS.PeerCertificates) == 0) {
		return func(string) bool { return false }
	}
	v, refused := c.admit(r)
	return func(command string) bool { return refused == nil && v.Provisional == nil && c.as(v).may(command) }
}

// refusedRequest is the answer to a request that may not see anything.
type refusedRequest struct {
	status int
	text   string
}

func (r *refusedRequest) write(w http.ResponseWriter, isStream bool) {
	// A browser would hold a challenged stream until its user answers, and the page would take the node for silent.
	if r.status == http.StatusUnauthorized && !isStream {
		w.Header().Set("WWW-Authenticate", `Basic realm="redfence", charset="UTF-8"`)
	}
	writeText(w, r.status, r.text)
}

// wantsStream reports whether a request asks for the updates of an open page.
func wantsStream(r *http.Request) bool {
	return strings.Contains(r.Header.Get("Accept"), "text/event-stream")
}

// isProxied reports whether a request has a header that a proxy adds.
func isProxied(r *http.Request) bool {
	for _, header := range []string{"X-Forwarded-For", "X-Real-Ip", "Forwarded", "Via"} {
		if r.Header.Get(header) != "" {
			return true
		}
	}
	return false
}

// isRemote reports whether a client may be on another computer: one here may be a proxy.
func isRemote(r *http.Request) bool {
	from, err := netip.ParseAddrPort(r.RemoteAddr)
	return isProxied(r) || err != nil || !from.Addr().Unmap().IsLoopback()
}

// isLocalName reports whether a host is an address or a name that can't be registered as a domain.
func isLocalName(host string) bool {
	if name, _, err := net.SplitHostPort(host); err == nil {
		host = name
	}
	host = strings.Trim(host, "[]")
	return !strings.Contains(host, ".") || net.ParseIP(host) != nil || strings.HasSuffix(host, ".localhost")
}

func writeText(w http.ResponseWriter, status int, text string) {
	w.Header().Set("Content-Type", "text/plain; charset=utf-8")
	w.WriteHeader(status)
	_, _ = w.Write([]byte(text + "\n")) // an error means that the client has gone
}
