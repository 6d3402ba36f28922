package client_test

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/redfence/redfence/client"
)

// TestClosedSession: nothing can be done with it, and the error says so.
func TestClosedSession(t *testing.T) {
	c := connect()
	defer c.Close()
	ctx := t.Context()
	s, err := c.OpenSession(ctx)
	if err != nil || s.Close(ctx) != nil {
		t.Fatal(err)
	}
	m := c.Mutex("of-a-session", client.WithSession(s))
	for name, f := range map[string]func(context.Context) error{
		"Close":   s.Close,
		"Extend":  s.Extend,
		"TryLock": func(ctx context.Context) error { _, err := m.TryLock(ctx); return err },
		"Lock":    func(ctx context.Context) error { _, err := m.Lock(ctx); return err },
	} {
		if err := f(ctx); !errors.Is(err, client.ErrClosed) {
			t.Errorf("%s: %v", name, err)
		}
	}
}

// TestOptionsASessionCantKeep are refused before anything is sent.
func TestOptionsASessionCantKeep(t *testing.T) {
	c := connect()
	defer c.Close()
	s, err := c.OpenSession(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close(t.Context())
	for name, o := range map[string]client.Option{
		"a lease of its own":  client.WithTTL(time.Second),
		"a negative bound":    client.WithAtMost(-1),
		"a negative delay":    client.WithDelay(-1),
		"a note too long":     client.WithNote(strings.Repeat("n", client.NoteMax+1)),
		"more than its lease": client.WithAtLeast(time.Minute),
	} {
		job := c.Once("of-a-session", client.WithSession(s), o)
		ran, err := job.Do(t.Context(), func(context.Context, *client.Grant) error { return nil })
		if ran || err == nil || !strings.HasPrefix(err.Error(), "client: ") {
			t.Errorf("%s: ran=%v, %v", name, ran, err)
		}
	}
}

// TestSessionAtMost: who hangs with a lock of a session keeps it no longer than it may,
// though the session lives on.
func TestSessionAtMost(t *testing.T) {
	c := connect()
	defer c.Close()
	ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
	defer cancel()
	s, err := c.OpenSession(ctx)
	if err != nil {
		t.Fatal(err)
	}
	hung, err := c.Mutex("hung", client.WithSession(s), client.WithAtMost(100*time.Millisecond)).TryLock(ctx)
	if err != nil {
		t.Fatal(err)
	}
	next, err := c.Mutex("hung").Lock(ctx)
	if err != nil {
		t.Fatal(err)
	}
	if cause := context.Cause(hung.Context()); !errors.Is(cause, client.ErrTooLong) || s.State() != client.Safe {
		t.Errorf("the lock ended with %v, its session is %v", cause, s.State())
	}
	if err := errors.Join(next.Unlock(ctx), s.Close(ctx)); err != nil {
		t.Error(err)
	}
}
