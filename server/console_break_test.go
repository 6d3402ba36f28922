package server

import (
	"fmt"
	"net/http"
	"regexp"
	"strings"
	"testing"

	"github.com/redfence/redfence/fsm"
)

var formTokens = regexp.MustCompile(`name="tokens" value="([^"]*)"`)

// confirm opens the confirmation page of an action on the lock "k", and returns a function that submits its form and returns the status.
func confirm(t *testing.T, ts *testServer, action string) func() int {
	t.Helper()
	address := "?lock=k&do=" + action
	form := formTokens.FindStringSubmatch(lookAs(t, ts, "default", address))
	if form == nil {
		t.Fatal("the page has no form")
	}
	return func() int { return post(ts, "default", address, form[1]).Code }
}

// runIn executes commands, separated by "; ", in each of the keyspaces.
func runIn(t *testing.T, ts *testServer, spaces []uint8, commands string) {
	t.Helper()
	for _, space := range spaces {
		for command := range strings.SplitSeq(commands, "; ") {
			answers, err := ts.fake.run(fsm.Client{}, []fsm.Command{{Space: space, Args: strings.Fields(command)}}, nil)
			if err != nil || answers[0].Value.IsError() {
				t.Fatal(command, answers, err)
			}
		}
	}
}

// TestConsoleBreakSparesLaterHolders checks that a break is refused if a holder has joined since the confirmation page was loaded, and
// only then. A request to release is not refused for that.
func TestConsoleBreakSparesLaterHolders(t *testing.T) {
	const semaphore, hash, sortedSet = "lock.acquire k a 60000 permits 3", "hset k mode read a 1; pexpire k 60000", "zadd k 1 a; pexpire k 60000"
	const set = "sadd k a; pexpire k 60000"
	crowd := "lock.acquire k a 60000 shared"
	for i := range fsm.HoldersShown {
		crowd += fmt.Sprintf("; lock.acquire k r%d 60000 shared", i)
	}
	shared, seats := []uint8{fsm.SharedSpace}, []uint8{1, 2}
	for _, c := range []struct {
		name, before, after string
		spaces              []uint8
		refused             bool
	}{
		{"semaphore joined", semaphore, "lock.acquire k b 60000 permits 3", shared, true},
		{"semaphore renewed", semaphore, "lock.extend k a 90000; " + semaphore, shared, false},
		{"semaphore left", semaphore + "; lock.acquire k b 60000 permits 3", "lock.release k b", shared, false},
		{"unlisted holder replaced", crowd, "lock.release k r999; lock.acquire k z 60000 shared", shared, true},
		{"unlisted holder renewed", crowd, "lock.extend k r999 90000", shared, false},
		{"hash field replaced", hash, "hset k b 1; hdel k a", shared, true},
		{"hash field returned", hash, "hdel k a; hset k a 1", shared, true},
		{"hash renewed", hash + "; hset k b 1", "hincrby k b 1; pexpire k 90000", shared, false},
		{"sorted set joined", sortedSet, "zadd k 0 b", shared, true},
		{"sorted set renewed", sortedSet + "; zadd k 2 b", "zadd k 3 a 4 b; pexpire k 90000", shared, false},
		{"set joined", set, "sadd k b", shared, true},
		{"set member replaced", set, "sadd k b; srem k a", shared, true},
		{"set renewed", set, "sadd k a; pexpire k 90000", shared, false},
		{"set left", set + "; sadd k b", "srem k a", shared, false},
		{"set on the seats joined", set, "sadd k b", seats, true},
		{"hash on the seats joined", hash, "hset k b 1", seats, true},
		{"hash on the seats renewed", hash + "; hset k b 1", "hincrby k b 1; pexpire k 90000", seats, false},
	} {
		t.Run(c.name, func(t *testing.T) {
			ts := serveFake(t, Config{Password: "secret"})
			runIn(t, ts, c.spaces, c.before)
			ask, breakLock := confirm(t, ts, "ask"), confirm(t, ts, "break")
			runIn(t, ts, c.spaces, c.after)
			if status := ask(); status != http.StatusSeeOther {
				t.Errorf("ask: status %d", status)
			}
			status := breakLock()
			if c.refused {
				if status != http.StatusConflict {
					t.Fatalf("break: status %d, want 409", status)
				}
				status = confirm(t, ts, "break")()
			}
			if status != http.StatusSeeOther {
				t.Errorf("break: status %d, want 303", status)
			}
			says(t, lookAs(t, ts, "default", "?lock=k"), "This lock is free.")
		})
	}
}

