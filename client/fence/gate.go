package fence

import (
	"context"
	"errors"
	"fmt"
	"sync"
)

// ErrOldToken is returned when a fence has already seen a higher token. The caller has
// lost the lock and must stop. Test for it with [errors.Is].
var ErrOldToken = errors.New("fence: the token is older than one that was seen before")

// ErrNoToken is returned when a token is missing or less than 1. No grant has such a token.
var ErrNoToken = errors.New("fence: there is no token")

// ErrFull is returned by [Gates.Do] for a new name when the limit of names is reached.
var ErrFull = errors.New("fence: there are too many names")

// A Gate is an in-memory fence for one resource. It forgets its token when the process
// exits, so it suits only a resource that is lost then, too.
//
// The zero value is ready to use. A Gate must not be copied after first use.
type Gate struct {
	mu      sync.Mutex
	highest int64
}

// Do raises the fence to token, calls f and returns its error. The fence stays raised
// if f fails. Do returns [ErrOldToken] or [ErrNoToken] without calling f if it rejects
// the token.
//
// Calls run one at a time, so f must not wait for the lock's holder or call a method of g.
func (g *Gate) Do(token int64, f func() error) error { return g.do(token, nil, f) }

// do is Do. It calls save, if not nil, before it accepts a new highest token.
func (g *Gate) do(token int64, save, f func() error) error {
	g.mu.Lock()
	defer g.mu.Unlock()
	switch {
	case token < 1:
		return ErrNoToken
	case token < g.highest:
		return fmt.Errorf("%w: %d after %d", ErrOldToken, token, g.highest)
	case token > g.highest && save != nil:
		if err := save(); err != nil {
			return err
		}
	}
	g.highest = token
	return f()
}

// Highest returns the highest token that g has accepted, or 0 if there is none.
func (g *Gate) Highest() int64 {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.highest
}

// Gates is a set of fences, one [Gate] for each resource name. Create it with
// [NewGates] or [NewDurableGates].
type Gates struct {
	limit int
	store Store // nil if tokens are kept in memory only

	mu    sync.Mutex
	gates map[string]*Gate
}

// NewGates returns in-memory fences for at most limit names. A name counts until
// [Gates.Forget] removes it. After a restart the fences accept old tokens again: use
// [NewDurableGates] for a resource that outlives the process.
func NewGates(limit int) *Gates { return NewDurableGates(limit, nil) }

// NewDurableGates is like [NewGates], but saves each new highest token in store before
// it accepts the token. The fences therefore reject old tokens after a restart.
//
// Only one process at a time may serve a name, because Gates serializes calls within
// its process only. Replicas that share a database use [Row] or [Table].
func NewDurableGates(limit int, store Store) *Gates {
	return &Gates{limit: limit, store: store, gates: map[string]*Gate{}}
}

// Do is like [Gate.Do] for the fence of the named resource. Without calling f, it also
// returns [ErrFull] if name would exceed the limit, and any error of the [Store].
func (g *Gates) Do(name string, token int64, f func() error) error {
	return g.do(context.Background(), name, token, f)
}

func (g *Gates) do(ctx context.Context, name string, token int64, f func() error) error {
	gate, err := g.gate(name)
	if err != nil {
		return err
	}
	if g.store == nil {
		return gate.Do(token, f)
	}
	return gate.do(token, func() error { return g.store.Raise(ctx, name, token) }, f)
}

func (g *Gates) gate(name string) (*Gate, error) {
	g.mu.Lock()
	defer g.mu.Unlock()
	gate := g.gates[name]
	if gate == nil {
		if len(g.gates) >= g.limit {
			return nil, ErrFull
		}
		gate = new(Gate)
		g.gates[name] = gate
	}
	return gate, nil
}

// Forget removes name from memory. It must not be called while the resource is in use.
// A [Store] keeps the name's token; without one, the next call accepts any token.
func (g *Gates) Forget(name string) {
	g.mu.Lock()
	defer g.mu.Unlock()
	delete(g.gates, name)
}
