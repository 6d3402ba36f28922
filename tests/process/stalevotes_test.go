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

// TestStaleVotesRunbook blocks a name with votes that stay until they expire, and frees it by the commands of docs/redlock.md.
func TestStaleVotesRunbook(t *testing.T) {
	t.Parallel()
	c := process.Start(t, 3)
	// acquire asks the first seats for their votes, as a Redlock client does.
	acquire := func(owner string, seats, want int) {
		t.Helper()
		got := 0
		for i, n := range c.Nodes[:seats] {
			seat := process.NewClient(n.Seats[i])
			if seat.SetNX(t.Context(), "door", owner, time.Hour).Val() {
				got++
			}
			seat.Close()
		}
		if got != want {
			t.Fatalf("%s got %d votes, want %d", owner, got, want)
		}
	}
	// Both clients die in the middle of their attempts. A release would not do: a vote that it misses may end by itself.
	acquire("alice", 1, 1)
	acquire("bob", 2, 1)

	var lock struct {
		State string
		Seats []struct{ Owner string }
	}
	out := runbookStep(t, c.Nodes[0], "explain")
	if err := json.Unmarshal(out, &lock); err != nil || fmt.Sprint(lock) != "{undecided [{alice} {bob}]}" {
		t.Fatalf("explain: %v\n%s", err, out)
	}
	runbookStep(t, c.Nodes[0], "break")
	acquire("carol", 3, 3)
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
