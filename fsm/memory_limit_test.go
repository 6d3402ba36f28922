package fsm

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/redfence/redfence/fsm/internal/rule"
	"github.com/redfence/redfence/fsm/reply"
)

// tenants is a machine with the users a and b, which may do everything.
type tenants struct {
	*machine
	t     *testing.T
	limit uint64 // of the cluster
	space uint8
}

func newTenants(t *testing.T, version byte) *tenants {
	m := &tenants{machine: newMachineOf(t, 3, version), t: t}
	m.do("_acl setuser a on ~* &* +@all")
	m.do("_acl setuser b on ~* &* +@all")
	return m
}

// send applies a command of a user. Several commands, separated by " ;; ", are a MULTI.
func (m *tenants) send(user, line string) reply.Value {
	b := m.batch("exec")
	b.Clients[0].User = user
	cmd := &b.Commands[0]
	cmd.Space, cmd.RequestID = m.space, m.number
	if queue := strings.Split(line, " ;; "); len(queue) == 1 {
		cmd.Args = words(m.t, line)
	} else {
		cmd.Exec, cmd.RequestID = &Exec{}, 0
		for _, q := range queue {
			cmd.Exec.Commands = append(cmd.Exec.Commands, Queued{Args: words(m.t, q)})
		}
	}
	return m.apply(&Entry{Kind: Batches, MemoryMax: m.limit, Batches: []Batch{b}}).Batches[0].Answers[0].Value
}

func (m *tenants) accepts(user string, lines ...string) {
	m.t.Helper()
	for _, line := range lines {
		if v := m.send(user, line); v.IsError() || slices.ContainsFunc(v.Elems, reply.Value.IsError) {
			m.t.Errorf("%s: %.100s: %+v", user, line, v)
		}
	}
}

// refuses checks that each command gets OOM and changes nothing.
func (m *tenants) refuses(user string, lines ...string) {
	m.t.Helper()
	for _, line := range lines {
		memory, tokens := m.state.MemoryByUser(), m.state.Tokens()
		if v := m.send(user, line); !strings.HasPrefix(strings.TrimPrefix(v.Str, execAborted), "OOM ") {
			m.t.Errorf("%s: %.100s: got %+v, want OOM", user, line, v)
		} else if !slices.Equal(m.state.MemoryByUser(), memory) || m.state.Tokens() != tokens {
			m.t.Errorf("%s: %.100s was refused, but has changed the state", user, line)
		}
	}
}

func (m *tenants) memoryOf(user string) int64 {
	for _, u := range m.state.MemoryByUser() {
		if u.User == user {
			return u.Bytes
		}
	}
	return 0
}

// farAbove runs f for both kinds of limit. Its argument puts the user a far above the limit, as an operator does who sets it after a leak.
func farAbove(t *testing.T, f func(m *tenants, exceed func())) {
	for name, set := range map[string]func(*tenants){
		"cluster": func(m *tenants) { m.limit = 1024 },
		"quota":   func(m *tenants) { m.do("_acl setuser a maxmemory=1kb") },
	} {
		t.Run(name, func(t *testing.T) {
			m := newTenants(t, EntryVersion)
			f(m, func() {
				m.accepts("a", "setrange leak 100000 x")
				set(m)
			})
		})
	}
}

// Scripts in the shapes of libraries whose releases store something.
const (
	releaseWithReply = `eval "local n = redis.call('hincrby', KEYS[1], 'me', -1) if n == 0 then redis.call('del', KEYS[1]) end ` +
		`return redis.call('set', KEYS[1] .. ':reply:' .. n, n, 'px', 15000)" 1 `
	releaseWithSignal = `eval "redis.call('del', KEYS[2]) redis.call('lpush', KEYS[2], 1) redis.call('pexpire', KEYS[2], 1000) ` +
		`return redis.call('del', KEYS[1])" 2 `
)

