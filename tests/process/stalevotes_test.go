package process_test

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/creack/pty"

	"github.com/redfence/redfence/tests/internal/process"
)

// TestStaleVotesRunbook blocks a released name by a rolling restart, and frees it by the commands of docs/redlock.md.
func TestStaleVotesRunbook(t *testing.T) {
	t.Parallel()
	c := process.Start(t, 3)
	// onSeats sends a command as a Redlock client does, and counts the seats that accept it.
	onSeats := func(args ...any) (accepted int) {
		for i, n := range c.Nodes {
			seat := process.NewClient(n.Seats[i])
			if n.Running() && seat.Do(t.Context(), args...).Err() == nil {
				accepted++
			}
			seat.Close()
		}
		return accepted
	}
	acquire := func(owner string, want int) {
		t.Helper()
		if got := onSeats("SET", "door", owner, "NX", "PX", time.Hour.Milliseconds()); got != want {
			t.Fatalf("%s got %d votes, want %d", owner, got, want)
		}
	}
	release := func(owner string) {
		onSeats("EVAL", "return redis.call('GET', KEYS[1]) == ARGV[1] and redis.call('DEL', KEYS[1])", 1, "door", owner)
	}
	for i, owner := range []string{"alice", "bob"} {
		acquire(owner, 3-i)
		if err := c.Nodes[i].Terminate(); err != nil {
			t.Fatal(err)
		}
		release(owner)
		c.Nodes[i].Start()
		c.Ready()
	}
	acquire("carol", 1)
	release("carol")

	var lock struct {
		State string
		Seats []struct{ Owner string }
	}
	out := runbookStep(t, c.Nodes[0], "explain")
	if err := json.Unmarshal(out, &lock); err != nil || fmt.Sprint(lock) != "{undecided [{alice} {bob}]}" {
		t.Fatalf("explain: %v\n%s", err, out)
	}
	runbookStep(t, c.Nodes[0], "break")
	acquire("carol", 3)
}

// runbookStep runs a command of docs/redlock.md at a terminal that answers yes, and returns its output.
func runbookStep(t *testing.T, n *process.Node, verb string) []byte {
	t.Helper()
	page, err := os.ReadFile("../../docs/redlock.md")
	line := regexp.MustCompile(`(?m)^ +redfence (` + verb + ` .*)`).FindSubmatch(page)
	if line == nil {
		t.Fatalf("the manual has no command %q (%v)", verb, err)
	}
	keyboard, tty, err := pty.Open()
	if err != nil {
		t.Fatal(err)
	}
	defer keyboard.Close()
	defer tty.Close()
	fmt.Fprintln(keyboard, "y")
	cmd := exec.Command(process.Binary(t), append(strings.Fields(string(line[1])), "--addr", n.Client)...)
	cmd.Stdin = tty
	out, err := cmd.CombinedOutput()
	if err != nil {
		t.Fatalf("redfence %s: %v\n%s", line[1], err, out)
	}
	return out
}
