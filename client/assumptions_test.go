package client

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"io"
	"net"
	"os"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/redfence/redfence/tests/bubble"
)

// These tests check what the client assumes of go-redis.

// answering returns a client of a node that greets and then answers each command with what f returns. f gets the number of
// the connection, from 1 on, and ends it by returning false.
func answering(t *testing.T, f func(conn int, args []string) (reply string, ok bool)) *Client {
	t.Helper()
	conns := 0
	cl, err := Open(Options{Addresses: []string{"a"}, Dial: func(context.Context, string, string) (net.Conn, error) {
		near, far := net.Pipe()
		conns++
		go func(conn int) {
			defer far.Close()
			for r := bufio.NewReader(far); ; {
				args, err := readCommand(r)
				if err != nil {
					return
				}
				reply, ok := "%1\r\n+proto\r\n:3\r\n", true
				if !strings.EqualFold(args[0], "HELLO") {
					reply, ok = f(conn, args)
				}
				if !ok {
					return
				}
				if reply != "" { // an empty write to a pipe waits for a reader, too
					io.WriteString(far, reply)
				}
			}
		}(conns)
		return near, nil
	}})
	if err != nil {
		t.Fatal(err)
	}
	return cl
}

// TestDriverSendsOnce: go-redis doesn't send a command again when the connection breaks or the node refuses it for
// now. The client must know of each request that may have been executed.
//
// Library assumption (promise 6): MaxRetries: -1 disables the retries of go-redis. See init (options.go), and processWithRetry and
// generalProcessPipelineFrom (redis.go).
func TestDriverSendsOnce(t *testing.T) {
	for _, reply := range []string{"", "-CLUSTERDOWN x\r\n", "-TRYAGAIN x\r\n", "-LOADING x\r\n", "-READONLY x\r\n"} {
		for _, names := range [][]string{{"door"}, {"door", "gate"}} {
			bubble.Test(t, func(t *testing.T) {
				first, sent := "", 0
				cl := answering(t, func(_ int, args []string) (string, bool) {
					first = cmp.Or(first, args[0])
					if args[0] == first {
						sent++
					}
					return reply, reply != ""
				})
				defer cl.Close()
				if _, err := cl.nodes.all[0].send(context.Background(), ordinary, cl.newLockRequest(terms{}, names...).release()); err == nil {
					t.Errorf("%q is no error", reply)
				}
				synctest.Wait()
				if sent != 1 {
					t.Errorf("%v, %q: the node was sent %s %d times", names, reply, first, sent)
				}
			})
		}
	}
}

// TestUnreadReplyIsDropped: go-redis closes a connection whose reply came late or in part. The next command, such as
// a renewal, would otherwise read the rest as its own reply.
//
// Library assumption (promise 1): go-redis never reuses a connection with an unread reply. See isBadConn (error.go), releaseConnToPool
// (redis.go) and putConn (internal/pool/pool.go).
func TestUnreadReplyIsDropped(t *testing.T) {
	for _, first := range []string{"", "$5\r\nfi", "*2\r\n:1\r\n"} {
		bubble.Test(t, func(t *testing.T) {
			c := newCluster(t, "a")
			cl := c.client("a")
			defer cl.Close()
			r := redis.NewClient(cl.nodes.all[0].options(1))
			defer r.Close()
			c.refuse = func(_ string, args []string) string {
				switch {
				case args[0] != "ECHO":
					return ""
				case args[1] == "second":
					return "+second\r\n"
				case first == "":
					time.Sleep(2 * time.Second) // virtual, as the deadline is
					return "+first\r\n"
				}
				return first
			}
			ctx, cancel := context.WithTimeout(context.Background(), time.Second)
			defer cancel()
			if v, err := r.Do(ctx, "ECHO", "first").Result(); fateOf(err) != unknown {
				t.Errorf("%q: %v %v", first, v, err)
			}
			if v, err := r.Do(context.Background(), "ECHO", "second").Result(); v != "second" {
				t.Errorf("after %q the next command was answered %v %v", first, v, err)
			}
			time.Sleep(time.Minute) // for what the node still thinks about
		})
	}
}

// TestTimeoutOfACanceledCommand checks the error that go-redis v9.24 returns for a sent command: its outcome is unknown.
func TestTimeoutOfACanceledCommand(t *testing.T) {
	if err := errors.Join(context.Canceled, os.ErrDeadlineExceeded); fateOf(err) != unknown || !nodeFailed(err) {
		t.Errorf("fate %v, node failed %v", fateOf(err), nodeFailed(err))
	}
}

// TestWhatEndsASentCommand: go-redis closes the connection of a command that it has sent when the deadline of the context
// passes or the pool is closed. Cancelling the context does nothing then, so context.Canceled means that the command was not sent.
//
// Library assumption (promises 1 and 6): go-redis applies only the deadline to a sent command, in WithReader and deadline
// (internal/pool/conn.go), and closes its connection in Close (internal/pool/pool.go). It returns context.Canceled only before it sends,
// in getConn (internal/pool/pool.go) and _process (redis.go).
func TestWhatEndsASentCommand(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		c := newCluster(t, "a")
		cl := c.client("a")
		defer cl.Close()
		taken(t, cl.Mutex("door", WithTTL(time.Hour)))
		wait := func(ctx context.Context, r *redis.Client) <-chan error {
			done := make(chan error, 1)
			go func() { done <- r.Do(ctx, "LOCK.ACQUIRE", "door", "other", 1000, "WAIT", 3_600_000).Err() }()
			if c.waitingFor("door") != 1 {
				t.Fatal("the command doesn't wait")
			}
			return done
		}
		ended := func(what string, err error) {
			if fateOf(err) != unknown || c.waitingFor("door") != 0 {
				t.Errorf("%s: %v, %d wait on the node", what, err, c.waitingFor("door"))
			}
		}
		r := redis.NewClient(cl.nodes.all[0].options(1))
		ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
		done := wait(ctx, r)
		cancel()
		synctest.Wait()
		if len(done) > 0 || c.waitingFor("door") != 1 {
			t.Fatal("cancelling the context ended a command that was sent")
		}
		ended("deadline", <-done)
		done = wait(context.Background(), r)
		r.Close()
		ended("close", <-done)
	})
}

// TestRefusedTransactionIsDropped: a connection is not used again while replies to a refused transaction are on their way.
// The next transaction would read them as its own.
//
// Library assumption (promise 1): go-redis does reuse a connection with unread replies in one case, after a refused MULTI of TxPipelined.
// See txPipelineReadQueued (redis.go).
func TestRefusedTransactionIsDropped(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		said := false
		cl := answering(t, func(conn int, args []string) (string, bool) {
			switch {
			case conn == 1 && !said:
				said = true
				return "-LOADING x\r\n", true
			case conn == 1:
				return "", true // the other replies are on their way
			case strings.EqualFold(args[0], "MULTI"):
				return "+OK\r\n", true
			case strings.EqualFold(args[0], "EXEC"):
				return "*2\r\n:1\r\n:1\r\n", true
			}
			return "+QUEUED\r\n", true
		})
		defer cl.Close()
		r := redis.NewClient(cl.nodes.all[0].options(poolSize))
		defer r.Close()
		release := func() (any, error) {
			ctx, cancel := context.WithTimeout(context.Background(), time.Second)
			defer cancel()
			return cl.newLockRequest(terms{}, "door", "gate").release()(ctx, direct(r))
		}
		if _, err := release(); err == nil {
			t.Error("the refusal is no error")
		}
		if v, err := release(); v != int64(1) {
			t.Errorf("the next transaction was sent on the same connection: %v %v", v, err)
		}
	})
}
