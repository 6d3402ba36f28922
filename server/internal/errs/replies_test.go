// These tests check that a node's replies have the texts of package errtext, which clients match.

package errs_test

import (
	"bufio"
	"context"
	"fmt"
	"net"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redfence/redfence/fsm"
	"github.com/redfence/redfence/internal/errtext"
	"github.com/redfence/redfence/server"
	"github.com/redfence/redfence/server/internal/memory"
	"github.com/redfence/redfence/server/node"
	"github.com/redfence/redfence/server/redfencetest"
	"github.com/redfence/redfence/server/replica"
)

func TestRefusedCommands(t *testing.T) {
	addr := redfencetest.Start(t, 1).Addr()
	c := dial(t, addr)
	c.want("LOCK.NOTHING", strings.HasPrefix, errtext.UnknownCommand+"'LOCK.NOTHING'")
	c.want("AUTH secret", strings.Contains, errtext.NoPassword)
	c.want("LOCK.WATCH * UNKNOWN", strings.HasPrefix, errtext.Syntax)
	c.want("LOCK.WATCH * AFTER x", strings.Contains, errtext.InvalidPlace)
	c.want("LOCK.WATCH * AFTER 1-1", strings.Contains, errtext.CantResume)
	c.want("REDFENCE REMOVE n9", strings.HasSuffix, errtext.NotMember)
	c.do(fmt.Sprintf("*3\r\n$3\r\nSET\r\n$1\r\nk\r\n$%d\r\n%s", 1<<20, strings.Repeat("x", 1<<20)))
	c.want("MGET"+strings.Repeat(" k", fsm.ReplyMax>>20+1), strings.Contains, errtext.ReplyTooLong)

	c.do("ACL SETUSER team on >secret maxclients=1")
	c.do("ACL SETUSER default >secret")
	c = dial(t, addr)
	c.want("GET k", strings.HasPrefix, errtext.NoAuth)
	c.want("AUTH team wrong", strings.HasPrefix, errtext.WrongPass)
	c.do("AUTH team secret")
	c.want("GET k", strings.HasPrefix, errtext.NoPerm)
	dial(t, addr).want("AUTH team secret", strings.HasPrefix, errtext.MaxClients)
}

func TestConnectionLimit(t *testing.T) {
	addr := redfencetest.Start(t, 1, func(c *node.Config) { c.MaxClients = 1 }).Addr()
	until(t, errtext.MaxClients, func() string { return dial(t, addr).do("DEL k") })
}

func TestLostQuorum(t *testing.T) {
	cluster := redfencetest.Start(t, 3, func(c *node.Config) { c.NoLeaderWait = time.Second })
	cluster.StopLeader()
	cluster.StopLeader()
	until(t, errtext.NoLeader, func() string { return dial(t, cluster.Addr()).do("DEL k") })
	until(t, errtext.Moved, func() string {
		c := dial(t, cluster.Addr())
		defer c.Close()
		c.do("CLIENT SETINFO LIB-NAME jedis")
		return c.do("DEL k")
	})
}

func TestShutdownEndsWaits(t *testing.T) {
	for command, text := range map[string]string{"LOCK.ACQUIRE k b 60000 WAIT 60000": errtext.WaitLost, "BLPOP list 0": errtext.Unblocked} {
		b := &backend{}
		s, c := serve(t, b, server.Config{})
		c.do("SET k a")
		b.onWait = func() { go s.Shutdown(t.Context()) }
		c.want(command, strings.HasPrefix, text)
	}
}

func TestReplicaFaults(t *testing.T) {
	for text, b := range map[string]*backend{
		errtext.ClusterDown:    {err: replica.ErrClosed},
		errtext.NoLeader:       {err: replica.ErrNoLeader},
		errtext.TryAgain:       {err: replica.ErrTooBusy},
		errtext.OutcomeUnknown: {err: replica.ErrUnknownOutcome},
		errtext.Loading:        {loading: true},
	} {
		_, c := serve(t, b, server.Config{})
		c.want("DEL k", strings.HasPrefix, text)
	}
}

func TestLateGrant(t *testing.T) {
	var seconds atomic.Int64
	_, c := serve(t, &backend{}, server.Config{Elapsed: func() time.Duration { return time.Duration(seconds.Add(1)) * time.Second }})
	c.want("LOCK.ACQUIRE k a 500", strings.HasPrefix, errtext.LeaseEnded)
}

// backend is a real replica with injected faults.
type backend struct {
	*replica.Node
	err     error
	loading bool
	onWait  func()
}

func (b *backend) Loading() bool { return b.loading }

func (b *backend) DoSome(ctx context.Context, c fsm.Client, cmds []fsm.Command, share *memory.Share) ([]fsm.Answer, error) {
	if b.err != nil {
		return nil, b.err
	}
	return b.Node.DoSome(ctx, c, cmds, share)
}

func (b *backend) Block(ctx context.Context, c fsm.Client, cmds []fsm.Command, share *memory.Share, wake func()) ([]fsm.Answer, replica.Waiting, error) {
	answers, waiting, err := b.Node.Block(ctx, c, cmds, share, wake)
	if waiting != nil {
		b.onWait()
	}
	return answers, waiting, err
}

// serve starts b's replica and a server in front of it, and connects.
func serve(t *testing.T, b *backend, config server.Config) (*server.Server, *conn) {
	var err error
	b.Node, err = replica.Start(t.Context(), replica.Config{NodeID: "n1", Dir: t.TempDir(), RaftListen: "127.0.0.1:0", Fatal: func(err error) { t.Error(err) }})
	check(t, err)
	t.Cleanup(func() { b.Close() })
	check(t, b.CatchUp(t.Context()))
	config.NodeID = "n1"
	s, err := server.New(b, config)
	check(t, err)
	ln, err := server.Listen("127.0.0.1:0")
	check(t, err)
	go s.Serve(ln, fsm.SharedSpace)
	t.Cleanup(func() { _ = s.Shutdown(context.Background()) })
	return s, dial(t, ln.Addr().String())
}

type conn struct {
	net.Conn
	t *testing.T
}

func dial(t *testing.T, addr string) *conn {
	c, err := net.Dial("tcp", addr)
	check(t, err)
	t.Cleanup(func() { c.Close() })
	check(t, c.SetDeadline(time.Now().Add(time.Minute)))
	return &conn{c, t}
}

// do sends a command whose reply is one line, and returns that line, or "" if the connection fails.
func (c *conn) do(command string) string {
	fmt.Fprint(c, command, "\r\n")
	line, _ := bufio.NewReader(c).ReadString('\n')
	return strings.TrimSpace(line)
}

// want checks that a command fails with a reply that matches text.
func (c *conn) want(command string, matches func(reply, text string) bool, text string) {
	c.t.Helper()
	if got, failed := strings.CutPrefix(c.do(command), "-"); !failed || !matches(got, text) {
		c.t.Errorf("%s: %q, want an error with %q", command, got, text)
	}
}

// until repeats a request until its reply is an error with the prefix.
func until(t *testing.T, prefix string, request func() string) {
	t.Helper()
	deadline := time.Now().Add(20 * time.Second)
	for got := request(); !strings.HasPrefix(got, "-"+prefix); got = request() {
		if time.Now().After(deadline) {
			t.Fatalf("%q, want an error with %q", got, prefix)
		}
		<-time.After(10 * time.Millisecond)
	}
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
