package replica

import (
	"bytes"
	"errors"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"

	"github.com/redfence/redfence/fsm"
	"github.com/redfence/redfence/server/replica/storage"
)

// TestSnapshotReplacesUncommittedEntries checks that a node whose log ended with uncommitted entries follows the leader that
// sent it a snapshot, wherever the log ended. The node keeps the entries that it has accepted since then, also after an older
// snapshot that comes late, and after a restart (promise 4).
func TestSnapshotReplacesUncommittedEntries(t *testing.T) {
	for _, kind := range []string{LogStoreWAL, LogStoreBolt} {
		for _, tail := range []int{1, 2, 5} {
			t.Run(fmt.Sprintf("%s, %d entries, snapshot up to the second", kind, tail), func(t *testing.T) {
				inBubble(t, 3, func(cfg *Config) { cfg.Held, cfg.Dir, cfg.LogStore = nil, t.TempDir(), kind }, func(t *testing.T, nodes []*Node) {
					for _, n := range nodes[1:] {
						if err := n.Close(); err != nil {
							t.Fatal(err)
						}
					}
					n1, n2 := nodes[0], newFakeMember(t, nodes[1])
					defer n2.Close()
					var last raft.Log
					if err := n1.stores.Log.GetLog(n1.raft.LastIndex(), &last); err != nil {
						t.Fatal(err)
					}
					leader := &fakeLeader{
						NetworkTransport: n2, t: t, follower: n1, term: n1.raft.Term() + 1,
						header: raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax, ID: []byte("n2"), Addr: []byte("n2")},
					}
					leader.sendEntries(last.Index, last.Term, tail)
					leader.term++
					first := last.Index + 2
					for _, end := range []uint64{first, first + 10} {
						leader.sendOwnSnapshot(end)
						leader.sendEntries(end, leader.term, 1)
						leader.sendOwnSnapshot(first)
						if err := n1.stores.Log.GetLog(end, &last); err != nil || last.Type != raft.LogCommand {
							t.Errorf("the snapshot's last entry: %+v, %v", last, err)
						}
						if _, err := fsm.New().Apply(last.Index, last.Term, last.Data); err == nil {
							t.Error("the placeholder for the snapshot's last entry can be applied")
						}
						if err := n1.stores.Log.GetLog(end+1, &last); err != nil {
							t.Errorf("an acknowledged entry: %v", err)
						}
					}
					if err := n1.Close(); err != nil {
						t.Fatal(err)
					}
					again, err := Start(t.Context(), n1.cfg)
					if err != nil {
						t.Fatal(err)
					}
					defer again.Close()
					eventually(t, 5*time.Second, "raft runs", again.port.IsReady)
					leader.sendEntries(last.Index, last.Term, 1)
				})
			})
		}
	}
}

// TestNewLeaderDuringASnapshot checks that a follower whose log ended with uncommitted entries installs a snapshot and then
// follows the next leader, also if that one's first heartbeat arrives during the installation (hashicorp/raft#697 and #704).
func TestNewLeaderDuringASnapshot(t *testing.T) {
	for _, during := range []bool{false, true} {
		name := "heartbeat after it"
		if during {
			name = "heartbeat during it"
		}
		t.Run(name, func(t *testing.T) {
			inBubble(t, 3, func(cfg *Config) { cfg.Held, cfg.Dir, cfg.LogStore = nil, t.TempDir(), LogStoreWAL }, func(t *testing.T, nodes []*Node) {
				if err := errors.Join(nodes[1].Close(), nodes[2].Close()); err != nil {
					t.Fatal(err)
				}
				n1, n2, n3 := nodes[0], newFakeMember(t, nodes[1]), newFakeMember(t, nodes[2])
				defer n2.Close()
				defer n3.Close()
				term := n1.raft.Term() + 1
				var common raft.Log
				if err := n1.stores.Log.GetLog(n1.raft.LastIndex(), &common); err != nil {
					t.Fatal(err)
				}
				newFakeLeader(t, n1, n2, "n2", term).sendEntries(common.Index, common.Term, 5) // never committed

				former, next := newFakeLeader(t, n1, n2, "n2", term+1), newFakeLeader(t, n1, n3, "n3", term+2)
				begin, installed, heard := make(chan struct{}), make(chan error, 1), make(chan error, 1)
				heartbeat := func() {
					heard <- next.AppendEntries("n1", "n1", &raft.AppendEntriesRequest{RPCHeader: next.header, Term: next.term}, new(raft.AppendEntriesResponse))
				}
				go func() {
					_, err := former.sendSnapshot(common.Index+3, former.term, begin)
					installed <- err
				}()
				synctest.Wait()
				if during {
					go heartbeat()
					synctest.Wait()
				}
				close(begin)
				if err := <-installed; err != nil {
					t.Fatal(err)
				}
				if !during {
					go heartbeat()
				}
				if err := <-heard; err != nil {
					t.Fatal(err)
				}
				// The next leader's own snapshot is a little older.
				if done, snapshots := next.replicate(common.Index+1, former.term, common.Index+4); !done {
					t.Errorf("n1 refuses the leader's entries after %d snapshots", snapshots)
				}
			})
		})
	}
}

