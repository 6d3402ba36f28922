package replica

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/redfence/redfence/fsm/reply"
)

// TestRecover checks that the last of three disks becomes a new cluster, which the other nodes join with empty disks. Nodes
// of the old cluster that come back are halted, also if they are a majority.
func TestRecover(t *testing.T) { inVirtualTime(t, testRecover) }

func testRecover(t *testing.T) {
	c := newCluster(t, 3)
	left := c.another(c.leader())
	wantReply(t, do(t, c.nodes[left], "lock.acquire", "door", "alice", "600000").Elems[1], reply.Integer(600000))
	token := do(t, c.nodes[left], "lock.token", "door").Int
	var lost []int
	old := map[int]string{}
	for i := range c.nodes {
		c.stop(i)
		if i != left {
			lost = append(lost, i)
			old[i], c.cfgs[i].Dir = c.cfgs[i].Dir, t.TempDir()
		}
	}
	made, err := Recover(Config{Dir: c.cfgs[left].Dir}, 0, false)
	if err != nil {
		t.Fatal(err)
	}
	if made.Node != c.cfgs[left].NodeID || made.Keys != 1 || made.Last.IsZero() || made.Tokens <= uint64(token) {
		t.Errorf("%+v, of a cluster whose last token was %d", made, token)
	}
	n := c.start(left)
	ready(t, n)
	wantReply(t, do(t, n, "lock.acquire", "door", "bob", "1000"), reply.NullArray)
	for _, i := range lost {
		ready(t, c.start(i))
		wantReply(t, do(t, c.nodes[i], "lock.release", "door", "alice"), reply.Integer(1))
		wantReply(t, do(t, n, "lock.acquire", "door", "alice", "600000").Elems[1], reply.Integer(600000))
	}
	for _, i := range lost {
		c.stop(i)
		c.cfgs[i].Dir = old[i]
	}
	for _, i := range lost {
		c.start(i)
	}
	for _, i := range lost {
		wantHalted(t, c.nodes[i], "an operator has replaced")
	}
}

// TestInterruptedRecovery checks that an interrupted recovery goes on when Recover is called again, and that no node starts
// in between.
func TestInterruptedRecovery(t *testing.T) { inVirtualTime(t, testInterruptedRecovery) }

func testInterruptedRecovery(t *testing.T) {
	c := newCluster(t, 1)
	do(t, c.nodes[0], "set", "k", "v")
	c.stop(0)
	errPower := errors.New("power failure")
	for moves := 0; ; moves++ {
		dir := filepath.Join(t.TempDir(), fmt.Sprint(moves))
		if err := os.CopyFS(dir, os.DirFS(c.cfgs[0].Dir)); err != nil {
			t.Fatal(err)
		}
		left := moves
		cfg := Config{Dir: dir, testFault: func(string) error {
			left--
			if left < 0 {
				return errPower
			}
			return nil
		}}
		_, err := Recover(cfg, 0, false)
		if err == nil {
			if moves < 8 {
				t.Errorf("it took %d moves", moves)
			}
			return
		}
		if !errors.Is(err, errPower) {
			t.Fatal(err)
		}
		started := c.cfgs[0]
		started.Dir = dir
		if n, err := Start(t.Context(), started); moves > 0 && err == nil {
			n.Close()
			t.Fatalf("after %d moves a node starts", moves)
		} else if moves == 0 {
			n.Close()
		}
		cfg.testFault = nil
		if _, err := Recover(cfg, 0, false); err != nil {
			t.Fatalf("after %d moves: %v", moves, err)
		}
		n := start(t, started)
		ready(t, n)
		wantReply(t, do(t, n, "get", "k"), reply.String("v"))
		n.Close()
	}
}

// TestOutdatedRecovery checks that Recover starts over if an earlier call replaced nothing and the node has run since.
func TestOutdatedRecovery(t *testing.T) { inVirtualTime(t, testOutdatedRecovery) }

func testOutdatedRecovery(t *testing.T) {
	c := newCluster(t, 1)
	c.stop(0)
	cfg := Config{Dir: c.cfgs[0].Dir, testFault: func(string) error { return errors.New("power failure") }}
	if _, err := Recover(cfg, 0, false); err == nil {
		t.Fatal("Recover returned no error")
	}
	ready(t, c.start(0))
	if _, err := Recover(cfg, 0, false); err == nil || !strings.Contains(err.Error(), "in use") {
		t.Errorf("while the node runs: %v", err)
	}
	do(t, c.nodes[0], "set", "lock", "alice", "nx")
	c.stop(0)
	cfg.testFault = nil
	for _, look := range []bool{true, false} {
		made, err := Recover(cfg, 0, look)
		if err != nil || made.Keys != 1 {
			t.Fatalf("look %v: %+v, %v", look, made, err)
		}
	}
	if _, err := Recover(cfg, 0, false); err == nil || !strings.Contains(err.Error(), "start the node") {
		t.Errorf("the second call returned %v", err)
	}
	ready(t, c.start(0))
	wantReply(t, do(t, c.nodes[0], "get", "lock"), reply.String("alice"))
}
