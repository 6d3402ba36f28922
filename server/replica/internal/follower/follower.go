package follower

import (
	"context"
	"log/slog"
	"net"
	"sync"
	"time"

	"github.com/redfence/redfence/fsm"
	"github.com/redfence/redfence/server/internal/counters"
	"github.com/redfence/redfence/server/internal/memory"
	"github.com/redfence/redfence/server/replica/internal/events"
	"github.com/redfence/redfence/server/replica/internal/health"
	"github.com/redfence/redfence/server/replica/internal/leaseclock"
	"github.com/redfence/redfence/server/replica/internal/producer"
	"github.com/redfence/redfence/server/replica/internal/readindex"
	"github.com/redfence/redfence/server/replica/internal/statemachine"
	"github.com/redfence/redfence/server/replica/internal/wake"
	"github.com/redfence/redfence/server/replica/internal/wallclock"
	"github.com/redfence/redfence/server/replica/internal/wire"
)

const (
	// dialTimeout is how long it may take to connect.
	dialTimeout = 3 * time.Second
	// openTimeout is how long the leader may take to commit a producer id. A retry needs a new epoch, and would take as long.
	openTimeout = 6 * health.HungAfter
	// retryMin and retryMax limit the pause before the next attempt, which doubles.
	retryMin = 20 * time.Millisecond
	retryMax = 250 * time.Millisecond
)

// Config is what a Follower needs of its node.
type Config struct {
	Dial     func(ctx context.Context, node string) (net.Conn, wire.Version, error)
	Producer *producer.Producer
	Events   *events.Stream
	Clock    *leaseclock.Clock
	Counters *counters.Counters
	Log      *slog.Logger
	Context  context.Context // ends when the node begins to close

	// WallClock answers the leader's clock queries.
	WallClock *wallclock.Clock
	// Info returns what the leader should know of this node. It is called again by SendInfo.
	Info func() *wire.Info
	// IsOutOfTouch returns true if raft has long heard from no leader.
	IsOutOfTouch func() bool
	// KeyEvents returns true if this node's subscribers want KeyChanged events.
	KeyEvents func() bool
	// AnswerQuery answers a question of another node about this one, such as how many clients have subscribed to a channel.
	AnswerQuery func(question string) string
	// Serving is called when the leader begins to serve this node.
	Serving func()
	// Disconnected is called when a connection to the leader has ended or could not be made. It must return at once.
	Disconnected func(leader string)
	// Unanswered is called while a command waits and the leader has sent nothing for Patience. It must return at once.
	Unanswered func(leader string)
	Patience   func() time.Duration
}

// Follower keeps a connection to the leader, if that is another node.
type Follower struct {
	Config
	changed wake.Signal
	info    sync.Mutex // SendInfo calls don't overlap: the last message has the last state
	queries wire.Queries

	mu      sync.Mutex
	leader  string // the last one that was known, "" if this node leads
	conn    *connection
	endDial context.CancelFunc // of the last dial
}

// New returns a follower without a leader. Run must be started.
func New(c Config) *Follower { return &Follower{Config: c, changed: wake.New()} }

// Follow sets the leader, "" if this node leads. A connection to any other node is closed. While no leader is known Follow isn't called,
// so that the connection to the last one stays.
func (f *Follower) Follow(leader string) {
	f.mu.Lock()
	changed := f.leader != leader
	f.leader = leader
	if changed && f.endDial != nil {
		f.endDial() // a leader that hangs would hold it up for dialTimeout
	}
	c := f.conn
	f.mu.Unlock()
	if !changed {
		return
	}
	if c != nil && c.leader != leader {
		c.Close()
	}
	f.changed.Notify()
}

// Leader returns the leader that was set last.
func (f *Follower) Leader() string {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.leader
}

// connected returns the connection if the leader serves on it, else nil.
func (f *Follower) connected() *connection {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.conn == nil || !f.conn.serving.Load() {
		return nil
	}
	return f.conn
}

// ServedBy returns the leader if it serves this node, else "".
func (f *Follower) ServedBy() string {
	if c := f.connected(); c != nil {
		return c.leader
	}
	return ""
}

// Silence returns how long the leader has sent nothing on its connection. It is 0 without one.
func (f *Follower) Silence() time.Duration {
	if c := f.connected(); c != nil {
		return c.silence()
	}
	return 0
}

