package console

import (
	"cmp"
	"context"
	"log/slog"
	"net/http"
	"strconv"
	"time"

	"github.com/redfence/redfence/fsm"
	"github.com/redfence/redfence/fsm/acl"
	"github.com/redfence/redfence/internal/origin"
	"github.com/redfence/redfence/server/internal/audit"
	"github.com/redfence/redfence/server/internal/memory"
	"github.com/redfence/redfence/server/internal/pubsub"
	"github.com/redfence/redfence/server/model"
	"github.com/redfence/redfence/server/replica"
)

// Backend is the part of a node that the console reads; see the interface of package server.
type Backend interface {
	DoSome(ctx context.Context, client fsm.Client, cmds []fsm.Command, share *memory.Share) ([]fsm.Answer, error)
	Replies() *memory.Budget
	Status() replica.Status
	Ready() error
	Loading() bool
	Survey(ctx context.Context, question string) ([]string, error)
}

// Events is the part of the node's pubsub.Broker that the console reads.
type Events interface {
	LockEvents(limit int, match func(*pubsub.LockEvent) bool) []pubsub.LockEvent
	NextLockEvent() <-chan struct{}
}

// Audit records what users of the console do, and what they were refused.
type Audit interface {
	Done(from audit.Source, event, reason, object string, db uint8)
	Refused(from audit.Source, reason acl.Reason, object string, db uint8)
}

// Config is what a Console needs of its node. All fields are required.
type Config struct {
	NodeID, Version string
	Backend         Backend
	// Identify returns who sends a request, and records a failed login.
	Identify func(*http.Request) Identity
	Events   Events
	// Clock is the clock of the events.
	Clock func() time.Duration
	// Listening is told of each open page that waits for events (1), and of its end (-1).
	Listening func(n int)
	Audit     Audit
	// Totals returns the counters that the charts are drawn of.
	Totals func() Totals
	// Disk returns the room on the disk of the node's data.
	Disk func() (free, total uint64, err error)
	// Usage returns what each user takes of the cluster.
	Usage func(context.Context) model.Usage
	// LeaseTTL returns the length of a grant's lease at its last renewal, or 0 if it is unknown.
	LeaseTTL func(db uint8, name string, token uint64) time.Duration
	// NewestMemberToken returns the highest fencing token among the current members of a hash or a sorted set.
	NewestMemberToken func(ctx context.Context, db uint8, name string) (uint64, error)
	// History and Contention return the results of LOCK.HISTORY and LOCK.CONTENTION. History must return within a few seconds, even
	// if a node is silent.
	History    func(model.Selection) model.History
	Contention func(model.Selection) []model.Contention
	// Origin returns the host and the process of a proxy's client, and Proxies those that reach the node.
	Origin  func(encoded string) origin.Origin
	Proxies func() []model.Proxy
	// ErrorText returns what a client is told of an error of the backend.
	ErrorText func(error) string
	Log       *slog.Logger
}

// Console serves the pages. It is an http.Handler.
type Console struct {
	cfg     Config
	visitor visitor
	waits   map[string]model.Contention // see withWaiters
	// nodeQueries and clusterQueries have a place for each query that may wait, streams for each page that gets updates, and requests for
	// each request.
	nodeQueries, clusterQueries, streams, requests chan struct{}
	history                                        *history
	incidents                                      *historyCache
	outcomes                                       *outcomes
}

// visitor is the person or program behind a request.
type visitor struct {
	Identity // without a User there are no restrictions
	addr     string
	proxied  bool // the request came through a reverse proxy
}

// New returns a Console.
func New(cfg Config) *Console {
	c := &Console{
		cfg: cfg, nodeQueries: make(chan struct{}, QueriesMax), clusterQueries: make(chan struct{}, QueriesMax),
		streams: make(chan struct{}, StreamsMax), requests: make(chan struct{}, RequestsMax), history: &history{},
		incidents: &historyCache{load: cfg.History, queries: map[model.Selection]*historyQuery{}},
		outcomes:  &outcomes{turn: make(chan struct{}, 1)},
	}
	c.outcomes.latest.Store(new([]formOutcome))
	return c
}

// as returns the console as a visitor sees it.
func (c *Console) as(v visitor) *Console {
	own := *c
	own.visitor = v
	return &own
}

// may reports whether the visitor may run a command.
func (c *Console) may(args ...string) bool {
	reason, _ := c.permits(args)
	return reason == acl.Permitted
}

// permits returns acl.Permitted if the visitor may run a command, else the reason and what the user has no right to.
func (c *Console) permits(args []string) (reason acl.Reason, object string) {
	if c.visitor.User == nil {
		return acl.Permitted, ""
	}
	return fsm.Find(args[0]).Permits(c.visitor.User, args)
}

// unavailable returns why the visitor can't see a part of a page that needs a permission, or "" if nothing prevents that.
func (c *Console) unavailable(permission string, permitted bool) string {
	switch {
	case !permitted:
		return "your user needs permission for " + permission
	case c.visitor.Provisional != nil:
		return "this node has no leader, or has not caught up with it"
	}
	return ""
}

// refuses reports whether the visitor may not run a command, and records that.
func (c *Console) refuses(db uint8, args ...string) bool {
	reason, object := c.permits(args)
	if reason == acl.Permitted {
		return false
	}
	c.cfg.Audit.Refused(c.source(), reason, cmp.Or(object, args[0]), db)
	return true
}

// selectCommand returns the command by which a client enters a database, or nil for the one in which it starts.
func selectCommand(db uint8) []string {
	if db == 0 {
		return nil
	}
	return []string{"select", strconv.Itoa(int(db))}
}

// maySelect reports whether the visitor may use a database.
func (c *Console) maySelect(db uint8) bool { return db == 0 || c.may(selectCommand(db)...) }

// mayWatch reports whether LOCK.WATCH would give the visitor the events of a database. It says nothing about their keys.
func (c *Console) mayWatch(db uint8) bool {
	reason, _ := c.permits([]string{"lock.watch", "*"})
	return reason != acl.DeniedCommand && c.maySelect(db)
}

// mayWatchKey reports whether the visitor may run LOCK.WATCH on one lock. It says nothing about its database.
func (c *Console) mayWatchKey(lock string) bool { return c.may("lock.watch", model.PatternOf(lock)) }

// mayReadKey reports whether the visitor's key patterns permit reading a lock.
func (c *Console) mayReadKey(lock string) bool {
	u := c.visitor.User
	return u == nil || u.PermitsKey(acl.Key{Name: lock, Access: acl.Read}, fsm.Match)
}

// client returns the client that the visitor's commands come from.
func (c *Console) client() fsm.Client {
	client := fsm.Client{Name: "console", Addr: c.visitor.addr, Node: c.cfg.NodeID}
	if u := c.visitor.User; u != nil && u.Name != acl.Default {
		client.User = u.Name
	}
	return client
}

// source returns the visitor as the audit log names clients.
func (c *Console) source() audit.Source {
	user := acl.Default
	if u := c.visitor.User; u != nil {
		user = u.Name
	}
	return audit.Source{User: user, Addr: c.visitor.addr, Client: "console"}
}
