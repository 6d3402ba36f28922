package server

import (
	"cmp"
	"context"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redfence/redfence/fsm"
	"github.com/redfence/redfence/fsm/acl"
	"github.com/redfence/redfence/server/internal/incident"
	"github.com/redfence/redfence/server/internal/memory"
	"github.com/redfence/redfence/server/replica"
)

// fake is a Backend that runs a real state machine behind a mutex: one node, no raft,
// no disk. What a test changes makes it fail or wait.
type fake struct {
	mu      sync.Mutex
	state   *fsm.State
	index   uint64
	origin  uint64
	number  uint64
	start   time.Time
	server  *Server // receives the events
	batches []int   // commands of each Do

	incidents *incident.Recorder // if not nil, it receives the results of commands

	users      atomic.Pointer[acl.Users] // of state; read without mu while events are delivered
	leaderless atomic.Int64              // for how long Leader has had none, 0 for a leader
	loading    atomic.Bool
	listens    atomic.Bool // as SetListens last said
	unready    atomic.Pointer[error]
	fail       atomic.Pointer[error]
	failures   atomic.Int64          // calls of Do that failed by it
	behind     atomic.Pointer[error] // of CatchUp
	caughtUp   atomic.Int64          // how often it was called
	status     replica.Status
	stats      replica.Stats
	replies    *memory.Budget
	single     bool          // DoSome answers one command at a time, as when replies have little room
	hang       chan struct{} // if not nil, Ready waits for it
	survey     chan struct{} // if not nil, Survey waits for it
	// before, if not nil, is called before each Do, without the lock.
	before  func(cmds []fsm.Command)
	tickets uint64
	waits   map[uint64]*fakeWait
}

var _, _ Backend = (*fake)(nil), (*replica.Node)(nil)

func newFake(t testing.TB) *fake {
	t.Helper()
	f := &fake{state: fsm.New(), start: time.Now(), replies: memory.NewBudget(replica.RepliesMax)}
	f.users.Store(f.state.Users())
	f.state.SetMembership(fsm.Membership{Index: 1, Voters: []string{"n1"}})
	f.apply(t, &fsm.Entry{Kind: fsm.Bootstrap, Bootstrap: fsm.BootstrapRecord{Cluster: "c", Seats: 3}})
	f.apply(t, &fsm.Entry{Kind: fsm.TermStart})
	f.origin = f.apply(t, &fsm.Entry{Kind: fsm.OpenProducer, Open: fsm.Open{Node: "n1", Disk: "d", Epoch: 1}}).Producer
	if f.origin == 0 {
		t.Fatal("the state machine gave no origin")
	}
	return f
}

func (f *fake) CatchUp(context.Context) error {
	f.caughtUp.Add(1)
	if err := f.behind.Load(); err != nil {
		return *err
	}
	return nil
}

func (f *fake) Backup(context.Context) (string, error) { return "b", nil }

func (f *fake) BackupPart(id string) ([]byte, error) {
	if id != "b" {
		return nil, replica.ErrNoBackup
	}
	return []byte("part"), nil
}

func (f *fake) Users() *acl.Users { return f.users.Load() }

func (f *fake) StateHash() (uint64, [32]byte) {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.state.Applied(), f.state.Hash()
}

func (f *fake) LeaseTTL(db uint8, name string, token uint64) time.Duration {
	f.mu.Lock()
	defer f.mu.Unlock()
	return time.Duration(f.state.LeaseTTL(db, name, token)) * time.Millisecond
}

func (f *fake) NewestMemberToken(_ context.Context, db uint8, name string) (uint64, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	token, _ := f.state.NewestMemberToken(db, name)
	return token, nil
}

func (f *fake) apply(t testing.TB, e *fsm.Entry) fsm.Result {
	t.Helper()
	f.index++
	e.Stamp = f.stamp()
	res, err := f.state.Apply(f.index, 1, fsm.AppendEntry(nil, e))
	if err != nil {
		t.Fatal(err)
	}
	return res
}

func (f *fake) stamp() fsm.Stamp {
	return fsm.Stamp{Term: 1, Now: time.Since(f.start).Microseconds(), Wall: time.Now().UnixMicro()}
}

func (f *fake) Do(ctx context.Context, client fsm.Client, cmds []fsm.Command) ([]fsm.Answer, error) {
	if f.before != nil {
		f.before(cmds)
	}
	if err := f.fail.Load(); err != nil {
		f.failures.Add(1)
		return nil, *err
	}
	if ctx.Err() != nil {
		return nil, ctx.Err()
	}
	return f.run(client, cmds, nil)
}

