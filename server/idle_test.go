package server

import (
	"bufio"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redfence/redfence/server/replica"
	"github.com/redfence/redfence/tests/bubble"
)

// pipePeer connects to a server in virtual time.
func pipePeer(t *testing.T, ln *pipeListener) *peer {
	c := ln.dial()
	t.Cleanup(func() { c.Close() })
	return &peer{t, c, bufio.NewReader(c)}
}

// TestEphemeralHolderIsNotIdle: P2. The idle timeout takes no lock from a live holder.
func TestEphemeralHolderIsNotIdle(t *testing.T) {
	for name, take := range ephemeralTakes {
		t.Run(name, func(t *testing.T) {
			bubble.Test(t, func(t *testing.T) {
				ts, ln := servePipes(t, Config{IdleTimeout: time.Second})
				defer stop(t, ts)
				holder, idle := pipePeer(t, ln), pipePeer(t, ln)
				idle.want("PING", "+PONG\r\n") // completes a TLS handshake
				holder.take(take)
				<-time.After(30 * time.Second)
				idle.closed()
				holder.want("EXISTS door", ":1\r\n")
			})
		})
	}
}

// TestEphemeralHolderAfterAWaitIsNotIdle also sets the timeout while the holder is quiet.
func TestEphemeralHolderAfterAWaitIsNotIdle(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		ts, ln := servePipes(t, Config{})
		defer stop(t, ts)
		first, holder := pipePeer(t, ln), pipePeer(t, ln)
		first.want("LOCK.ACQUIRE door a 60000", granted)
		holder.write("LOCK.ACQUIRE door b 60000 WAIT 60000 EPHEMERAL\r\n")
		<-time.After(time.Second)
		first.do("LOCK.RELEASE door a")
		holder.read()
		first.want("CONFIG SET timeout 1", "+OK\r\n")
		<-time.After(30 * time.Second)
		first.closed()
		holder.want("GET door", "$1\r\nb\r\n")
	})
}

// laggingFake is a follower that learns of a grant only when it catches up.
type laggingFake struct {
	*fake
	holds atomic.Bool
}

func (f *laggingFake) HoldsEphemeral(uint64) bool {
	return f.caughtUp.Load() > 0 && f.behind.Load() == nil && f.holds.Load()
}

// TestFormerEphemeralHolderIsIdle checks that the timeout applies again once the node is certain that a connection holds nothing.
func TestFormerEphemeralHolderIsIdle(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		f := &laggingFake{fake: newFake(t)}
		ts, ln := serveBackend(t, f, f.fake, Config{IdleTimeout: time.Second})
		defer stop(t, ts)
		p := pipePeer(t, ln)
		p.want("LOCK.ACQUIRE door alice 60000 EPHEMERAL", granted)
		f.holds.Store(true)
		<-time.After(5 * time.Second)
		none := error(replica.ErrNoLeader)
		f.behind.Store(&none)
		<-time.After(5 * time.Second)
		f.behind.Store(nil)
		p.want("LOCK.RELEASE door alice", ":1\r\n")
		f.holds.Store(false)
		began := time.Now()
		p.closed()
		if time.Since(began) != time.Second {
			t.Errorf("closed after %v", time.Since(began))
		}
	})
}

// TestIdleTimeoutOnAFollower checks that a holder stays connected, and times out once its lock has ended in any way.
func TestIdleTimeoutOnAFollower(t *testing.T) {
	withMembers(t, 3, func(t *testing.T, leader *member, followers []*member) {
		other := pipePeer(t, leader.clients)
		pipePeer(t, followers[0].clients).want("CONFIG SET timeout 1", "+OK\r\n")
		for _, c := range [][2]string{
			{"LOCK.ACQUIRE a alice 60000 EPHEMERAL", "LOCK.RELEASE a alice"},
			{"LOCK.ACQUIRE b alice 60000 EPHEMERAL", "LOCK.ACQUIRE b alice 60000 EPHEMERAL"}, // another connection takes it over
			{"LOCK.ACQUIREALL alice 60000 1 c EPHEMERAL", "LOCK.BREAK c"},
			{"SESSION.OPEN 4000 EPHEMERAL", "PING"}, // it expires
		} {
			holder := pipePeer(t, followers[0].clients)
			holder.do(c[0])
			<-time.After(3 * time.Second)
			holder.want("PING", "+PONG\r\n")
			other.do(c[1])
			holder.c.SetDeadline(time.Now().Add(4 * time.Second))
			holder.closed()
		}
	})
}

// TestDroppedConnectionKeepsItsLocks: P2. A node that closes a connection for its own reasons ends no lock.
func TestDroppedConnectionKeepsItsLocks(t *testing.T) {
	none := error(replica.ErrNoLeader)
	for name, c := range map[string]struct {
		command      string
		before, drop func(*testServer)
	}{
		"a subscriber is cut off": {command: "SUBSCRIBE c", drop: (*testServer).CutOff},
		"a wait is cut off":       {command: "BLPOP l 0", drop: (*testServer).CutOff},
		"events are missed":       {command: "CLIENT TRACKING on", drop: (*testServer).DropSubscribers},
		"the node is behind":      {command: "SUBSCRIBE c", before: func(ts *testServer) { ts.fake.behind.Store(&none) }},
	} {
		t.Run(name, func(t *testing.T) {
			bubble.Test(t, func(t *testing.T) {
				ts, ln := servePipes(t, Config{})
				defer stop(t, ts)
				p := pipePeer(t, ln)
				p.do("HELLO 3")
				p.want("LOCK.ACQUIRE door alice 60000 EPHEMERAL", granted)
				<-time.After(time.Second)
				if c.before != nil {
					c.before(ts)
				}
				p.write(c.command + "\r\n")
				if c.drop != nil {
					time.AfterFunc(time.Second, func() { c.drop(ts) })
				}
				p.closed()
				<-time.After(time.Second)
				pipePeer(t, ln).want("EXISTS door", ":1\r\n")
			})
		})
	}
}
