package main

import (
	"bytes"
	"fmt"
	"strings"
	"testing"

	"github.com/redfence/redfence/cmd/redfence/internal/cli"
	"github.com/redfence/redfence/cmd/redfence/internal/exit"
	"github.com/redfence/redfence/internal/testenv"
)

// expect runs a command without a terminal, checks its exit status and that it prints each of the parts, and returns all that it prints.
func expect(t *testing.T, status int, line string, parts ...string) string {
	t.Helper()
	var out bytes.Buffer
	if got := cli.Run(t.Context(), version, strings.Fields(line), strings.NewReader("y\n"), &out, &out); got != status {
		t.Errorf("%s: exit status %d, want %d: %s", line, got, status, out.String())
	}
	for _, part := range parts {
		if !strings.Contains(out.String(), part) {
			t.Errorf("%s: no %q in: %s", line, part, out.String())
		}
	}
	return out.String()
}

// onSeats sends a command to each seat of the node, with the seat's number for #.
func (l *testNode) onSeats(t *testing.T, line string) {
	t.Helper()
	for i, addr := range l.cluster.Seats() {
		var seat testNode
		seat.Addr = addr
		seat.do(t, strings.ReplaceAll(line, "#", fmt.Sprint(i+1)))
		seat.Close()
	}
}

func TestBreakWithoutTerminal(t *testing.T) {
	l := nodeFor(t)
	l.do(t, "set door alice px 600000")
	l.do(t, "rpush list a")
	token := l.do(t, "lock.token door").(int64)
	expect(t, exit.Usage, "break door", "held by alice", fmt.Sprintf("--token %d or --yes", token))
	expect(t, exit.Usage, "break door --token 0")
	expect(t, 4, fmt.Sprint("break door --token ", token+1), "not broken")
	expect(t, exit.Failed, "break list --yes", "not a lock")
	expect(t, exit.OK, fmt.Sprint("break door --token ", token), "held by alice", "Broke door.")
	expect(t, 3, "break door --yes", "door is free")
	if log := fmt.Sprint(l.do(t, "acl log")); !strings.Contains(log, "door") {
		t.Errorf("the audit log lacks the break: %s", log)
	}
}

func TestBreakEachKindOfLock(t *testing.T) {
	l := nodeFor(t)
	for _, line := range []string{
		"lock.acquire pool a 600000 permits 2", "lock.acquire pool b 600000 permits 2", "hset hash id:1 1", "pexpire hash 600000",
		"lock.acquire late a 1000 delay 600000", "set forever \xff", "zadd zset 1 a", "pexpire zset 600000",
	} {
		l.do(t, line)
	}
	l.onSeats(t, "set seated alice nx px 600000")
	retryOutput(t, "delayed", "explain", "late", "--json")
	expect(t, exit.OK, "explain zset", "a sorted set with a lease")
	for _, name := range []string{"pool", "hash", "zset", "late", "forever", "seated"} {
		expect(t, exit.OK, "break --yes --json "+name, `"name": "`+name+`"`)
		if v := l.do(t, "lock.info "+name); v != nil {
			t.Errorf("%s is still there: %v", name, v)
		}
	}
}

// TestBreakHashByItsNewestToken checks that the token of a holder that has left doesn't break its successor in the same hash.
func TestBreakHashByItsNewestToken(t *testing.T) {
	l := nodeFor(t)
	l.do(t, "hset rw mode read alice 1")
	l.do(t, "pexpire rw 600000")
	left := l.do(t, "lock.token rw alice")
	l.do(t, "hset rw bob 1")
	l.do(t, "hdel rw alice")
	expect(t, 4, fmt.Sprint("break rw --token ", left), "not broken")
	expect(t, exit.OK, fmt.Sprint("break rw --token ", l.do(t, "lock.token rw bob")), "Broke rw.")
}

// TestBreakKeepsALaterDelay lets another holder's delay begin while the command waits for its confirmation.
func TestBreakKeepsALaterDelay(t *testing.T) {
	testenv.Long(t)
	l := nodeFor(t)
	delay := func(ms int) {
		l.do(t, fmt.Sprint("lock.acquire late a 1000 delay ", ms))
		retryOutput(t, "delayed", "explain", "late", "--json")
	}
	delay(300_000)
	r := runInTerminal(t, 80, 24, "break", "late")
	r.waitFor("? [y/N]")
	l.do(t, "lock.break late")
	delay(600_000)
	r.press("y\n")
	if status := r.wait(); status != 4 || l.do(t, "lock.info late") == nil {
		t.Errorf("exit status %d, want 4 and the later delay kept: %s", status, r)
	}
}

