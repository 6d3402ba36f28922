package transport

import (
	"errors"
	"runtime"
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"github.com/redfence/redfence/server/replica/internal/wake"
)

// Parallel leader write. Raft sends an entry only after the leader has written it to disk, so a commit takes two fsyncs in a row. Here
// the followers get the entry when the leader's write begins, as in section 10.2.1 of the Raft dissertation. When raft later asks to send
// the entry, its request gets the answer that the follower has given or will give.
//
// Raft itself is unchanged. It counts the leader's copy once that is on disk, and a follower's copy only after its own request. Reporting
// the leader's write as done early would be unsafe, because raft would count a copy that a crash can lose. Sending early is safe (promise
// 4):
//
//   - A follower may have an entry that its leader lost in a crash. No client has a reply for that entry, and the next leader keeps or
//     replaces it like any other uncommitted entry.
//   - No second entry can take the same index in the same term, because a leader exits if its write fails.
//   - Membership changes are not sent early, because a member obeys them as soon as it has them.
//   - The commit index in a message refers to the sender's own entries, never to those that a newer leader committed in their place.
//
// Entries in flight. The leader may have many uncommitted entries (package batching), and an unanswered message to each
// follower for each of them. No promise depends on their number:
//
//   - The messages to a follower share one connection, and the follower answers them in order (serve.go). So an answer belongs to
//     the oldest open message, and the leader counts a follower's copy only by the answer to the message that carried it.
//   - Each message names the entry before its own, and a follower that lacks that entry refuses it. After the first refusal or error,
//     raft gets no success from that connection. It opens another one, and continues after the last acknowledged entry.
//   - Messages from a closed connection may still arrive after newer ones. In the same term they only repeat entries, which the follower
//     skips. In a later term it refuses them. Their commit index is limited to their own last entry.
//   - A message confirms a read only if it was sent after the read arrived. Answers to messages that were already in flight don't count.
//   - Entries are stamped in the order of the log, and a reply follows the commit. A failover may drop any number of uncommitted entries.
//     Their batches are sent again, and run once and in order. A node has at most 48 batches in flight by default, and the state machine
//     caches the replies of 64, up to 16 MiB.

// errBehind ends a pipeline to a member that lacks more than a message carries.
var errBehind = errors.New("the member is behind: pipelining is off until it has caught up")

// pipeline is raft's pipeline to one member.
type pipeline struct {
	raft.AppendPipeline
	t       *Transport
	id      string
	early   chan []*raft.Log // entries that the leader begins to write
	answers chan raft.AppendFuture
	changed wake.Signal // a request may have its answer
	closed  chan struct{}
	once    sync.Once

	// sending has one element while a message is sent, which may take long. The goroutine that has put it there may use the next
	// five fields. A Mutex would stop the time in a bubble of testing/synctest.
	sending  chan struct{}
	last     uint64                    // last index of the log at raft's last request
	header   raft.AppendEntriesRequest // of the last message that raft asked for
	sent     uint64                    // index of the last entry that the member was sent or has
	sentTerm uint64                    // its term
	broken   error

	mu       sync.Mutex // it isn't held while a message is sent
	messages []message  // without an answer, the oldest first
	count    uint64     // of all messages
	answered uint64     // number of the last message with an answer
	answer   raft.AppendEntriesResponse
	requests []*request // without an answer, the oldest first
}

// message is a message that was sent and has no answer yet.
type message struct {
	number uint64 // in this pipeline
	read   uint64 // in the sequence of the read barrier
	last   uint64 // index of its last entry, 0 without one
}

// request is a message that raft asked to send. It has its answer once message number needs has one.
type request struct {
	needs uint64
	start time.Time
	args  *raft.AppendEntriesRequest
	resp  *raft.AppendEntriesResponse
}

var _ raft.AppendFuture = (*request)(nil)

