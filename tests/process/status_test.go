package process_test

import (
	"context"
	"io"
	"net/http"
	"os/exec"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/redfence/redfence/tests/internal/process"
)

// TestStatusIsOfTheCluster: what status counts is what was acknowledged before,
// whichever node is asked; a follower's own machine learns of it a moment later.
func TestStatusIsOfTheCluster(t *testing.T) {
	t.Parallel()
	c := process.Start(t, 3)
	asked := c.Others(c.Leader())[0]
	process.Until(t, "the follower knows where its leader serves", func() bool { return asked.Info("leader_address") != "" })
	if err := asked.Redis().SetNX(context.Background(), "door", "alice", time.Minute).Err(); err != nil {
		t.Fatal(err)
	}
	out, err := exec.Command(process.Binary(t), "status", "--addr", asked.Client).CombinedOutput()
	if err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	for _, want := range []string{"asked " + asked.ID, "last token ", "shared 1,"} {
		if !strings.Contains(string(out), want) {
			t.Errorf("status doesn't say %q:\n%s", want, out)
		}
	}
}

// TestStatusNamesTheDead: also a node that died before the present leader led, and those whose
// loss left nobody to lead.
func TestStatusNamesTheDead(t *testing.T) {
	t.Parallel()
	c := process.Start(t, 3)
	dead := c.Leader()
	left := c.Others(dead)
	down := func(n *process.Node, number int) bool {
		out, _ := exec.Command(process.Binary(t), "status", "--addr", left[0].Client).CombinedOutput()
		return strings.Count(string(out), "down") == number && regexp.MustCompile(n.ID+` +down`).MatchString(string(out))
	}
	dead.Kill()
	process.Until(t, "status calls the dead node down, and no other", func() bool { return down(dead, 1) })
	left[1].Kill()
	process.Until(t, "status calls both dead nodes down", func() bool { return down(left[1], 2) })
}

// TestEventsAreCountedOnce: what a node reads in its log again when it starts happened before.
func TestEventsAreCountedOnce(t *testing.T) {
	t.Parallel()
	c := process.Start(t, 1)
	n := c.Nodes[0]
	grants := func() string {
		_, rest, _ := strings.Cut(page(t, "http://"+n.HTTP+"/metrics"), `redfence_lock_events_total{event="grant"} `)
		number, _, _ := strings.Cut(rest, "\n")
		return number
	}
	lock := func(name string) {
		if err := n.Redis().Set(context.Background(), name, "mine", time.Minute).Err(); err != nil {
			t.Fatal(err)
		}
	}
	lock("a")
	lock("b")
	if got := grants(); got != "2" {
		t.Errorf("%s grants are counted, want 2", got)
	}
	n.Kill()
	n.Start()
	c.Ready()
	lock("c")
	if got := grants(); got != "1" {
		t.Errorf("%s grants are counted since the start, want 1", got)
	}
}

// page is what a node answers over HTTP.
func page(t *testing.T, url string) string {
	t.Helper()
	answer, err := http.Get(url)
	if err != nil {
		t.Fatal(err)
	}
	defer answer.Body.Close()
	text, err := io.ReadAll(answer.Body)
	if err != nil || answer.StatusCode != http.StatusOK {
		t.Fatalf("%v %s: %s", err, answer.Status, text)
	}
	return string(text)
}

// TestConsoleOfAFollower: the page of any node shows the cluster's locks, and of the members what
// only the leader knows. A node that is left alone still tells what it knows.
func TestConsoleOfAFollower(t *testing.T) {
	t.Parallel()
	c := process.Start(t, 3)
	leader := c.Leader()
	asked := c.Others(leader)[0]
	look := func(path string) string { return page(t, "http://"+asked.HTTP+path) }
	if err := leader.Redis().SetNX(context.Background(), "door", "alice", time.Minute).Err(); err != nil {
		t.Fatal(err)
	}
	process.Until(t, "a follower shows the lock and whom the leader hears", func() bool {
		return strings.Contains(look("/"), "alice") && strings.Count(look("/cluster"), ">reachable<") == 2
	})
	for _, n := range c.Others(asked) {
		n.Kill()
	}
	process.Until(t, "the node that is left says that there is no leader", func() bool {
		page := look("/")
		return strings.Contains(page, "No leader is known") && strings.Contains(page, "<strong>"+asked.ID+"</strong>")
	})
}
