package replica

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/redfence/redfence/fsm/reply"
	"github.com/redfence/redfence/server/replica/storage"
)

// corrupt stores a lock for alice, and flips a bit of its owner in one node's state.
func corrupt(t *testing.T, n *Node) {
	t.Helper()
	do(t, n, "set", "job", "alice")
	if err := n.CatchUpNow(t.Context()); err != nil {
		t.Fatal(err)
	}
	synctest.Wait()
	var state bytes.Buffer
	if _, err := n.state.Capture().WriteTo(&state); err != nil {
		t.Fatal(err)
	}
	body := bytes.Replace(state.Bytes()[:state.Len()-crc32.Size], []byte("alice"), []byte("Alice"), 1)
	body = binary.BigEndian.AppendUint32(body, crc32.Checksum(body, crc32.MakeTable(crc32.Castagnoli)))
	if err := n.state.Restore(io.NopCloser(bytes.NewReader(body))); err != nil {
		t.Fatal(err)
	}
}

// divergence returns what a node's status says of a member.
func divergence(at, of *Node) string {
	for _, m := range at.Status().Members {
		if m.Node == of.cfg.NodeID {
			return m.Diverged
		}
	}
	return "no member"
}

func TestCorruptNodeHaltsUntilItIsReplaced(t *testing.T) {
	for role, locks := range map[string]int{RoleFollower: 100_000, RoleLeader: 0} {
		t.Run(role, func(t *testing.T) {
			inBubble(t, 3, nil, func(t *testing.T, nodes []*Node) {
				bad, good := roles(t, nodes)
				if role == RoleFollower {
					bad, good[0] = good[0], bad
				}
				for first := 0; first < locks; first += 1000 {
					args := []string{"mset"}
					for i := range 1000 {
						args = append(args, fmt.Sprint("lock:", first+i), "0123456789abcdef0123456789abcdef")
					}
					wantReply(t, do(t, bad, args...), reply.OK)
				}
				corrupt(t, bad)
				eventually(t, DefaultHashCheckInterval+5*time.Second, "the others report the halt", func() bool {
					return divergence(good[0], bad) == HashHalted && divergence(good[1], bad) == HashHalted
				})
				if checks := bad.Stats().HashMismatches.Load(); checks != 2 {
					t.Errorf("halted after %d mismatches, want 2", checks)
				}
				wantReply(t, do(t, good[1], "get", "job"), reply.String("alice"))
				checkReplacement(t, bad, good[1])
			})
		})
	}
}

// checkReplacement checks that a node that has diverged stays halted with its disk, and rejoins with an empty one.
func checkReplacement(t *testing.T, bad, good *Node) {
	for range 2 {
		eventually(t, time.Second, "the node is halted", bad.isHalted)
		_, err := bad.Do(t.Context(), client("c"), cmds("get", "job"))
		if !errors.As(err, new(*HaltedError)) || !strings.Contains(err.Error(), "state hash differs") || bad.Status().Diverged != HashHalted {
			t.Errorf("the node answers %v, and its status says %q", err, bad.Status().Diverged)
		}
		if err := bad.Close(); err != nil {
			t.Fatal(err)
		}
		bad = start(t, bad.cfg)
	}
	if err := bad.Close(); err != nil {
		t.Fatal(err)
	}
	cfg := bad.cfg
	cfg.Held = storage.NewMemory()
	fresh := start(t, cfg)
	ready(t, fresh)
	if got := divergence(good, fresh); got != "" {
		t.Errorf("the replaced node counts as %q", got)
	}
	if _, members, err := fresh.Verify(t.Context()); err != nil || strings.Count(fmt.Sprint(members), HashEqual) != 3 {
		t.Errorf("after the replacement: %v, %v", members, err)
	}
}

// TestMismatchWithoutQuorumIsOnlyReported checks the cases in which a halt could cost the quorum.
func TestMismatchWithoutQuorumIsOnlyReported(t *testing.T) {
	for name, change := range map[string]func(*Config){"a voter is down": nil, "versions differ": func(c *Config) { c.Version = c.NodeID }} {
		t.Run(name, func(t *testing.T) {
			inBubble(t, 3, change, func(t *testing.T, nodes []*Node) {
				leader, others := roles(t, nodes)
				if change == nil {
					if err := others[1].Close(); err != nil {
						t.Fatal(err)
					}
				}
				bad := others[0]
				corrupt(t, bad)
				for range 3 {
					if _, members, err := bad.Verify(t.Context()); err != nil || !strings.Contains(fmt.Sprint(members), HashDiffers) {
						t.Fatalf("%v, %v", members, err)
					}
				}
				if got := divergence(leader, bad); got != HashDiffers || bad.Ready() != nil || leader.Ready() != nil {
					t.Errorf("status %q, follower %v, leader %v; want a report and no halt", got, bad.Ready(), leader.Ready())
				}
				do(t, leader, "del", "job")
				if _, _, err := leader.Verify(t.Context()); err != nil || divergence(leader, bad) != "" {
					t.Errorf("without the key the status is %q (%v)", divergence(leader, bad), err)
				}
			})
		})
	}
}

func TestHashCheckIntervalGrowsWithTheState(t *testing.T) {
	inBubble(t, 2, func(c *Config) { c.HashCheckInterval, c.SnapshotBytes = 10*time.Second, 1<<30 }, func(t *testing.T, nodes []*Node) {
		leader, _ := roles(t, nodes)
		do(t, leader, "set", "0", strings.Repeat("x", 512<<10))
		for i := 1; i < 256; i++ {
			wantReply(t, do(t, leader, "copy", "0", fmt.Sprint(i)), reply.Integer(1))
		}
		eventually(t, time.Minute, "a check", func() bool { return leader.Stats().HashChecks.Load() > 0 })
		if after := leader.Status().Uptime; after < 20*time.Second || after > 22*time.Second {
			t.Errorf("128 MiB were checked after %v, want twice the interval", after)
		}
	})
}
