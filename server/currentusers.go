package server

import (
	"context"
	"errors"
	"sync"

	"github.com/redfence/redfence/fsm"
	"github.com/redfence/redfence/fsm/acl"
	"github.com/redfence/redfence/fsm/reply"
	"github.com/redfence/redfence/server/internal/catalog"
	"github.com/redfence/redfence/server/internal/errs"
	"github.com/redfence/redfence/server/replica"
)

// The users are part of the replicated state. A node has old ones until it has caught up after its start, and after it was paused or
// out of touch with the cluster. A login by such users is provisional: it is checked again before it reaches any data.

// startingBackend is a Backend whose state is out of date when it starts.
type startingBackend interface {
	// CaughtUp returns a channel that is closed once the node has applied all that was committed before its start.
	CaughtUp() <-chan struct{}
	// IsCurrent reports whether it has caught up since its start, and since it was last paused or without a leader.
	IsCurrent() bool
	// AwaitCurrent waits for that as long as a command waits for a leader.
	AwaitCurrent(ctx context.Context) error
	// LastKnownUsers returns the users from before the start.
	LastKnownUsers() *acl.Users
}

var _ startingBackend = (*replica.Node)(nil)

// usersState says whether the users of this node are those of the cluster.
type usersState struct {
	backend  startingBackend // nil if it needs no time to catch up
	fromFile *acl.Users      // of Config.ACLFile, nil without one
	seeded   chan struct{}   // closed once SeedUsers has nothing to wait for
	endSeed  func()          // closes it
}

func (u *usersState) init(backend Backend, aclFile string) {
	u.backend, _ = backend.(startingBackend)
	u.seeded = make(chan struct{})
	u.endSeed = sync.OnceFunc(func() { close(u.seeded) })
	if aclFile == "" {
		u.endSeed()
		return
	}
	u.fromFile = usersOf([]string{acl.Default + " off"}) // if it can't be read; SeedUsers says why
	if lines, err := ReadACLFile(aclFile); err == nil {
		u.fromFile = usersOf(lines)
	}
}

func isClosed(c <-chan struct{}) bool {
	select {
	case <-c:
		return true
	default:
		return false
	}
}

// isStarting reports whether the node has not had the users of the cluster since its start.
func (s *Server) isStarting() bool {
	return !isClosed(s.users.seeded) || s.users.backend != nil && !isClosed(s.users.backend.CaughtUp())
}

// hasCurrentUsers reports whether a login by knownUsers is final. It must be asked before them.
func (s *Server) hasCurrentUsers() bool {
	return isClosed(s.users.seeded) && (s.users.backend == nil || s.users.backend.IsCurrent())
}

// knownUsers returns the newest users that this node knows. A starting node has those of its last run, or those of its ACL file.
func (s *Server) knownUsers() *acl.Users {
	if !s.isStarting() {
		return s.backend.Users()
	}
	known := s.backend.Users()
	if s.users.backend != nil {
		known = s.users.backend.LastKnownUsers()
	}
	if s.users.fromFile != nil && (known.Initial() || s.cfg.ACLReplace) {
		return s.users.fromFile
	}
	return known
}

// errUnseeded says that a new cluster has yet to get the users of its ACL file.
var errUnseeded = errors.New("the cluster has no users yet")

// awaitCurrentUsers waits until the node has the users of the cluster, as long as a command waits for a leader.
func (s *Server) awaitCurrentUsers(ctx context.Context) error {
	if s.users.backend != nil {
		if err := s.users.backend.AwaitCurrent(ctx); err != nil {
			return err
		}
	}
	ctx, cancel := context.WithTimeout(ctx, seedWaitMax)
	defer cancel()
	select {
	case <-s.users.seeded:
		return nil
	case <-ctx.Done():
		return errUnseeded
	}
}

// catchUpForLogin waits until the node has the users that the cluster had when it was called, up to twice LoginCatchUpMax. One query serves
// all who wait; who may have joined one that began before waits for the next. On a starting node a login waits as a command does.
func (s *Server) catchUpForLogin() error {
	if s.isStarting() {
		return s.awaitCurrentUsers(s.ctx)
	}
	for again := false; ; again = true {
		_, err, joined := s.catchingUp.Do("login", func() (any, error) {
			ctx, cancel := context.WithTimeout(s.ctx, LoginCatchUpMax)
			defer cancel()
			return nil, s.backend.CatchUp(ctx)
		})
		if err != nil || !joined || again {
			return err
		}
	}
}

// behindReply returns the reply to a command that was not executed because the node has not caught up. err may be nil.
func (s *Server) behindReply(err error) reply.Value {
	if errors.Is(err, replica.ErrClosed) || errors.Is(err, replica.ErrNoLeader) || errors.Is(err, context.Canceled) {
		return errs.For(err)
	}
	if leader, _ := s.backend.Leader(); leader == "" {
		return errs.NoLeader
	}
	return errs.Loading
}

// uncheckedReply returns the reply to a login that the node can neither accept nor refuse. A starting node gives the reason of /readyz:
// on a new disk it knows no user by which an operator could ask for it.
func (s *Server) uncheckedReply(err error) reply.Value {
	if why := s.ready(s.ctx); why != nil && s.isStarting() {
		return reply.Err("LOADING this node can't check the login before it has caught up: " + why.Error())
	}
	return s.behindReply(err)
}

// diagnostics are the commands that a starting node allows by its last known users: they set the connection up, or tell about the node.
var diagnostics = map[string]bool{
	"auth": true, "hello": true, "reset": true, "quit": true, "ping": true, "echo": true, "select": true, "readonly": true, "readwrite": true,
	"client|setname": true, "client|getname": true, "client|setinfo": true, "client|id": true, "client|info": true, "acl|whoami": true,
	"multi": true, "discard": true,
	"info": true, "role": true, "redfence|status": true,
}

func isDiagnostic(spec *fsm.Spec) bool {
	return diagnostics[spec.Name] || catalog.BaseName(spec) == "command" || spec.Where == fsm.Edge && (spec.Group == "cluster" || spec.Group == "sentinel")
}

// endIfRefused has the commands whose refusal ends a connection with a provisional login. After the first three, commands that are on their
// way may be allowed a moment later, and would run outside the transaction or in another database. A subscriber tries another node.
var endIfRefused = map[string]bool{
	"multi": true, "watch": true, "select": true, "subscribe": true, "psubscribe": true, "ssubscribe": true, "lock.watch": true,
}

// staysOnNode has the commands beside the diagnostics that a node which is cut off allows by its last users. None of them shows data
// or waits for a leader.
var staysOnNode = map[string]bool{"client": true, "config": true, "latency": true}

// allowsProvisionally reports whether a provisional login is enough for a command.
func (s *Server) allowsProvisionally(spec *fsm.Spec) bool {
	if isDiagnostic(spec) {
		return true
	}
	leader, _ := s.backend.Leader()
	return leader == "" && !s.isStarting() && staysOnNode[catalog.BaseName(spec)] && spec.Name != "client|tracking"
}
