package operator

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"regexp"
	"strings"
	"syscall"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/redfence/redfence/cmd/redfence/internal/settings"
	"github.com/redfence/redfence/fsm/reply"
	"github.com/redfence/redfence/internal/errtext"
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

// CantServe reports whether an error reply shows that a node can't serve now. Its command may have been executed, so only a read may be
// retried. LeaseEnded comes from a node that serves, and MasterDown from a replica of Redis, for which the CLI must not wait.
func CantServe(err error) bool {
	text := err.Error()
	return errtext.Classify(text) != errtext.Final && !strings.HasPrefix(text, errtext.LeaseEnded) && !strings.HasPrefix(text, errtext.MasterDown)
}

// LoginHint returns the remedy for a refused login.
func (t *Target) LoginHint() string {
	if t.passwordFlaw != nil {
		return "Check " + t.passwordFlaw.Error()
	}
	return "Set --user, unless it is the default user, and pass the password in " + settings.PasswordVariable + " or --password-file"
}

// ExplainCA adds to an error about an unknown CA why the cluster secret in the environment gives none. It returns other errors unchanged.
func (t *Target) ExplainCA(err error) error {
	if t.noSecretCA == nil || !errors.As(err, new(x509.UnknownAuthorityError)) {
		return err
	}
	return fmt.Errorf("%w. Set --cacert, or check %s", err, t.noSecretCA.Error()) // without its exit status
}

// IsLoginRefused reports whether a node wants another user or password.
func IsLoginRefused(err error) bool {
	return strings.HasPrefix(err.Error(), errtext.NoAuth) || strings.HasPrefix(err.Error(), errtext.WrongPass)
}

// ErrRedis replaces an error for which IsRedis is true.
var ErrRedis = errors.New("this is Redis, a compatible server or a Sentinel port, not the client port of Redfence: set --addr or " + settings.AddrVariable)

// unknownOwnCommand matches the reply of Redis to a command that every version of Redfence has.
var unknownOwnCommand = regexp.MustCompile("(?i)^" + errtext.UnknownCommand + "['`](redfence|lock\\.[a-z]+)['`]")

// IsRedis reports whether err shows that the server lacks the commands of Redfence.
func IsRedis(err error) bool { return unknownOwnCommand.MatchString(err.Error()) }

// Explain returns an error of the node that was asked, with its address and what to do.
func (t *Target) Explain(err error) error { return t.explain(err, Timeout) }

func (t *Target) explain(err error, timeout time.Duration) error {
	switch {
	case errors.As(err, new(tls.RecordHeaderError)):
		err = errors.New("this port doesn't use TLS: use redis:// or host:port, or give the TLS port")
	case errors.Is(err, io.EOF):
		err = errors.New("the connection was closed without a reply: the port may require TLS (rediss://), or is not a client port")
	case errors.Is(err, syscall.ECONNREFUSED):
		err = errors.New("connection refused: no node is listening there. Start it, or set --addr or " + settings.AddrVariable)
	case IsRedis(err):
		err = ErrRedis
	case strings.Contains(err.Error(), "HTTP/1."):
		err = errors.New("this is the HTTP port: use the client port")
	case errors.Is(err, context.DeadlineExceeded):
		err = fmt.Errorf("timeout after %v: the command may still be executed", timeout)
	case IsLoginRefused(err):
		err = fmt.Errorf("%w %s", err, t.LoginHint())
	case strings.HasPrefix(err.Error(), errtext.NoPerm):
		err = fmt.Errorf("%w: log in as another --user, or grant the permission with ACL SETUSER", err)
	case strings.Contains(err.Error(), errtext.NoPassword):
		err = fmt.Errorf("the node requires no password: remove it from %s, --password-file or the URL", settings.PasswordVariable)
	case strings.HasSuffix(err.Error(), errtext.NotMember):
		err = fmt.Errorf("%w: redfence cluster status lists the members", err)
	case strings.Contains(err.Error(), errtext.InvalidPlace):
		err = errors.New(`invalid place: --after takes the "place" field of an event from redfence watch --json`)
	case strings.HasPrefix(err.Error(), errtext.Loading):
		err = fmt.Errorf("%w: this node is behind, as after a start or on a slow disk. Set --addr to the leader, or to all nodes", err)
	case strings.HasPrefix(err.Error(), errtext.NoLeader):
		err = fmt.Errorf("%w: redfence cluster status shows which nodes are missing", err)
	}
	return fmt.Errorf("%s: %w", t.Addr, t.ExplainCA(err))
}