func TestRenewalsAndReleasesPassLimits(t *testing.T) {
	long := strings.Repeat("n", 3000)
	cases := []struct {
		seats      bool
		before, do []string
	}{
		{true, []string{"set k o px 9000"}, []string{
			"set k o px 9000", "set k o xx px 9000", "psetex k 9000 o", "set k o nx px 9000", "get k ;; set k o px 9000",
			`eval "return redis.call('set', KEYS[1], 'o', 'px', 9000)" 1 k`, `eval "#!lua\nreturn redis.call('set', KEYS[1], 'o', 'px', 9000)" 1 k`,
			`eval "#!lua\nreturn redis.call('del', KEYS[1])" 1 k`,
		}},
		{true, []string{"hset h me 2", "pexpire h 9000"}, []string{"hset h me 2", releaseWithReply + "h", releaseWithReply + "h"}},
		{true, []string{"hset f me 1", "hset g me 1"}, []string{"hpexpire f 9000 fields 1 me", "hset f me 1 ;; hpexpire f 9000 fields 1 me"}},
		{true, []string{"set p o", "set " + long + " o"}, []string{releaseWithSignal + "p signal:p", releaseWithSignal + long + " signal:" + long}},
		{true, []string{"set from o", "sadd busy me"}, []string{"rename from released:from", "smove busy free me"}},
		{true, []string{"set permits 9", "set until 1800000000.5"}, []string{"incr permits", "getset until 1800000030.25"}},
		{true, []string{"zadd sem 1 me", "hset taken 1 x 2 y"}, []string{"zadd sem 2 me", "hdel taken 1 ;; lpush free 1"}},
		{false, []string{"lock.acquire n o 9000 note x", "lock.acquire s o 9000 shared hold 1", "lock.acquireall o 9000 2 x y"}, []string{
			"lock.acquire n o 9000 note x", "lock.acquire s o 9000 shared hold 1", "lock.acquireall o 9000 2 x y", "lock.extend n o 9000",
			"lock.release n o", "lock.release s o hold 1",
		}},
		{false, []string{"session.open 9000", "lock.acquire n o 0 session 1"}, []string{"session.keepalive 1", "lock.acquire n o 0 session 1", "session.close 1"}},
	}
	for _, c := range cases {
		for space := range uint8(2) {
			farAbove(t, func(m *tenants, exceed func()) {
				if c.seats {
					m.space = space
				}
				m.accepts("a", c.before...)
				exceed()
				m.accepts("a", c.do...)
			})
		}
	}
}

func TestGrowthIsRefused(t *testing.T) {
	farAbove(t, func(m *tenants, exceed func()) {
		m.accepts("a", "set k o px 9000", "set n 5", "hset h me 1", "pexpire h 9000", "hset stock x 5", "rpush log x", "sadd s x", "lock.acquire l o 9000")
		exceed()
		m.refuses("a", "set new o nx px 9000", "lock.acquire new o 9000", "lock.acquire l o 9000 hold 2", "lock.acquire l other 9000 wait 100",
			"session.open 9000", "append leak x", "hset h you 1", "copy k new", "set k "+strings.Repeat("x", ShortValueMax+1),
			"pexpire k 9000 ;; set new v px 9000", "incr n ;; set new v", "hincrby h me 1 ;; set new v", "hincrby stock x -1 ;; set new v",
			"hincrby h me -1 ;; set new v", "hincrby h me -1 ;; set new v ex 301", "hincrby h me -1 ;; rpush log x ;; pexpire log 9000",
			"rename k "+strings.Repeat("k", 2000), "smove s "+strings.Repeat("s", 2000)+" x",
			"del k ;; setrange new 2000 x", "del none ;; set new v", "set tmp v ;; del tmp ;; set new v",
			`eval "redis.call('del', 'none') redis.pcall('set', 'new', 'v') return 1" 0`, `eval "redis.call('set', 'new', 'v') error('x')" 0`)
		if m.state.Waiting() != 0 {
			m.t.Error("a command that was refused waits")
		}
		const allowed = `eval "#!lua flags=allow-oom\nreturn redis.call('set', 'new', 'v')" 0`
		if m.limit > 0 {
			m.accepts("a", allowed)
		} else {
			m.refuses("a", allowed)
		}
	})
}