func (r *request) Error() error                          { return nil } // raft looks at the response
func (r *request) Start() time.Time                      { return r.start }
func (r *request) Request() *raft.AppendEntriesRequest   { return r.args }
func (r *request) Response() *raft.AppendEntriesResponse { return r.resp }

func newPipeline(t *Transport, id string, inner raft.AppendPipeline) *pipeline {
	p := &pipeline{
		AppendPipeline: inner, t: t, id: id, early: make(chan []*raft.Log, 1), answers: make(chan raft.AppendFuture),
		changed: wake.New(), closed: make(chan struct{}), sending: make(chan struct{}, 1),
	}
	go p.sendEarly()
	go p.receive()
	return p
}

// AppendEntries sends a message, without the entries that the member was sent before.
//
// With a pipeline raft sends one message when the log grows and one after each commit timeout. While nothing is written, a member
// that lacks more than one message carries would never get it. So the pipeline ends with errBehind, and raft sends message after
// message until the member has everything.
func (p *pipeline) AppendEntries(args *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse) (raft.AppendFuture, error) {
	if err := p.t.prepare(args); err != nil {
		return nil, err
	}
	p.sending <- struct{}{}
	defer func() { <-p.sending }()
	if p.broken != nil {
		return nil, p.broken
	}
	last := p.t.Raft.LastIndex()
	n := len(args.Entries)
	if n > 0 && args.Entries[n-1].Index < last && last == p.last {
		return nil, errBehind
	}
	commits := p.t.commitEarly(p.id, args)
	p.last, p.header = last, *args
	p.header.Entries = nil
	r := &request{start: time.Now(), args: args, resp: resp}
	if n > 0 && args.Entries[n-1].Index <= p.sent {
		r.needs = p.messageWith(args.Entries[n-1].Index)
		if commits {
			p.send(without(args, args.Entries[n-1].Index))
		}
	} else {
		r.needs = p.send(without(args, p.sent))
	}
	if p.broken != nil {
		return nil, p.broken
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.requests = append(p.requests, r)
	if r.needs <= p.answered {
		p.changed.Notify()
	}
	return r, nil
}

// without returns args without the entries up to sent.
func without(args *raft.AppendEntriesRequest, sent uint64) *raft.AppendEntriesRequest {
	if len(args.Entries) == 0 || args.Entries[0].Index > sent {
		return args
	}
	rest := *args
	done := sent - args.Entries[0].Index + 1
	before := args.Entries[done-1]
	rest.PrevLogEntry, rest.PrevLogTerm, rest.Entries = before.Index, before.Term, args.Entries[done:]
	return &rest
}

// messageWith returns the number of the message that carried an entry, 0 if it has its answer.
func (p *pipeline) messageWith(index uint64) uint64 {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, m := range p.messages {
		if m.last >= index {
			return m.number
		}
	}
	return 0
}

// send sends a message and returns its number. The caller has put an element into p.sending.
func (p *pipeline) send(args *raft.AppendEntriesRequest) uint64 {
	m := message{read: p.t.Reads.Next()}
	if args.PrevLogEntry > p.sent {
		p.sent, p.sentTerm = args.PrevLogEntry, args.PrevLogTerm
	}
	if n := len(args.Entries); n > 0 {
		m.last = args.Entries[n-1].Index
		p.sent, p.sentTerm = m.last, args.Entries[n-1].Term
	}
	p.mu.Lock()
	p.count++
	m.number = p.count
	p.messages = append(p.messages, m)
	p.mu.Unlock()
	_, p.broken = p.AppendPipeline.AppendEntries(args, new(raft.AppendEntriesResponse))
	return m.number
}

// sendEarly sends the entries that the leader begins to write, if the member has all before them.
func (p *pipeline) sendEarly() {
	for {
		select {
		case logs := <-p.early:
			p.sending <- struct{}{}
			if p.broken == nil && p.header.Term == logs[0].Term && p.sent+1 == logs[0].Index {
				args := p.header
				args.PrevLogEntry, args.PrevLogTerm, args.Entries = p.sent, p.sentTerm, logs
				args.LeaderCommitIndex = p.t.Raft.CommitIndex()
				// If a newer leader has committed other entries at these indexes, this node knew the newer term before that commit.
				// So the term is compared after the commit index was read.
				if p.t.Raft.Term() == args.Term {
					p.send(&args)
				}
			}
			<-p.sending
		case <-p.closed:
			return
		}
	}
}

// receive takes the answers, which come in the order of the messages, and passes them to raft's requests. It also goes on while raft
// takes none: after a refusal raft reads no more answers but may still send, and that would block if the answers were not taken.
func (p *pipeline) receive() {
	for {
		var answers chan raft.AppendFuture
		r := p.firstAnswered()
		if r != nil {
			answers = p.answers
		}
		select {
		case f := <-p.AppendPipeline.Consumer():
			p.take(f)
		case answers <- r:
			p.dropFirst()
		case <-p.changed:
		case <-p.closed:
			return
		}
	}
}

// take records an answer. After a refusal every open request gets it, too: raft ends the pipeline then.
func (p *pipeline) take(f raft.AppendFuture) {
	p.mu.Lock()
	m := p.messages[0]
	p.messages = p.messages[1:]
	if p.answered == 0 || p.answer.Success {
		p.answer = *f.Response()
	}
	p.answered = m.number
	p.mu.Unlock()
	if f.Error() == nil {
		p.t.acknowledge(p.id, m.read, f.Request(), f.Response())
	}
}

// firstAnswered returns the oldest request if it has its answer, else nil.
func (p *pipeline) firstAnswered() *request {
	p.mu.Lock()
	defer p.mu.Unlock()
	if len(p.requests) == 0 || p.requests[0].needs > p.answered {
		return nil
	}
	r := p.requests[0]
	*r.resp = p.answer
	return r
}

func (p *pipeline) dropFirst() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.requests = p.requests[1:]
}