// TestConsoleBreakReadsEverySeat checks that a member on one seat stops a break, also for a user who may not list members.
func TestConsoleBreakReadsEverySeat(t *testing.T) {
	for _, join := range []string{"sadd k %s", "hset k %s 1", "zadd k 1 %s"} {
		ts := serveFake(t, Config{})
		dial(t, ts.addr).want("ACL SETUSER default resetpass >secret -@all +lock.info +lock.break", "+OK\r\n")
		system := func(space uint8, command string) {
			answers, err := ts.fake.run(fsm.Client{User: fsm.System}, []fsm.Command{{Space: space, Args: strings.Fields(command)}}, nil)
			if err != nil || answers[0].Value.IsError() {
				t.Fatal(command, answers, err)
			}
		}
		for _, seat := range []uint8{1, 2, 3} {
			system(seat, fmt.Sprintf(join, "a"))
			system(seat, "pexpire k 60000")
		}
		stale := confirm(t, ts, "break")
		system(3, fmt.Sprintf(join, "b"))
		if status := stale(); status != http.StatusConflict {
			t.Errorf("%s: status %d, want 409", join, status)
		} else if status := confirm(t, ts, "break")(); status != http.StatusSeeOther {
			t.Errorf("%s: status %d with a new page, want 303", join, status)
		}
	}
}

// TestConsoleBreaksALargeSet checks that the form has room for the members.
func TestConsoleBreaksALargeSet(t *testing.T) {
	ts, command := serveFake(t, Config{Password: "secret"}), []byte("sadd k")
	for i := range 1000 {
		command = fmt.Appendf(command, " %d", i)
	}
	runIn(t, ts, []uint8{fsm.SharedSpace}, string(command)+"; pexpire k 600000")
	if status := confirm(t, ts, "break")(); status != http.StatusSeeOther {
		t.Errorf("status %d, want 303", status)
	}
}

// TestConsoleBreakDuringChanges checks changes between the console's check and its command: a new holder stops the break, and renewals
// don't.
func TestConsoleBreakDuringChanges(t *testing.T) {
	for change, want := range map[string]int{"lock.acquire k b 60000 shared": http.StatusConflict, "lock.extend k a 90000": http.StatusSeeOther} {
		ts, shared := serveFake(t, Config{Password: "secret"}), []uint8{fsm.SharedSpace}
		runIn(t, ts, shared, "lock.acquire k a 60000 shared")
		submit, left := confirm(t, ts, "break"), 20
		ts.fake.before = func(cmds []fsm.Command) {
			if cmds[0].Exec != nil && left > 0 {
				left--
				runIn(t, ts, shared, change)
			}
		}
		if status := submit(); status != want {
			t.Errorf("%s: status %d, want %d", change, status, want)
		}
	}
}

func TestConsoleBreaksOnlyTheVotesShown(t *testing.T) {
	ts := serveFake(t, Config{Password: "secret"})
	runIn(t, ts, []uint8{1}, "set k alice px 60000")
	stale := confirm(t, ts, "break")
	runIn(t, ts, []uint8{1}, "set k bob px 60000")
	if old, fresh := stale(), confirm(t, ts, "break")(); old != http.StatusConflict || fresh != http.StatusSeeOther {
		t.Errorf("status %d for the former vote, and %d for the current one", old, fresh)
	}
}

func TestConsoleKeepsAHashWithoutALease(t *testing.T) {
	ts := serveFake(t, Config{Password: "secret"})
	runIn(t, ts, []uint8{fsm.SharedSpace}, "hset k lock 1 result 42")
	status, page := confirm(t, ts, "break")(), lookAs(t, ts, "default", "?lock=k")
	says(t, page, "redfence explain k")
	if status != http.StatusConflict || strings.Contains(page, "Break lock") {
		t.Errorf("status %d: %s", status, page)
	}
}
