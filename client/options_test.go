package client

import (
	"strings"
	"testing"
	"time"

	"github.com/redfence/redfence/tests/bubble"
)

func TestErrorsNameTheOption(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		cl := newCluster(t, "a").client("a")
		defer cl.Close()
		errOf := func(_ any, err error) error { return err }
		mutex := func(o ...Option) error { return errOf(cl.Mutex("x", o...).TryLock(t.Context())) }
		multi := func(o Option) error { return errOf(cl.MultiLock([]string{"x"}, o).TryLock(t.Context())) }
		once := func(o ...Option) error { return errOf(cl.Once("x", o...).Do(t.Context(), nil)) }
		session := WithSession(new(Session))
		for _, c := range []struct {
			err  error
			want string
		}{
			{mutex(WithTTL(time.Millisecond)), "WithTTL: a lease of 1ms is shorter"},
			{mutex(WithTTL(time.Second + 1)), "WithTTL: 1.000000001s is not a whole number"},
			{mutex(WithMargin(-1)), "WithMargin: -1ns is negative"},
			{mutex(WithMargin(time.Hour)), "WithMargin: 1h0m0s is more than half"},
			{mutex(WithDelay(-1)), "WithDelay: -1ns is negative"},
			{mutex(WithNote(strings.Repeat("n", NoteMax+1))), "WithNote: a note of"},
			{mutex(session, WithTTL(time.Second)), "WithTTL can't be combined with WithSession"},
			{mutex(session, WithMargin(1)), "WithMargin can't be combined with WithSession"},
			{mutex(session, WithoutRenewal()), "WithoutRenewal can't be combined with WithSession"},
			{once(session, WithAtLeast(1)), "WithAtLeast can't be combined with WithSession"},
			{once(WithAtLeast(-1)), "WithAtLeast: -1ns is negative"},
			{once(WithAtLeast(time.Hour + 1)), "WithAtLeast: 1h0m0.000000001s is not a whole number"},
			{once(WithAtLeast(1), WithOwner("o")), "WithOwner can't be combined with WithAtLeast"},
			{multi(session), "WithSession can't be used with a MultiLock"},
			{multi(WithDelay(1)), "WithDelay can't be used with a MultiLock"},
			{multi(WithNote("n")), "WithNote can't be used with a MultiLock"},
			{errOf(cl.Barrier("x", 2, WithOwner("o")).Enter(t.Context())), "WithOwner can't be used with a Barrier"},
			{errOf(cl.OpenSession(t.Context(), WithAtMost(-1))), "WithAtMost: -1ns is negative"},
			{errOf(Open(Options{})), "Options.Addresses: no address"},
			{errOf(Open(Options{Addresses: []string{"6379"}})), "Options.Addresses: "},
		} {
			if c.err == nil || !strings.HasPrefix(c.err.Error(), "client: "+c.want) {
				t.Errorf("got %v, want %q", c.err, c.want)
			}
		}
	})
}
