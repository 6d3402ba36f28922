package server

import (
	"context"
	"crypto/rand"
	"errors"
	"time"

	"github.com/redfence/redfence/fsm"
	"github.com/redfence/redfence/fsm/acl"
	"github.com/redfence/redfence/server/memory"
	"github.com/redfence/redfence/server/replica"
)

// fullBackend has all methods of *replica.Node that the front end uses. Backend is released and can't grow, so a new method goes here.
// Each group is one feature, which a Backend has if it has all methods of the group.
//
// Only a test names *replica.Node: a package that does so compiles the B-trees of fsm.State again, which takes seconds.
type fullBackend interface {
	Backend
	follower
	asyncWaiter
	observer
	verifier
	grantReader
	starter
	ephemeralHolder
	clusterMember
	memoryCounter
	addressStore
	loginStore
	positioner
	labeler
	eventSource
}

type (
	follower interface {
		CatchUpNow(ctx context.Context) error
	}
	asyncWaiter interface {
		BlockEach(context.Context, fsm.Client, []fsm.Command, *memory.Share, []func()) ([]fsm.Answer, []replica.AsyncWaiting, error)
	}
	observer interface {
		View(look func(*fsm.State))
		WallTime() time.Time
	}
	verifier interface {
		Verify(ctx context.Context) (index uint64, members []replica.MemberHash, err error)
	}
	grantReader interface {
		LeaseTTL(db uint8, name string, token uint64) time.Duration
		NewestMemberToken(ctx context.Context, db uint8, name string) (uint64, error)
	}
	starter interface {
		CaughtUp() <-chan struct{}
		IsCurrent() bool
		AwaitCurrent(ctx context.Context) error
		LastKnownUsers() *acl.Users
	}
	ephemeralHolder interface {
		HoldsEphemeral(connection uint64) bool
	}
	clusterMember interface {
		ConfirmContact(ctx context.Context) error
		IsAlone() bool
		Init(ctx context.Context) (created bool, err error)
	}
	memoryCounter interface {
		MemoryByUser() []fsm.UserMemory
	}
	addressStore interface {
		KeptAddresses() []byte
		KeepAddresses(data []byte)
	}
	loginStore interface {
		KeptLogins() []byte
		KeepLogins(data []byte)
	}
	positioner interface {
		Position() replica.Position
	}
	labeler interface {
		LabelKey() string
	}
	eventSource interface {
		EventsDelivered() uint64
		EventsSkipped() uint64
		MembersSince() (index uint64, known bool)
	}
)

// adapt returns b, with the methods of singleNode for each feature that b lacks. ASYNC has no such substitute: without hasAsync,
// BlockEach must not be called.
func adapt(b Backend) (full fullBackend, hasAsync bool) {
	if full, ok := b.(fullBackend); ok {
		return full, true
	}
	async, hasAsync := b.(asyncWaiter)
	return struct {
		Backend
		follower
		asyncWaiter
		observer
		verifier
		grantReader
		starter
		ephemeralHolder
		clusterMember
		memoryCounter
		addressStore
		loginStore
		positioner
		labeler
		eventSource
	}{
		b, feature[follower](b), async, feature[observer](b), feature[verifier](b), feature[grantReader](b), feature[starter](b),
		feature[ephemeralHolder](b), feature[clusterMember](b), feature[memoryCounter](b), feature[addressStore](b), feature[loginStore](b),
		feature[positioner](b), feature[labeler](b), feature[eventSource](b),
	}, hasAsync
}

// feature returns b if it implements the interface T, or else its singleNode.
func feature[T any](b Backend) T {
	if own, ok := b.(T); ok {
		return own
	}
	return any(singleNode{b}).(T)
}

// singleNode has the methods of a node without peers or a disk. The comment of Backend describes the result.
type singleNode struct{ b Backend }

var errNoReplicas = errors.New("this server has no replicas to compare")

func (n singleNode) CatchUpNow(ctx context.Context) error { return n.b.CatchUp(ctx) }

func (singleNode) View(look func(*fsm.State)) { look(fsm.New()) }
func (singleNode) WallTime() time.Time        { return time.Now() }

func (singleNode) Verify(context.Context) (uint64, []replica.MemberHash, error) {
	return 0, nil, errNoReplicas
}

func (singleNode) LeaseTTL(uint8, string, uint64) time.Duration                     { return 0 }
func (singleNode) NewestMemberToken(context.Context, uint8, string) (uint64, error) { return 0, nil }

func (singleNode) CaughtUp() <-chan struct{}          { return closedChannel }
func (singleNode) IsCurrent() bool                    { return true }
func (singleNode) AwaitCurrent(context.Context) error { return nil }
func (n singleNode) LastKnownUsers() *acl.Users       { return n.b.Users() }

// HoldsEphemeral returns true, so that the idle timeout spares each connection that has asked for an ephemeral lock.
func (singleNode) HoldsEphemeral(uint64) bool { return true }

func (singleNode) ConfirmContact(context.Context) error { return nil }
func (singleNode) Init(context.Context) (bool, error)   { return false, nil }
func (singleNode) IsAlone() bool                        { return true }

func (singleNode) MemoryByUser() []fsm.UserMemory { return nil }

func (singleNode) KeptAddresses() []byte { return nil }
func (singleNode) KeepAddresses([]byte)  {}

func (singleNode) KeptLogins() []byte { return nil }
func (singleNode) KeepLogins([]byte)  {}

// Position has no entry version, so that proxies are refused.
func (singleNode) Position() replica.Position { return replica.Position{} }

func (singleNode) EventsDelivered() uint64      { return 0 }
func (singleNode) EventsSkipped() uint64        { return 0 }
func (singleNode) MembersSince() (uint64, bool) { return 0, true }

func (singleNode) LabelKey() string { return processKey }

var processKey = rand.Text()

var closedChannel = func() chan struct{} {
	c := make(chan struct{})
	close(c)
	return c
}()