// ReadDelay returns how long reads have waited while the leader has sent nothing.
func (f *Follower) ReadDelay() time.Duration {
	if c := f.connected(); c != nil {
		return min(c.readsOpenFor(f.Clock.Elapsed()), c.silence())
	}
	return 0
}

// dial connects to a node, unless another one becomes the leader first.
func (f *Follower) dial(leader string) (net.Conn, wire.Version, error) {
	ctx, cancel := context.WithTimeout(f.Context, dialTimeout)
	defer cancel()
	f.mu.Lock()
	f.endDial = cancel
	if f.leader != leader {
		cancel()
	}
	f.mu.Unlock()
	return f.Dial(ctx, leader)
}

func (f *Follower) setConnection(c *connection) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.conn = c
}

// Run connects to the leader, again whenever the connection breaks, until the node closes.
func (f *Follower) Run() {
	wait := retryMin
	for {
		if leader := f.Leader(); leader != "" {
			connected, err := f.connect(leader)
			if err != nil {
				f.Log.Debug("connection to the leader failed", "leader", leader, "error", err)
			}
			f.Disconnected(leader)
			if connected {
				wait = retryMin
			}
		}
		var retry <-chan time.Time
		if f.Leader() != "" {
			retry = time.After(wait)
			wait = min(2*wait, retryMax)
		}
		select {
		case <-f.Context.Done():
			return
		case <-f.changed:
			wait = retryMin
		case <-retry:
		}
	}
}

// SendInfo sends the present Info to the leader.
func (f *Follower) SendInfo() {
	f.mu.Lock()
	c := f.conn
	f.mu.Unlock()
	if c == nil {
		return
	}
	f.info.Lock()
	defer f.info.Unlock()
	c.Send(f.Info())
}

// Read asks the leader for the answers to reads. The leader may return fewer answers than reads, for lack of room. The error is
// readindex.ErrNotLeader if no leader serves this node, and a *statemachine.NoRoomError if there is no room for the answers.
func (f *Follower) Read(ctx context.Context, client *fsm.Client, cmds []fsm.Command, share *memory.Share) ([]fsm.Answer, error) {
	c := f.connected()
	if c == nil {
		return nil, readindex.ErrNotLeader
	}
	id, answer := c.openRead()
	if answer == nil {
		return nil, readindex.ErrNotLeader
	}
	f.Counters.ReadsForwarded.Add(uint64(len(cmds)))
	c.Send(&wire.Read{ID: id, Client: *client, Commands: cmds})
	c.asked.Notify()
	select {
	case res := <-answer:
		if res == nil || !res.OK || len(res.Answers) == 0 || len(res.Answers) > len(cmds) {
			return nil, readindex.ErrNotLeader
		}
		defer share.Trim()
		if size := memory.OfAnswers(res.Answers); !share.Reserve(size) {
			return nil, &statemachine.NoRoomError{Size: size}
		}
		return res.Answers, nil
	case <-ctx.Done():
		c.closeRead(id)
		return nil, ctx.Err()
	case <-f.Context.Done():
		return nil, producer.ErrClosed
	}
}

// OpenProducer asks the leader for the producer id of one start of this node, under which the node numbers its batches of commands, so
// that none is executed twice. disk is the id of the data directory, and epoch the number of the start on that disk. It returns 0 if
// there was none in time.
func (f *Follower) OpenProducer(disk string, epoch uint64) uint64 {
	c := f.connected()
	if c == nil {
		return 0
	}
	c.Send(wire.OpenProducer{Disk: disk, Epoch: epoch})
	timer := time.NewTimer(openTimeout)
	defer timer.Stop()
	for {
		select {
		case opened := <-c.opened:
			if opened.Epoch == epoch {
				return opened.ID
			}
		case <-c.broken:
			return 0
		case <-timer.C:
			return 0
		}
	}
}

// Query has the leader ask all other nodes a question.
func (f *Follower) Query(ctx context.Context, question string) ([]string, error) {
	c := f.connected()
	if c == nil {
		return nil, readindex.ErrNotLeader
	}
	answers, err := f.queries.Ask(ctx, c.Writer, c.broken, question, func(q wire.Query) wire.Message { return wire.QueryAll{Query: q} })
	if err == nil && answers == nil {
		err = readindex.ErrNotLeader
	}
	return answers, err
}
