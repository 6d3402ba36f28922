package operator

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"syscall"

	"github.com/redis/go-redis/v9"

	"github.com/redfence/redfence/cmd/redfence/internal/settings"
	"github.com/redfence/redfence/fsm/reply"
)

// Value converts a reply of go-redis for package model.
func Value(v any) (out reply.Value) {
	switch v := v.(type) {
	case string:
		return reply.String(v)
	case int64:
		return reply.Integer(v)
	case []any:
		out = reply.List()
		for _, item := range v {
			out.Elems = append(out.Elems, Value(item))
		}
	case map[any]any:
		out = reply.Pairs(make([]reply.Value, 0, 2*len(v))...)
		for name, item := range v {
			out.Elems = append(out.Elems, Value(name), Value(item))
		}
	default:
		return reply.Null
	}
	return out
}

// isReply reports whether an error is the reply of a node that works.
func isReply(err error) bool { return errors.As(err, new(redis.Error)) }

// CantServe reports whether a node has refused a command that another node may execute.
func CantServe(err error) bool {
	return slices.ContainsFunc([]string{"CLUSTERDOWN", "LOADING", "TRYAGAIN", "ERR outcome unknown", "ERR max number of clients"},
		func(prefix string) bool { return strings.HasPrefix(err.Error(), prefix) })
}

// LoginHint is the remedy for a refused login.
const LoginHint = "Give --user, if it isn't the default one, and the password by " + settings.PasswordVariable + " or --password-file"

// IsLoginRefused reports whether a node wants another user or password.
func IsLoginRefused(err error) bool {
	return strings.HasPrefix(err.Error(), "NOAUTH") || strings.HasPrefix(err.Error(), "WRONGPASS")
}

// Explain returns an error of the node that was asked, with its address and what to do.
func (t *Target) Explain(err error) error {
	var noTLS tls.RecordHeaderError
	switch {
	case errors.As(err, &noTLS):
		err = errors.New("this port speaks no TLS: leave tls:// away, or give the port that does")
	case errors.Is(err, io.EOF):
		err = errors.New("the connection was closed without an answer, as by a port that speaks TLS or isn't for clients")
	case errors.Is(err, syscall.ECONNREFUSED):
		err = errors.New("connection refused: no node runs there. Start it, or name another by --addr or " + settings.AddrVariable)
	case strings.Contains(err.Error(), "HTTP/1."):
		err = errors.New("this is the port for HTTP: give that for clients")
	case errors.Is(err, context.DeadlineExceeded):
		err = fmt.Errorf("no answer within %v: the command may be executed nevertheless", Timeout)
	case IsLoginRefused(err):
		err = fmt.Errorf("%w %s", err, LoginHint)
	case strings.HasPrefix(err.Error(), "NOPERM"):
		err = fmt.Errorf("%w: log in as another --user, or give this one the right by ACL SETUSER", err)
	case strings.Contains(err.Error(), "without any password configured"):
		err = fmt.Errorf("the node asks for no password: unset %s, and leave --password-file away", settings.PasswordVariable)
	case strings.HasSuffix(err.Error(), "is no member of this cluster"):
		err = fmt.Errorf("%w: redfence cluster status lists them", err)
	case strings.Contains(err.Error(), "invalid place"):
		err = errors.New("invalid place: --after takes the place that redfence watch --json shows")
	case strings.HasPrefix(err.Error(), "CLUSTERDOWN"):
		err = fmt.Errorf("%w: redfence cluster status says which nodes are missing", err)
	}
	return fmt.Errorf("%s: %w", t.Addr, err)
}
