package statemachine

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/redfence/redfence/fsm"
	"github.com/redfence/redfence/server/internal/counters"
	"github.com/redfence/redfence/server/internal/memory"
)

// node is a listener that records the last result.
type node struct {
	t    *testing.T
	last fsm.Result
}

func (n *node) EntryApplied(_ int, res *fsm.Result, _ bool) { n.last = *res }
func (n *node) MembersChanged(uint64)                       {}
func (n *node) ProducerOpened()                             {}
func (n *node) UsersChanged()                               {}
func (n *node) Restored(uint64)                             {}
func (n *node) Fatal(err error)                             { n.t.Error(err) }

// log applies commands to a state machine, each in an entry of its own.
type log struct {
	*Machine
	node     *node
	index    uint64
	producer uint64
	number   uint64
}

func newLog(t *testing.T, timeout time.Duration) *log {
	n := &node{t: t}
	l := &log{node: n, Machine: New(Config{
		SnapshotBytes: 1 << 30, ReadTimeout: timeout, Counters: new(counters.Counters), Context: t.Context(), Spawn: func(f func()) { go f() },
		SnapshotDue: func() {}, Listener: n,
	})}
	l.index++
	members := raft.Configuration{Servers: []raft.Server{{ID: "n1", Address: "n1"}}}
	l.Apply(&raft.Log{Index: l.index, Term: 1, Type: raft.LogConfiguration, Data: raft.EncodeConfiguration(members)})
	l.append(&fsm.Entry{Kind: fsm.TermStart})
	l.append(&fsm.Entry{Kind: fsm.OpenProducer, Open: fsm.Open{Node: "n1", Disk: "d", Epoch: 1}})
	l.producer = n.last.Producer
	return l
}

func (l *log) append(e *fsm.Entry) {
	l.node.t.Helper()
	l.index++
	e.Stamp.Term = 1
	if err, failed := l.Apply(&raft.Log{Index: l.index, Term: 1, Data: fsm.AppendEntry(nil, e)}).(error); failed {
		l.node.t.Fatal(err)
	}
}

func (l *log) execute(args ...string) fsm.Answer {
	l.node.t.Helper()
	l.number++
	l.append(&fsm.Entry{Kind: fsm.Batches, Batches: []fsm.Batch{{
		Producer: l.producer, Sequence: l.number, Clients: []fsm.Client{{}}, Commands: []fsm.Command{{Args: args}},
	}}})
	if b := l.node.last.Batches[0]; len(b.Answers) != 1 {
		l.node.t.Fatalf("%+v", b)
	}
	return l.node.last.Batches[0].Answers[0]
}

// TestSlowReadsDoNotBlockEntries checks that a slow read is answered from the state at one moment, without the lock under
// which entries are applied (promises 5 and 8).
func TestSlowReadsDoNotBlockEntries(t *testing.T) {
	l := newLog(t, time.Minute)
	const size = 50_000
	for i := range size / 1000 {
		args := []string{"rpush", "l"}
		for j := range 1000 {
			args = append(args, fmt.Sprint(i*1000+j))
		}
		l.execute(args...)
	}
	budget := memory.NewBudget(1 << 30)
	read := func() []fsm.Answer {
		answers, err := l.Read(context.Background(), &fsm.Client{}, []fsm.Command{{Args: []string{"lrange", "l", "0", "-1"}}}, fsm.At{}, budget.Share())
		if err != nil {
			t.Error(err)
		}
		return answers
	}
	l.slowReads <- struct{}{} // another slow read
	got := make(chan []fsm.Answer, 1)
	go func() { got <- read() }()
	if a := l.execute("rpush", "l", "x"); a.Value.Int != size+1 {
		t.Fatalf("got %v", a.Value)
	}
	select {
	case <-got:
		t.Fatalf("a read of %d elements was answered under the lock", size)
	default:
	}
	<-l.slowReads
	if answers := <-got; len(answers) != 1 || len(answers[0].Value.Elems) < size {
		t.Fatalf("%.100v", answers)
	}
	// A read that can't be executed in time returns ErrDeferred.
	l.ReadTimeout = 10 * time.Millisecond
	l.slowReads <- struct{}{}
	if answers := read(); len(answers) != 1 || answers[0].Value.Str != fsm.ErrDeferred.Str {
		t.Fatalf("%.100v", answers)
	}
}

// TestNewCommandsAreNoReadsForOlderLeaders: while a cluster is upgraded, a new node sends commands that its leader may not know through the
// log. An older leader would close the connection of a node that sends one as a read, with all that its clients wait for.
func TestNewCommandsAreNoReadsForOlderLeaders(t *testing.T) {
	for _, s := range fsm.Table() {
		if s.Where != fsm.StateMachine || !s.Has(fsm.Read) || s.Has(fsm.Script) {
			continue
		}
		cmds := []fsm.Command{{Args: []string{s.Name}}}
		for version := byte(fsm.EntryVersionMin); version <= fsm.EntryVersion; version++ {
			if got := OnlyReads(cmds, version); got != s.KnownTo(version) {
				t.Errorf("%s with entries of version %d: %v", s.Name, version, got)
			}
		}
	}
	if OnlyReads([]fsm.Command{{Args: []string{"digest", "k"}}}, 7) {
		t.Error("DIGEST came with entries of version 8")
	}
}
