package server

import (
	"context"
	"errors"
	"time"

	"github.com/redfence/redfence/fsm"
	"github.com/redfence/redfence/fsm/acl"
	"github.com/redfence/redfence/server/replica"
)

// These methods make a fake a single node that is always up to date, and has no disk. Tests that need more embed it.

func (f *fake) CatchUpNow(ctx context.Context) error { return f.CatchUp(ctx) }
func (f *fake) LastKnownUsers() *acl.Users           { return f.Users() }

func (*fake) CaughtUp() <-chan struct{} {
	caughtUp := make(chan struct{})
	close(caughtUp)
	return caughtUp
}

func (*fake) Verify(context.Context) (uint64, []replica.MemberHash, error) {
	return 0, nil, errors.New("this server has no replicas to compare")
}

func (*fake) IsCurrent() bool                      { return true }
func (*fake) AwaitCurrent(context.Context) error   { return nil }
func (*fake) View(look func(*fsm.State))           { look(fsm.New()) }
func (*fake) WallTime() time.Time                  { return time.Now() }
func (*fake) Position() replica.Position           { return replica.Position{} }
func (*fake) HoldsEphemeral(uint64) bool           { return true }
func (*fake) LabelKey() string                     { return "key" }
func (*fake) Init(context.Context) (bool, error)   { return false, nil }
func (*fake) IsAlone() bool                        { return true }
func (*fake) ConfirmContact(context.Context) error { return nil }
func (*fake) EventsDelivered() uint64              { return 0 }
func (*fake) EventsSkipped() uint64                { return 0 }
func (*fake) MembersSince() (uint64, bool)         { return 0, true }
func (*fake) KeptAddresses() []byte                { return nil }
func (*fake) KeepAddresses([]byte)                 {}