// run applies commands; settled are tickets of ended waits.
func (f *fake) run(client fsm.Client, cmds []fsm.Command, settled []uint64) ([]fsm.Answer, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.index++
	f.number++
	f.batches = append(f.batches, len(cmds))
	e := fsm.Entry{Kind: fsm.Batches, Stamp: f.stamp(), Seed: f.index, Batches: []fsm.Batch{{
		Producer: f.origin, Sequence: f.number, Acked: f.number - 1, Clients: []fsm.Client{client}, Commands: cmds, AckedRequests: settled,
	}}}
	before := f.state.Users()
	res, err := f.state.Apply(f.index, 1, fsm.AppendEntry(nil, &e))
	if err != nil {
		return nil, err
	}
	f.users.Store(f.state.Users())
	if f.server != nil {
		if f.incidents != nil {
			f.incidents.Applied(&res, false)
		}
		f.server.Events(res.Events)
		if f.state.Users() != before {
			f.server.UsersChanged()
		}
	}
	for _, w := range res.Woken {
		if x := f.waits[w.RequestID]; x != nil {
			x.answer <- w.Answer
			x.wake()
		}
	}
	return res.Batches[0].Answers, nil
}

// DoSome answers all, whatever it takes.
func (f *fake) DoSome(ctx context.Context, client fsm.Client, cmds []fsm.Command, share *memory.Share) ([]fsm.Answer, error) {
	if f.single {
		cmds = cmds[:1]
	}
	answers, err := f.Do(ctx, client, cmds)
	for i := range answers {
		share.Charge(memory.OfValue(&answers[i].Value))
	}
	return answers, err
}

func (f *fake) Replies() *memory.Budget { return f.replies }

func (f *fake) setStatus(st replica.Status) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.status = st
}

func (f *fake) Status() replica.Status {
	f.mu.Lock()
	defer f.mu.Unlock()
	st := f.status
	st.Scripts, st.ScriptBytes = f.state.Scripts()
	return st
}

func (f *fake) Leader() (string, time.Duration) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if d := f.leaderless.Load(); d > 0 {
		return "", time.Duration(d)
	}
	return cmp.Or(f.status.Leader, "n1"), 0
}

func (f *fake) Ready() error {
	if f.hang != nil {
		<-f.hang
	}
	if err := f.unready.Load(); err != nil {
		return *err
	}
	return nil
}

func (f *fake) Loading() bool { return f.loading.Load() }

func (f *fake) Stats() *replica.Stats { return &f.stats }

func (f *fake) SetKeyEvents(on bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.state.KeyEvents = on
}

func (f *fake) SetListens(on bool) { f.listens.Store(on) }

// Remove has no members.
func (f *fake) Remove(context.Context, string) error { return nil }

// TransferLeadership has no other member.
func (f *fake) TransferLeadership(context.Context, string) (string, error) { return "n1", nil }

// Survey has no other node to ask.
func (f *fake) Survey(context.Context, string) ([]string, error) {
	if f.survey != nil {
		<-f.survey
	}
	return nil, nil
}

// fakeWait is a command that waits in the fake's state machine.
type fakeWait struct {
	fake   *fake
	ticket uint64
	answer chan fsm.Answer // of capacity 1
	wake   func()
	over   atomic.Bool // see Forget
}

func (f *fake) Block(ctx context.Context, client fsm.Client, cmds []fsm.Command, share *memory.Share, wake func()) ([]fsm.Answer, replica.Waiting, error) {
	last, each := len(cmds)-1, make([]func(), len(cmds))
	each[last] = wake
	answers, waiting, err := f.BlockEach(ctx, client, cmds, share, each)
	return answers, waiting[last], err
}

func (f *fake) BlockEach(ctx context.Context, client fsm.Client, cmds []fsm.Command, share *memory.Share, wake []func()) ([]fsm.Answer, []replica.AsyncWaiting, error) {
	waiting := make([]replica.AsyncWaiting, len(cmds))
	f.mu.Lock()
	if f.waits == nil {
		f.waits = map[uint64]*fakeWait{}
	}
	for i := range cmds {
		if wake[i] != nil {
			f.tickets++
			w := &fakeWait{fake: f, ticket: f.tickets, answer: make(chan fsm.Answer, 1), wake: wake[i]}
			f.waits[w.ticket], waiting[i], cmds[i].RequestID = w, w, w.ticket
		}
	}
	f.mu.Unlock()
	answers, err := f.DoSome(ctx, client, cmds, share)
	for i := range waiting {
		if i >= len(answers) || !fsm.IsWaiting(&answers[i]) {
			waiting[i] = nil
		}
	}
	return answers, waiting, err
}

func (w *fakeWait) Answer() (fsm.Answer, bool) {
	select {
	case a := <-w.answer:
		w.answer <- a
		return a, true
	default:
		return fsm.Answer{}, false
	}
}

func (w *fakeWait) End(ctx context.Context) (bool, error) {
	answers, err := w.fake.Do(ctx, fsm.Client{}, []fsm.Command{w.EndCommand()})
	return err == nil && answers[0].Value.Int == 1, err
}

func (w *fakeWait) EndCommand() fsm.Command {
	return fsm.Command{Args: []string{"_unwait", strconv.FormatUint(w.ticket, 10)}}
}

func (w *fakeWait) Forget() { w.over.Store(true) }

func (w *fakeWait) Leave() {
	if w.over.Load() {
		return
	}
	if _, err := w.fake.run(fsm.Client{}, nil, []uint64{w.ticket}); err != nil {
		panic(err)
	}
}