// TestBreakOnlyWhatWasShown changes a lock while the command waits for its confirmation.
func TestBreakOnlyWhatWasShown(t *testing.T) {
	l := nodeFor(t)
	for i, c := range []struct {
		before, meanwhile, answer string
		status                    int
	}{
		{"set K alice px 600000", "pexpire K 700000", "y", exit.OK},
		{"set K alice px 600000", "ping", "", exit.Failed},
		{"set K alice px 600000", "del K", "y", 3},
		{"set K alice px 600000", "del K; set K alice px 600000", "y", 4},
		{"lock.acquire K a 600000 shared", "lock.acquire K b 600000 shared", "YES", 4},
		{"hset K a 1; pexpire K 600000", "hset K b 1", "y", 4},
		{"hset K mode read a 1; pexpire K 600000", "hdel K a; hset K a 1", "y", 4},
		{"hset K mode read a 1; hset K b 1; pexpire K 600000", "hincrby K b 1; pexpire K 700000", "y", exit.OK},
		{"zadd K 1 a; pexpire K 600000", "zadd K 2 a", "y", exit.OK},
		{"zadd K 1 a 1 b; pexpire K 600000", "zrem K a; zadd K 1 a", "y", 4},
		{"sadd K a; pexpire K 600000", "sadd K b", "y", 4},
		{"seats zadd K 1 a; seats pexpire K 600000", "seats zadd K 1 b", "y", 4},
		{"seats set K a# px 600000", "seats del K; seats set K a# px 600000", "y", 4},
		{"seats set K alice nx px 600000", "seats del K; seats set K alice nx px 600000", "y", 4},
	} {
		name := fmt.Sprint("lock", i)
		send := func(lines string) {
			for line := range strings.SplitSeq(strings.ReplaceAll(lines, "K", name), "; ") {
				if line, onSeats := strings.CutPrefix(line, "seats "); onSeats {
					l.onSeats(t, line)
				} else {
					l.do(t, line)
				}
			}
		}
		send(c.before)
		r := runInTerminal(t, 80, 24, "break", name)
		r.waitFor("? [y/N]")
		send(c.meanwhile)
		r.press(c.answer + "\n")
		status := r.wait()
		if held := l.do(t, "lock.info "+name) != nil; status != c.status || held != (status == exit.Failed || status == 4) {
			t.Errorf("%+v: exit status %d, held %v: %s", c, status, held, r)
		}
	}
}

// TestBreakAsExplainSuggests runs the suggested command on locks that a second holder has joined.
func TestBreakAsExplainSuggests(t *testing.T) {
	l := nodeFor(t)
	for _, line := range []string{
		"lock.acquire pool a 600000 permits 2", "lock.acquire pool b 600000 permits 2",
		"hset hash a 1", "pexpire hash 600000", "hset hash b 1", "zadd zset 1 a", "pexpire zset 600000", "zadd zset 1 b",
	} {
		l.do(t, line)
	}
	for _, name := range []string{"pool", "hash", "zset"} {
		_, rest, _ := strings.Cut(output(t, "explain", name), "  redfence break")
		args, _, _ := strings.Cut(rest, "\n")
		expect(t, exit.OK, "break --yes"+args, "Broke "+name+".")
	}
}

// TestLocksWithoutAGrantOnSeats explains and breaks locks whose owner is not one string on a majority of the seats.
func TestLocksWithoutAGrantOnSeats(t *testing.T) {
	l := nodeFor(t)
	for _, line := range []string{"hset hash a# 1", "zadd zset 1 a", "sadd set a", "set each a#", "set only# a", "rpush list a"} {
		l.onSeats(t, line)
		l.onSeats(t, "expire "+strings.Fields(line)[1]+" #0000")
	}
	for name, want := range map[string]string{
		"hash": "is held on 3 seats", "zset": "is held on 3 seats", "set": "is held on 3 seats", "each": "is held on 3 seats",
		"only3": "may be held", "list": "may be held",
	} {
		expect(t, exit.OK, "explain "+name, want, "at the latest, in 8h", "Make sure that every holder has stopped", "redfence break")
		expect(t, exit.OK, "break --yes "+name, want, "Broke")
	}
	l.onSeats(t, "set counter 500#")
	expect(t, exit.OK, "explain --json counter", `"undecided"`)
}

// TestBreakOnSeatsNeedsTheMembers checks that a lock is not broken unless its holders can be shown and compared.
func TestBreakOnSeatsNeedsTheMembers(t *testing.T) {
	l := nodeFor(t)
	l.onSeats(t, "zadd permits 1 a")
	l.onSeats(t, "expire permits 600")
	l.do(t, "acl setuser breaker on nopass ~* +lock.info +lock.break +eval")
	expect(t, exit.Failed, "break --yes --user breaker permits", "can't run this command")
	l.do(t, "acl setuser breaker +zrange +lock.token")
	expect(t, exit.OK, "break --yes --user breaker permits", "Broke")
}