func TestQuotaConcernsItsUser(t *testing.T) {
	m := newTenants(t, EntryVersion)
	m.do("_acl setuser a maxmemory=4kb")
	m.accepts("a", "lock.acquire read o1 9000 shared", "hset readers a 1", "set job queued")
	for i := 0; !m.send("a", fmt.Sprint("set leak", i, " x")).IsError(); i++ {
	}
	used := m.memoryOf("a")
	if used > 4096 || used < 3800 {
		t.Errorf("a has %d bytes", used)
	}
	wantText(t, m.send("a", "set another x"), fmt.Sprintf("OOM user 'a' would exceed its memory quota of 4kb (%d bytes in use, ", used))

	// Keys that b doesn't make larger stay charged to a, and each holder of a shared lock is charged to its own user.
	m.accepts("b", "set job done", "rename job old", "lock.acquire read o2 9000 shared")
	if a, b := m.memoryOf("a"), m.memoryOf("b"); a != used-2 || b != holderBytes+2 {
		t.Errorf("a has %d bytes after %d, b has %d", a, used, b)
	}
	m.accepts("b", "hset readers b 1", "rpush list "+strings.Repeat("x", 5000))
	if a := m.memoryOf("a"); a >= used-recordBytes {
		t.Errorf("a has %d bytes after %d, although b has taken a key over", a, used)
	}
	m.refuses("a", "rpush list x", "lpop list ;; setrange mine 2000 x")
	m.accepts("a", "hincrby readers a -1", "hdel readers a")

	m.do("_acl deluser a")
	if back := restored(t, m.state); m.memoryOf("a") == 0 || !slices.Equal(back.MemoryByUser(), m.state.MemoryByUser()) {
		t.Errorf("%v is restored as %v", m.state.MemoryByUser(), back.MemoryByUser())
	}
	m.do("flushall")
	if len(m.state.MemoryByUser()) != 0 {
		t.Errorf("without keys: %v", m.state.MemoryByUser())
	}
}

// TestOlderEntriesRefuseByName: before rule.GrowthRefused the limit refuses commands that may need memory once it is exceeded.
func TestOlderEntriesRefuseByName(t *testing.T) {
	m := newTenants(t, byte(rule.GrowthRefused)-1)
	m.limit = 1000
	m.accepts("a", "set k o", "hset h a 1", "setrange leak 5000 x")
	m.refuses("a", "set k o", "get k ;; set k o", `eval "#!lua\nreturn 1" 0`)
	m.accepts("b", `eval "redis.call('del', 'none') return redis.call('hset', 'h', 'b', 1)" 0`)
	if m.memoryOf("b") != 0 {
		t.Error("b has taken a key over, which a snapshot of this version can't store")
	}
}

// TestAccountsFollowRecords: with several users and limits the accounts stay the sums of the records, and a restored replica agrees.
func TestAccountsFollowRecords(t *testing.T) {
	rapid.Check(t, func(rt *rapid.T) {
		rng := rand.New(rand.NewPCG(rapid.Uint64().Draw(rt, "seed"), 0))
		m := newTenants(t, EntryVersion)
		m.do("_acl setuser a maxmemory=1kb")
		var follower *State
		for i := range 80 {
			if i == 40 {
				follower = restored(t, m.state)
			}
			m.pass(time.Duration(rng.IntN(10)) * time.Millisecond)
			b := m.batch("x")
			b.Clients[0].User, b.Commands[0].Args = []string{"", "a", "b"}[rng.IntN(3)], propertyCommand(m.state, rng)
			if strings.Contains(strings.Join(b.Commands[0].Args, " "), "while") {
				b.Commands[0].Args = []string{"lock.acquire", "read", fmt.Sprint(rng.IntN(4)), "30", "shared", "hold", fmt.Sprint(i)}
			}
			m.apply(&Entry{Kind: Batches, MemoryMax: 2500, Batches: []Batch{b}})
			checkAccounts(rt, m.state)
		}
		for _, l := range m.log {
			if _, err := follower.Apply(l.index, l.term, l.data); err != nil {
				rt.Fatal(err)
			}
		}
		if follower.Hash() != m.state.Hash() || !slices.Equal(follower.MemoryByUser(), m.state.MemoryByUser()) {
			rt.Fatalf("the restored replica differs: %v and %v", follower.MemoryByUser(), m.state.MemoryByUser())
		}
	})
}

// checkAccounts counts the memory of each user anew.
func checkAccounts(t *rapid.T, s *State) {
	want, got, clients := map[string]int64{}, map[string]int64{}, map[string]int{}
	for _, d := range s.databases {
		d.keys.Each(0, func(_ uint64, r *record) bool {
			want[userName(r.client.payer)] += r.bytes()
			for _, x := range lockOf(r).all() {
				want[userName(r.client.payer)] -= x.bytes()
				want[userName(x.client.payer)] += x.bytes()
			}
			return true
		})
	}
	for _, x := range s.sessions.byID.Values() {
		want[userName(x.client.payer)] += x.bytes()
	}
	for _, u := range s.MemoryByUser() {
		got[u.User] = u.Bytes
	}
	for k := range s.clients.byClient {
		clients[k.payer]++
	}
	if !maps.Equal(got, want) || !maps.EqualFunc(clients, s.clients.accounts, func(n int, a *account) bool { return n == a.clients }) {
		t.Fatalf("accounts have %v, records %v; %d accounts for the clients %v", got, want, len(s.clients.accounts), clients)
	}
}
