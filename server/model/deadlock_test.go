package model

import (
	"strconv"
	"strings"
	"testing"
)

// testLock parses "name holders waiters [permits]". Clients are separated by commas, and each is "name/owner/session/user" or a prefix of it.
func testLock(text string) *Lock {
	client := func(text string) Client {
		f := strings.Split(text+"///", "/")
		session, _ := strconv.ParseInt(f[2], 10, 64)
		return Client{Name: f[0], Owner: f[1], Session: session, User: f[3]}
	}
	f := strings.Fields(text)
	l := &Lock{Key: f[0], Type: "lock"}
	for h := range strings.SplitSeq(f[1], ",") {
		l.Holders, l.Holding = append(l.Holders, Grant{Client: client(h)}), l.Holding+1
	}
	for w := range strings.SplitSeq(f[2], ",") {
		l.Waiters = append(l.Waiters, client(w))
	}
	if len(f) > 3 {
		l.Mode = ModePermits
		l.Permits, _ = strconv.ParseInt(f[3], 10, 64)
	}
	return l
}

func TestFindDeadlock(t *testing.T) {
	for _, c := range []struct{ name, locks, want string }{
		{"by name", "A p q; B q p", "|AB"},
		{"by owner in one process", "A p/1 p/2; B p/2 p/1", "|AB"},
		{"by session", "A /a/1 /b/2; B /c/2 /d/1", "|AB"},
		{"unnamed clients", "A /a /b; B /c /d", ""},
		{"another user", "A p q; B q p///other", ""},
		{"chain", "A p x; B q p; C r q", ""},
		{"behind a cycle", "A p x; B q p,s; C r q; D s r", "A|BCD"},
		{"unrelated cycle", "A p q; B q r; C r q", ""},
		{"threads at one lock", "A p/1 p/2", ""},
		{"threads at two locks", "A p/1/7 p/2/7; B p/3/7 p/4/7", ""},
		{"one blocked reader", "A r,p q; B q p", "|AB"},
		{"semaphore with a running holder", "A p,r q 2; B q p", ""},
		{"behind such a semaphore", "B q p; A p,r q 2", ""},
		{"semaphore whose holder will run", "A p,r q 2; B q p; C s r", ""},
		{"blocked semaphore", "A p,r q 2; B q p,r", "|AB"},
		{"exclusive wait for a semaphore", "A p,r q 3; B q p", "|AB"},
		{"dead end beside a cycle", "A p q; B x p; C q p", "|AC"},
	} {
		var locks []*Lock
		for text := range strings.SplitSeq(c.locks, ";") {
			locks = append(locks, testLock(text))
		}
		names := func(waits []Wait) (text string) {
			for _, w := range waits {
				text += w.Holds.Key
			}
			return text
		}
		got := ""
		if d := FindDeadlock(locks[0], locks); d != nil {
			got = names(d.Path) + "|" + names(d.Cycle)
		}
		if got != c.want {
			t.Errorf("%s: got %q, want %q", c.name, got, c.want)
		}
	}
}
