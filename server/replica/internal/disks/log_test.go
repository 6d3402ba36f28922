package disks

import (
	"io"
	"testing"

	"github.com/hashicorp/raft"

	"github.com/redfence/redfence/fsm"
	"github.com/redfence/redfence/server/replica/peers"
	"github.com/redfence/redfence/server/replica/storage"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// newLog returns the empty log of n1, which is on disk a and has bootstrapped a cluster with n2 on disk b.
func newLog(t *testing.T) *Log {
	disk := storage.NewMemory()
	must(t, peers.CreateSelf(disk, peers.Identity{
		Node: "n1", Disk: "a", InitialMembers: map[string]peers.Record{"n1": {Disk: "a"}, "n2": {Disk: "b"}},
	}))
	self, err := peers.OpenSelf(disk, peers.Settings{Node: "n1"})
	must(t, err)
	stores, err := disk.Open(storage.WAL, nil, nil)
	must(t, err)
	return New(stores.Log, self, 0)
}

func recordAt(index uint64, node, disk string) *raft.Log {
	e := fsm.Entry{Kind: fsm.RecordMember, Member: fsm.Member{Node: node, Disk: disk}}
	return &raft.Log{Index: index, Type: raft.LogCommand, Data: fsm.AppendEntryAs(nil, fsm.EntryVersionMin, &e)}
}

func want(t *testing.T, l *Log, node, disk string, index uint64) {
	t.Helper()
	if !l.Has(node, disk) || l.Index(node) != index {
		t.Errorf("the log has %+v, want disk %s at index %d", l.find(node), disk, index)
	}
}

func TestInitialMembersNeedNoRecord(t *testing.T) {
	l := newLog(t)
	want(t, l, "n2", "b", 0)
	if l.Abstains() || l.Has("n2", "c") || l.Has("n3", "") {
		t.Errorf("abstains: %v, n2: %+v, n3: %+v", l.Abstains(), l.find("n2"), l.find("n3"))
	}
	must(t, l.StoreLog(recordAt(1, "n1", "c")))
	if !l.Abstains() {
		t.Error("a node that was replaced doesn't abstain")
	}
}

func TestRecordCountsFromItsAppendToItsTruncation(t *testing.T) {
	l := newLog(t)
	must(t, l.StoreLog(recordAt(1, "n2", "c")))
	l.BeforeAppend = func([]*raft.Log) { want(t, l, "n2", "d", 2) }
	must(t, l.StoreLog(recordAt(2, "n2", "d")))
	l.BeforeAppend = nil
	must(t, l.GetLog(1, new(raft.Log)))
	want(t, l, "n2", "d", 2)
	must(t, l.DeleteRange(2, 2))
	must(t, l.StoreLog(&raft.Log{Index: 2, Type: raft.LogNoop}))
	want(t, l, "n2", "c", 1)
	must(t, l.DeleteRange(1, 2)) // a compaction
	want(t, l, "n2", "c", 1)
}

func TestInstalledSnapshotReplacesTheRecords(t *testing.T) {
	l := newLog(t)
	must(t, l.StoreLogs([]*raft.Log{recordAt(1, "n2", "c"), recordAt(2, "n3", "d")}))
	l.Restored(9, []fsm.Member{{Node: "n2", Disk: "e"}}, true)
	want(t, l, "n2", "e", 9)
	if l.Has("n3", "d") {
		t.Error("the record of an entry that was never committed is left")
	}
}

// TestRecordsAtTheStart checks that raft's start shows the log all records behind the snapshot, also if that is only the last entry.
func TestRecordsAtTheStart(t *testing.T) {
	for last := uint64(6); last <= 8; last++ {
		l := newLog(t)
		must(t, l.StoreLogs([]*raft.Log{recordAt(5, "n2", "c"), recordAt(6, "n3", "d")}))
		for index := uint64(7); index <= last; index++ {
			must(t, l.StoreLog(&raft.Log{Index: index, Type: raft.LogNoop}))
		}
		l = New(l.Log, l.self, 5)
		snapshots := raft.NewInmemSnapshotStore()
		sink, err := snapshots.Create(1, 5, 1, raft.Configuration{}, 1, nil)
		must(t, err)
		must(t, sink.Close())
		c := raft.DefaultConfig()
		c.LocalID, c.LogOutput = "n1", t.Output()
		_, trans := raft.NewInmemTransport("")
		r, err := raft.NewRaft(c, restorer{Log: l}, l, raft.NewInmemStore(), snapshots, trans)
		must(t, err)
		want(t, l, "n2", "c", 5)
		want(t, l, "n3", "d", 6)
		must(t, r.Shutdown().Error())
	}
}

// restorer is a state machine whose snapshot has n2 on disk c.
type restorer struct {
	raft.FSM
	*Log
}

func (r restorer) Restore(io.ReadCloser) error {
	r.Restored(5, []fsm.Member{{Node: "n2", Disk: "c"}}, false)
	return nil
}
