package server

import (
	"fmt"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/redfence/redfence/server/replica"
	"github.com/redfence/redfence/tests/bubble"
)

// WAIT counts the nodes beside the leader that have what is committed. A node
// that is dead is waited for as long as asked, and no longer.
func TestWaitCountsCopies(t *testing.T) {
	member := func(voter, leader bool, lag int64) replica.MemberStatus {
		return replica.MemberStatus{Voter: voter, Leader: leader, Lag: lag}
	}
	leads := replica.Status{Role: replica.RoleLeader, LastIndex: 100, CommitIndex: 98}
	follows := replica.Status{Role: replica.RoleFollower, LastIndex: 100, CommitIndex: 98}
	for _, tt := range []struct {
		what    string
		status  replica.Status
		members []replica.MemberStatus
		want    int
	}{
		{"one node", leads, []replica.MemberStatus{member(true, true, 0)}, 0},
		{"three nodes in step", leads, []replica.MemberStatus{member(true, true, 0), member(true, false, 0), member(true, false, 2)}, 2},
		{"one is dead", leads, []replica.MemberStatus{member(true, true, 0), member(true, false, 0), member(true, false, 3)}, 1},
		{"one never answered", leads, []replica.MemberStatus{member(true, true, 0), member(true, false, 0), member(true, false, -1)}, 1},
		{"a node that doesn't vote", leads, []replica.MemberStatus{member(true, true, 0), member(false, false, 1)}, 1},
		{"a new leader that has heard nobody", leads, []replica.MemberStatus{member(true, true, 0), member(true, false, -1), member(true, false, -1)}, 1},
		{"asked of a follower", follows, []replica.MemberStatus{member(true, true, -1), member(true, false, 0), member(true, false, -1)}, 1},
		{"five nodes", follows, []replica.MemberStatus{
			member(true, true, -1), member(true, false, 0), member(true, false, -1), member(true, false, -1), member(true, false, -1)}, 2},
	} {
		tt.status.Members = tt.members
		if got := copies(&tt.status, tt.status.CommitIndex); got != tt.want {
			t.Errorf("%s: %d copies, want %d", tt.what, got, tt.want)
		}
	}
}

// A lease that is taken behind a command that waited begins after the wait.
func TestLeaseBehindAWait(t *testing.T) {
	for first, reply := range map[string]string{"BLPOP l 5": "*-1\r\n", "WAIT 9 5000": ":0\r\n"} {
		bubble.Test(t, func(t *testing.T) {
			ts, ln := servePipes(t, Config{})
			p := ln.dial()
			go fmt.Fprintf(p, "%s\r\nSET k v NX PX 1000\r\n", first)
			expect(t, p, reply+"+OK\r\n")
			stop(t, ts)
		})
	}
}

// A WAIT ends with its connection, by CLIENT UNBLOCK, and when the node does.
func TestWaitIsInterrupted(t *testing.T) {
	ts := serveFake(t, Config{})
	op, p, gone := dial(t, ts.addr), dial(t, ts.addr), dial(t, ts.addr)
	blocked := func(n int64) {
		t.Helper()
		eventually(t, func() bool { return ts.stats.Blocked.Load() == n })
	}
	id := strings.Trim(p.do("CLIENT ID"), ":\r\n")
	gone.write("WAIT 1 0\r\n")
	blocked(1)
	gone.c.Close()
	blocked(0)
	for _, c := range []struct{ how, reply string }{{"", ":0\r\n"}, {" ERROR", "-" + errUnblocked.Str + "\r\n"}} {
		p.write("WAIT 1 0\r\n")
		blocked(1)
		op.want("CLIENT UNBLOCK "+id+c.how, ":1\r\n")
		if got := p.read(); got != c.reply {
			t.Errorf("after CLIENT UNBLOCK%s: %q", c.how, got)
		}
	}
	p.write("WAIT 1 0\r\n")
	blocked(1)
}

func TestWaitEndsByItsTimeout(t *testing.T) { bubble.Test(t, testWaitEndsByItsTimeout) }

func testWaitEndsByItsTimeout(t *testing.T) {
	ts, ln := servePipes(t, Config{})
	defer stop(t, ts)
	ts.fake.mu.Lock()
	ts.fake.status = replica.Status{Role: replica.RoleLeader, LastIndex: 7, CommitIndex: 7, Members: []replica.MemberStatus{
		{Node: "n1", Voter: true, Leader: true}, {Node: "n2", Voter: true}, {Node: "n3", Voter: true, Lag: -1},
	}}
	ts.fake.mu.Unlock()
	p := pipePeer(t, ln)
	for _, tt := range []struct{ command, want string }{
		{"WAIT 0 0", ":1"}, {"WAIT 1 0", ":1"}, {"WAIT -1 0", ":1"}, {"WAIT 2 30", ":1"}, {"WAITAOF 1 1 0", "*2\r\n:1\r\n:1"},
		{"WAITAOF 1 2 30", "*2\r\n:1\r\n:1"},
		{"WAIT x 0", "-ERR value is not an integer or out of range"}, {"WAIT 1 x", "-ERR timeout is not an integer or out of range"},
		{"WAIT 1 -1", "-ERR timeout is negative"}, {"WAITAOF 2 0 0", "-ERR value is out of range, must be between 0 and 1"},
		{"WAITAOF 0 -1 0", "-ERR value is out of range, must be positive"},
	} {
		start := time.Now()
		if got := strings.TrimSuffix(p.do(tt.command), "\r\n"); got != tt.want {
			t.Errorf("%s answered %q, want %q", tt.command, got, tt.want)
		}
		if took := time.Since(start); strings.HasSuffix(tt.command, " 30") != (took >= 30*time.Millisecond) {
			t.Errorf("%s took %v", tt.command, took)
		}
	}
	// In a transaction nothing waits, and a connection that is killed doesn't either.
	p.do("MULTI")
	p.do("WAIT 2 0")
	p.want("EXEC", "*1\r\n:1\r\n")
	id := strings.Trim(p.do("CLIENT ID"), ":\r\n")
	p.write("WAIT 2 0\r\n")
	pipePeer(t, ln).want("CLIENT KILL ID "+id, ":1\r\n")
	eventually(t, func() bool { return len(ts.conns.matching(anyConnection)) <= 1 })
}

// LATENCY HISTOGRAM counts every command that was executed.
func TestLatencyHistogram(t *testing.T) {
	ts := serveFake(t, Config{})
	p := dial(t, ts.addr)
	for i := range 5 {
		p.do("SET k " + strconv.Itoa(i))
	}
	if got := p.do("LATENCY HISTOGRAM set nosuch"); !strings.HasPrefix(got, "*2\r\n$3\r\nset\r\n*4\r\n$5\r\ncalls\r\n:5\r\n") {
		t.Errorf("answered %q", got)
	}
	p.do("CONFIG RESETSTAT")
	p.want("LATENCY HISTOGRAM set", "*0\r\n")
}
