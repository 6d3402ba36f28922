package transport

import (
	"errors"
	"runtime"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"

	"github.com/redfence/redfence/server/replica/internal/readindex"
	"github.com/redfence/redfence/tests/bubble"
)

// member is the other end of a pipeline. Like raft's own pipeline it takes a message only while there is room for the answer.
type member struct {
	accepts bool
	got     []raft.AppendEntriesRequest
	answers chan raft.AppendFuture
}

func (m *member) AppendEntries(args *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse) (raft.AppendFuture, error) {
	m.got = append(m.got, *args)
	resp.Term, resp.Success = args.Term, m.accepts
	f := &request{args: args, resp: resp}
	m.answers <- f
	return f, nil
}

func (m *member) Consumer() <-chan raft.AppendFuture { return m.answers }
func (m *member) Close() error                       { return nil }

// fakeRaft is the raft of a leader in term 1 whose log ends with entry 9.
type fakeRaft struct {
	Raft
	term, committed atomic.Uint64
}

func (r *fakeRaft) LastIndex() uint64   { return 9 }
func (r *fakeRaft) IsLeader() bool      { return true }
func (r *fakeRaft) Term() uint64        { return r.term.Load() }
func (r *fakeRaft) CommitIndex() uint64 { return r.committed.Load() }

// pipelineTo returns a pipeline to m of a leader that has committed 9 entries.
func pipelineTo(m *member) (p *pipeline, r *fakeRaft) {
	r = new(fakeRaft)
	r.term.Store(1)
	r.committed.Store(9)
	m.answers = make(chan raft.AppendFuture)
	t := newTransport(Config{Reads: readindex.New(nil, 50*time.Millisecond), Progress: NewProgress(), Raft: r, OnPipelineEnd: func() {}})
	return newPipeline(t, "n2", m), r
}

// sendEmpty sends the message that raft sends without new entries.
func sendEmpty(t *testing.T, p *pipeline, committed uint64) {
	t.Helper()
	args := &raft.AppendEntriesRequest{Term: 1, PrevLogEntry: 9, PrevLogTerm: 1, LeaderCommitIndex: committed}
	if _, err := p.AppendEntries(args, new(raft.AppendEntriesResponse)); err != nil {
		t.Fatal(err)
	}
}

// TestRefusalDoesNotBlockThePipeline checks that raft can send messages after a refusal, though it reads no more answers.
func TestRefusalDoesNotBlockThePipeline(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		p, _ := pipelineTo(&member{})
		defer p.Close()
		sendEmpty(t, p, 9)
		if f := <-p.Consumer(); f.Response().Success {
			t.Fatal("a refusal became a success")
		}
		for range 5 {
			sendEmpty(t, p, 9)
		}
	})
}

// TestEarlyEntriesEndWithTheTerm checks that no entries are sent early once a newer term has begun. This node may have the
// commit index of the newer leader, which has committed other entries in their place (promise 4).
func TestEarlyEntriesEndWithTheTerm(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		m := &member{accepts: true}
		p, r := pipelineTo(m)
		defer p.Close()
		sendEmpty(t, p, 9)
		<-p.Consumer()
		p.early <- []*raft.Log{{Index: 10, Term: 1}}
		synctest.Wait()
		if len(m.got) != 2 || m.got[1].LeaderCommitIndex != 9 {
			t.Fatalf("sent %+v, want entry 10 early with commit index 9", m.got)
		}
		r.term.Store(2)
		r.committed.Store(12)
		p.early <- []*raft.Log{{Index: 11, Term: 1}}
		synctest.Wait()
		if len(m.got) != 2 {
			t.Fatalf("sent %+v after a newer term began", m.got[2:])
		}
	})
}

// TestCommitIndexIsLimited checks that the commit index of a message is not above its last entry. A member applies all of its
// entries up to that index.
func TestCommitIndexIsLimited(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		m := &member{accepts: true}
		p, _ := pipelineTo(m)
		defer p.Close()
		sendEmpty(t, p, 12)
		if got := m.got[0].LeaderCommitIndex; got != 9 {
			t.Fatalf("a message up to entry 9 has the commit index %d", got)
		}
		trans, peer := connectPeer(t, raft.NewInmemStore())
		if err := send(trans, &raft.AppendEntriesRequest{Term: 1, PrevLogEntry: 9, LeaderCommitIndex: 12}); err != nil {
			t.Fatal(err)
		}
		if got := (<-peer.calls).(*raft.AppendEntriesRequest).LeaderCommitIndex; got != 9 {
			t.Fatalf("without a pipeline, it has the commit index %d", got)
		}
	})
}