// Consumer returns the channel of the requests that have their answers.
func (p *pipeline) Consumer() <-chan raft.AppendFuture { return p.answers }

// Close ends the pipeline. Its open requests get no answer.
func (p *pipeline) Close() error {
	p.once.Do(func() { close(p.closed) })
	p.t.pipelines.remove(p)
	defer p.t.OnPipelineEnd()
	return p.AppendPipeline.Close()
}

// pipelines are the open pipelines of a node.
type pipelines struct {
	mu   sync.Mutex
	open map[*pipeline]struct{}
}

func (ps *pipelines) add(p *pipeline) {
	ps.mu.Lock()
	defer ps.mu.Unlock()
	if ps.open == nil {
		ps.open = map[*pipeline]struct{}{}
	}
	ps.open[p] = struct{}{}
}

func (ps *pipelines) remove(p *pipeline) {
	ps.mu.Lock()
	defer ps.mu.Unlock()
	delete(ps.open, p)
}

// sendEarly passes entries to the pipelines without waiting. It returns true if one has taken them.
func (ps *pipelines) sendEarly(logs []*raft.Log) (taken bool) {
	ps.mu.Lock()
	defer ps.mu.Unlock()
	for p := range ps.open {
		select {
		case p.early <- logs:
			taken = true
		default: // it is still sending
		}
	}
	return taken
}

// BeforeAppend sends entries to the members that this node, if it leads, is about to write to its disk. Changes of the
// membership are not sent early: they count for a member as soon as it has them. The log calls it.
func (t *Transport) BeforeAppend(logs []*raft.Log) {
	notCommand := func(l *raft.Log) bool { return l.Type != raft.LogCommand }
	if !t.Raft.IsLeader() || slices.ContainsFunc(logs, notCommand) {
		return
	}
	if t.pipelines.sendEarly(logs) {
		// The senders are next on this processor, which the write is about to block. They would wait until the runtime notices that
		// and wakes another thread. Raft's main loop can't send by itself: it must never wait for a member.
		runtime.Gosched()
	}
}
