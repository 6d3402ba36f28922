package fsm

import (
	"fmt"
	"testing"
	"time"
)

// TestLeaseTTL checks that the length of a lease is that of its last renewal, for each kind of holder.
func TestLeaseTTL(t *testing.T) {
	for _, c := range []struct {
		name, acquire, change string
		want                  int64
	}{
		{"plain", "set door a px 10000", "get door", 10_000},
		{"renewed", "set door a px 10000", "pexpire door 4000", 4000},
		{"edited", "lock.acquire door a 10000", "set door a keepttl", 10_000},
		{"shared", "lock.acquire door a 10000 shared", "lock.acquire door b 90000 shared", 10_000},
		{"shared and renewed", "lock.acquire door a 10000 shared", "lock.extend door a 20000", 20_000},
		{"in a session", "lock.acquire door a 0 session %d", "get door", 30_000},
		{"without a lease", "set door a px 10000", "persist door", 0},
		{"overwritten", "set door a px 10000", "set door b px 10000", 0},
	} {
		m := newMachine(t, 3)
		session := m.do("session.open 30000").Int
		if c.name == "in a session" {
			c.acquire = fmt.Sprintf(c.acquire, session)
		}
		m.do(c.acquire)
		token := m.state.tokens
		m.pass(3 * time.Second)
		m.do(c.change)
		if got := m.state.LeaseTTL(0, "door", token); got != c.want {
			t.Errorf("%s: %d ms, want %d", c.name, got, c.want)
		}
		if got := restored(t, m.state).LeaseTTL(0, "door", token); got != 0 && got != c.want {
			t.Errorf("%s: %d ms after a restore, want %d or none", c.name, got, c.want)
		}
	}
}