// TestFormerLeaderSendsNoNewerEntries checks that a former leader doesn't send an entry of its own with an entry behind it
// that the newer leader has written since. A member that took both would never get the entries between them (promise 1).
func TestFormerLeaderSendsNoNewerEntries(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		m := &member{accepts: true}
		p, r := pipelineTo(m)
		defer p.Close()
		r.term.Store(2)
		args := &raft.AppendEntriesRequest{Term: 1, PrevLogEntry: 9, PrevLogTerm: 1, Entries: []*raft.Log{{Index: 10, Term: 1}, {Index: 11, Term: 2}}}
		if _, err := p.AppendEntries(args, new(raft.AppendEntriesResponse)); !errors.Is(err, errOldTerm) || len(m.got) > 0 {
			t.Fatalf("sent %+v, %v", m.got, err)
		}
		trans, peer := connectPeer(t, raft.NewInmemStore())
		trans.Raft = r
		if err := send(trans, args); !errors.Is(err, errOldTerm) || len(peer.calls) > 0 {
			t.Fatalf("without a pipeline: sent %d messages, %v", len(peer.calls), err)
		}
	})
}

// TestEntriesLeaveBeforeTheWrite checks that a leader with one processor sends an entry before its write blocks that processor. The
// scheduler sometimes chooses another order.
func TestEntriesLeaveBeforeTheWrite(t *testing.T) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1))
	bubble.Test(t, func(t *testing.T) {
		p, _ := pipelineTo(&member{accepts: true})
		defer p.Close()
		p.t.pipelines.add(p)
		sendEmpty(t, p, 9)
		const entries = 100
		inTime := 0
		for i := range uint64(entries) {
			synctest.Wait()
			p.t.BeforeAppend([]*raft.Log{{Index: 10 + i, Term: 1}})
			p.mu.Lock()
			if p.count == 2+i {
				inTime++
			}
			p.mu.Unlock()
		}
		synctest.Wait()
		if inTime < entries*3/4 {
			t.Errorf("%d of %d entries were sent before the write", inTime, entries)
		}
	})
}

// distantMember is the other end of a pipeline whose answers a test gives later.
type distantMember struct {
	open    []*request
	answers chan raft.AppendFuture
}

func (m *distantMember) AppendEntries(args *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse) (raft.AppendFuture, error) {
	m.open = append(m.open, &request{args: args, resp: resp})
	return nil, nil
}

func (m *distantMember) Consumer() <-chan raft.AppendFuture { return m.answers }
func (m *distantMember) Close() error                       { return nil }

// TestManyMessagesInFlight checks that raft counts an entry only after the answer to the message that carried it, and none after a
// refusal (promise 4).
func TestManyMessagesInFlight(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		const messages, accepted = 64, 40
		r, m := new(fakeRaft), &distantMember{answers: make(chan raft.AppendFuture)}
		r.term.Store(1)
		p := newPipeline(newTransport(Config{Reads: readindex.New(nil, time.Second), Progress: NewProgress(), Raft: r, OnPipelineEnd: func() {}}), "n2", m)
		defer func() { _ = p.Close() }()
		for i := range uint64(messages) {
			logs := []*raft.Log{{Index: 10 + i, Term: 1}}
			if i%2 == 1 {
				p.early <- logs
				synctest.Wait()
			}
			args := &raft.AppendEntriesRequest{Term: 1, PrevLogEntry: 9 + i, PrevLogTerm: 1, Entries: logs}
			if _, err := p.AppendEntries(args, new(raft.AppendEntriesResponse)); err != nil {
				t.Fatal(err)
			}
		}
		if len(m.open) != messages {
			t.Fatalf("%d entries took %d messages", messages, len(m.open))
		}
		for i, sent := range m.open {
			synctest.Wait()
			select {
			case f := <-p.Consumer():
				t.Fatalf("entry %d has an answer before its message has one", lastOf(f.Request()))
			default:
			}
			sent.resp.Term, sent.resp.Success = 1, i != accepted
			m.answers <- sent
			if f := <-p.Consumer(); lastOf(f.Request()) != lastOf(sent.args) || f.Response().Success != (i < accepted) {
				t.Fatalf("answer %d: entry %d, success %v", i, lastOf(f.Request()), f.Response().Success)
			}
		}
	})
}