// TestCrashDuringASnapshot checks a node that crashed after it had stored the leader's snapshot and before it had removed the
// log that the snapshot replaces. The log ends with uncommitted entries. After a restart the node must follow any leader, not
// only the one that sent the snapshot.
func TestCrashDuringASnapshot(t *testing.T) {
	for _, older := range []bool{false, true} {
		name := "the leader has the same snapshot"
		if older {
			name = "the leader has an older snapshot"
		}
		t.Run(name, func(t *testing.T) {
			inBubble(t, 3, func(cfg *Config) { cfg.Held, cfg.Dir, cfg.LogStore = nil, t.TempDir(), LogStoreWAL }, func(t *testing.T, nodes []*Node) {
				if err := errors.Join(nodes[1].Close(), nodes[2].Close()); err != nil {
					t.Fatal(err)
				}
				n1, n2, n3 := nodes[0], newFakeMember(t, nodes[1]), newFakeMember(t, nodes[2])
				defer n2.Close()
				defer n3.Close()
				term := n1.raft.Term() + 1
				var common raft.Log
				if err := n1.stores.Log.GetLog(n1.raft.LastIndex(), &common); err != nil {
					t.Fatal(err)
				}
				newFakeLeader(t, n1, n2, "n2", term).sendEntries(common.Index, common.Term, 5) // never committed
				var body bytes.Buffer
				n1.state.View(func(s *fsm.State) {
					if _, err := s.Snapshot().WriteTo(&body); err != nil {
						t.Fatal(err)
					}
				})
				conf := configurationOf(n1)
				if err := n1.Close(); err != nil {
					t.Fatal(err)
				}
				editStores(t, n1.cfg.Dir, LogStoreWAL, func(s *storage.Stores) error {
					sink, err := s.Snapshots.Create(1, common.Index+3, term+1, conf, 1, nil)
					if err != nil {
						return err
					}
					_, err = body.WriteTo(sink)
					return errors.Join(err, sink.Close())
				})
				again, err := Start(t.Context(), n1.cfg)
				if err != nil {
					t.Fatal(err)
				}
				defer again.Close()
				eventually(t, 5*time.Second, "raft runs", again.port.IsReady)
				snapshot := common.Index + 3
				if older {
					snapshot = common.Index + 1
				}
				leader := newFakeLeader(t, again, n3, "n3", term+2)
				if done, snapshots := leader.replicate(snapshot, term+1, common.Index+4); !done {
					t.Errorf("n1 refuses the leader's entries after %d snapshots", snapshots)
				}
			})
		})
	}
}

// TestEntriesBeforeTheFollowersLog checks that a follower accepts the entries behind those that it has compacted. A leader
// that has missed the follower's last answers sends both.
func TestEntriesBeforeTheFollowersLog(t *testing.T) {
	inBubble(t, 3, func(cfg *Config) { cfg.SnapshotBytes = 1 }, func(t *testing.T, nodes []*Node) {
		leader, others := roles(t, nodes)
		n1 := others[0]
		for range 3 * trailingMin {
			do(t, leader, "incr", "c")
		}
		const next = 5 // the first entry that the leader sends again
		eventually(t, time.Minute, "the follower has compacted it", func() bool {
			first, err := n1.stores.Log.FirstIndex()
			return err == nil && first > next
		})
		if err := errors.Join(leader.Close(), others[1].Close()); err != nil {
			t.Fatal(err)
		}
		trans := newFakeMember(t, others[1])
		defer trans.Close()
		synctest.Wait() // for the old leader's last messages
		last, term := n1.raft.LastIndex(), n1.raft.Term()
		p := newFakeLeader(t, n1, trans, others[1].cfg.NodeID, term+1)
		var log []*raft.Log
		for i := uint64(next); i <= last; i++ {
			e := new(raft.Log)
			if n1.stores.Log.GetLog(i, e) != nil { // compacted; any other entry must be the follower's own
				e = &raft.Log{Index: i, Term: term, Type: raft.LogNoop}
			}
			log = append(log, e)
		}
		log = append(log, &raft.Log{Index: last + 1, Term: p.term, Type: raft.LogNoop})
		for _, entries := range [][]*raft.Log{log[:3], log} {
			args := &raft.AppendEntriesRequest{RPCHeader: p.header, Term: p.term, PrevLogEntry: next - 1, PrevLogTerm: term, Entries: entries}
			var resp raft.AppendEntriesResponse
			id := n1.cfg.NodeID
			if err := p.AppendEntries(raft.ServerID(id), raft.ServerAddress(id), args, &resp); err != nil || !resp.Success {
				t.Errorf("%d entries from %d on are refused: %+v, %v", len(entries), next, resp, err)
			}
		}
		if got := n1.raft.LastIndex(); got != last+1 {
			t.Errorf("the log ends at %d, want %d", got, last+1)
		}
	})
}
