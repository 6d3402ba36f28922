package fsm

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/redfence/redfence/fsm/acl"
	"github.com/redfence/redfence/fsm/internal/command"
	"github.com/redfence/redfence/fsm/internal/rule"
	"github.com/redfence/redfence/fsm/reply"
)

// as applies commands of a user, each in a batch of its own, and returns the last reply. An error reply fails the test.
func (m *machine) as(user string, commands ...string) (v reply.Value) {
	m.tb.Helper()
	for _, command := range commands {
		b := m.batch(command)
		b.Clients[0].User = user
		v = m.setUp(&Entry{Kind: Batches, Batches: []Batch{b}}).Batches[0].Answers[0].Value
	}
	return v
}

func wantText(t *testing.T, v reply.Value, begins string) {
	t.Helper()
	if !strings.HasPrefix(v.Str, begins) {
		t.Errorf("got %+v, want %q", v, begins)
	}
}

// TestRightsEndWithTheirEntry: a command that was checked by a node before a right was taken away is refused if it is applied after it, on
// its own, in a MULTI, in a script, and as a read.
func TestRightsEndWithTheirEntry(t *testing.T) {
	m := newMachine(t, 0)
	m.do("_acl setuser team on ~team:* +set +get +eval")
	wantText(t, m.as("team", "set team:a 1"), "OK")
	wantText(t, m.tryAs("team", "set other 1"), "NOPERM this user has no permissions to access one of the keys")
	wantText(t, m.tryAs("team", "del team:a"), "NOPERM this user has no permissions to run the 'del' command")
	m.do("_acl setuser team -set")
	wantText(t, m.tryAs("team", "set team:a 2"), "NOPERM")
	tx := m.batch("exec")
	tx.Clients[0].User, tx.Commands[0].Exec = "team", &Exec{Commands: []Queued{{Args: []string{"set", "team:a", "2"}}, {Args: []string{"get", "team:a"}}}}
	got := m.apply(&Entry{Kind: Batches, Batches: []Batch{tx}}).Batches[0].Answers[0].Value
	if len(got.Elems) != 2 || !strings.HasPrefix(got.Elems[0].Str, "NOPERM") || got.Elems[1].Str != "1" {
		t.Errorf("the MULTI gave %+v", got)
	}
	read := func(user string) reply.Value {
		return m.state.Read(&Command{Args: []string{"get", "team:a"}}, &Client{User: user}, At{}).Value
	}
	if v := read("team"); v.Str != "1" {
		t.Errorf("read %+v", v)
	}
	m.do("_acl deluser team")
	wantText(t, read("team"), "NOPERM")
	wantText(t, m.tryAs("team", "get team:a"), "NOPERM")
	if v := read(System); v.Str != "1" {
		t.Errorf("the node itself is refused: %+v", v)
	}
}

// TestOlderEntriesHaveNoUsers: while nodes of an older release are members, all replicas must do the same.
func TestOlderEntriesHaveNoUsers(t *testing.T) {
	m := newMachineOf(t, 0, byte(rule.UsersDefined)-1)
	wantText(t, m.try("_acl setuser team on"), "ERR unknown command '_acl', with args beginning with: 'setuser'")
	wantText(t, m.as("team", "set a 1"), "OK")
	info := m.do("lock.info a")
	for _, e := range info.Elems {
		if e.Str == "user" {
			t.Error("LOCK.INFO has a field that older nodes don't know, so scripts would differ")
		}
	}
}

// TestSessionsBelongToUsers: a session's number is easy to guess, so only its user may use it.
func TestSessionsBelongToUsers(t *testing.T) {
	m := newMachine(t, 0)
	m.do("_acl setuser a on ~* +@lock")
	m.do("_acl setuser b on ~* +@lock")
	m.do("_acl setuser ops on ~* +@lock +@lockadmin")
	id := m.as("a", "session.open 5000").Int
	for _, command := range []string{"session.keepalive %d", "session.keepalive %d tokens", "session.close %d", "lock.acquire door o 0 session %d"} {
		wantText(t, m.tryAs("b", fmt.Sprintf(command, id)), "NOPERM this session was opened by another user")
	}
	if v := m.as("a", fmt.Sprintf("session.keepalive %d", id)); v.Int != 1 {
		t.Errorf("its own user: %+v", v)
	}
	if v := m.as("ops", fmt.Sprintf("session.close %d", id)); v.Int != 1 {
		t.Errorf("an operator: %+v", v)
	}
}

// TestLockListShowsReadableLocks: the owner of a lock is its value, with which others could release it.
func TestLockListShowsReadableLocks(t *testing.T) {
	m := newMachine(t, 0)
	m.do("_acl setuser team on ~team:* +@lock")
	m.do("set team:a x")
	m.do("set other x")
	if got := m.as("team", "lock.list").Elems[1].Elems; len(got) != 1 || got[0].Elems[1].Str != "team:a" {
		t.Errorf("got %+v", got)
	}
	if got := m.do("lock.list").Elems[1].Elems; len(got) != 2 {
		t.Errorf("the default user sees %d locks, want 2", len(got))
	}
}

// TestUsersSurvive: a snapshot and a replay of the log give the same users, with the holders of locks.
func TestUsersSurvive(t *testing.T) {
	m := newMachine(t, 0)
	for _, rules := range []string{
		"team on #" + acl.HashPassword("x") + " ~team:* %R~all:* &team:* +@lock -eval +config|get +select|0 (%W~z* +set &*)",
		"off nopass allkeys +@all -@dangerous", "default -@all +ping", "fresh on", "default #" + acl.HashPassword("y"),
	} {
		wantText(t, m.do("_acl setuser "+rules), "OK")
	}
	m.as("team", "set team:a 1")
	back := restored(t, m.state)
	if back.Hash() != m.state.Hash() || m.replay().Hash() != m.state.Hash() {
		t.Error("the copies differ")
	}
	if !back.Users().Find(acl.Default).NodePassword {
		t.Error("a node's own password no longer counts")
	}
	for _, u := range m.state.Users().All() {
		if got := back.Users().Find(u.Name); got == nil || got.String() != u.String() {
			t.Errorf("%s: %v, want %v", u.Name, got, u)
		}
	}
	b := Command{Args: []string{"lock.info", "team:a"}}
	if v := back.Read(&b, &Client{User: System}, At{}).Value; !strings.Contains(fmt.Sprint(v), "team") {
		t.Errorf("the lock lost its user: %+v", v)
	}
}

// TestUsersAreBounded: what users and rules take is refused at a limit, and nothing changes then.
func TestUsersAreBounded(t *testing.T) {
	m := newMachine(t, 0)
	long := strings.Repeat("x", 1000)
	rules := "u on"
	for i := range UserRulesMax/1000 + 1 {
		rules += fmt.Sprintf(" ~%d%s", i, long)
	}
	wantText(t, m.try("_acl setuser "+rules), "ERR the rules of a user exceed the limit")
	if m.state.Users().Find("u") != nil {
		t.Error("the user exists")
	}
	var lines []string
	for i := range UsersMax { // and the default one
		lines = append(lines, fmt.Sprintf("u%d on", i))
	}
	load := m.batch("_acl load")
	load.Commands[0].Args = append(load.Commands[0].Args, lines...)
	wantText(t, m.apply(&Entry{Kind: Batches, Batches: []Batch{load}}).Batches[0].Answers[0].Value, "ERR the cluster has the limit of")
	if !m.state.Users().Initial() {
		t.Error("the users have changed")
	}
}

// TestSeedOnlyOnce: a node that starts with an ACL file gives users to a cluster that has none, and changes none.
func TestSeedOnlyOnce(t *testing.T) {
	m := newMachine(t, 0)
	seed := func(lines ...string) int64 {
		b := m.batch("_acl seed")
		b.Commands[0].Args = append(b.Commands[0].Args, lines...)
		return m.apply(&Entry{Kind: Batches, Batches: []Batch{b}}).Batches[0].Answers[0].Value.Int
	}
	if seed("a on nopass", "default off") != 1 || seed("b on nopass") != 0 {
		t.Error("the second file counted, or the first didn't")
	}
	if all := m.state.Users(); all.Find("a") == nil || all.Find("b") != nil || all.Find(acl.Default).Enabled {
		t.Errorf("the users are %v", all.All())
	}
}

// TestCategories: scripts are checked by the categories and by the access to keys when an entry is applied, so both belong to the format. A
// change needs a rule (package rule); a new command only needs a new line.
func TestCategories(t *testing.T) {
	var b strings.Builder
	for _, s := range Table() {
		if s.Where == Absent || strings.HasPrefix(s.Name, "_") {
			continue
		}
		first, others := command.KeyAccess(s)
		fmt.Fprintf(&b, "%s: %s; keys %d %d\n", s.Name, strings.Join(s.Categories(), " "), first, others)
	}
	path := filepath.Join("testdata", "categories.txt")
	if os.Getenv("REWRITE") != "" {
		if err := os.WriteFile(path, []byte(b.String()), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	want, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	if b.String() != string(want) {
		t.Errorf("categories or accesses differ from %s", path)
	}
}

// TestCategoryReadHasNoSessions: a team with the documented rights may not end the sessions of others.
func TestCategoryReadHasNoSessions(t *testing.T) {
	m := newMachine(t, 0)
	m.do("_acl setuser team on ~team:* +@lock +@read")
	id := m.do("session.open 5000").Int
	wantText(t, m.tryAs("team", "session.list"), "NOPERM")
	wantText(t, m.tryAs("team", fmt.Sprintf("session.close %d", id)), "NOPERM this session was opened by another user")
}

// TestRightsEndForThoseWhoWait: a command that waits isn't served once its user has lost the right, and the next one is.
func TestRightsEndForThoseWhoWait(t *testing.T) {
	for _, change := range []string{"_acl deluser team", "_acl setuser team resetkeys", "_acl setuser team -@all"} {
		m := newMachine(t, 0)
		m.do("_acl setuser team on ~team:* +@lock")
		m.do("lock.acquire team:lock o 60000")
		m.do("lock.acquire team:both o 60000")
		for i, command := range []string{"blpop team:list 0", "lock.acquire team:lock mine 5000 wait 5000", "lock.acquireall mine 5000 1 team:both wait 5000"} {
			b := m.batch(command)
			b.Clients[0].User, b.Commands[0].RequestID = "team", uint64(1000+i)
			if got := m.apply(&Entry{Kind: Batches, Batches: []Batch{b}}).Batches[0].Answers[0]; !IsWaiting(&got) {
				t.Fatalf("%s: %+v", command, got)
			}
		}
		m.do(change)
		m.do("rpush team:list x")
		m.do("lock.release team:lock o")
		m.do("lock.release team:both o")
		if v := m.do("llen team:list"); v.Int != 1 {
			t.Errorf("%s: the list has %d elements, want 1", change, v.Int)
		}
		for _, name := range []string{"team:lock", "team:both"} {
			if v := m.do("lock.info " + name); !v.IsNull() {
				t.Errorf("%s: %s went to %+v", change, name, v)
			}
		}
		wantText(t, m.tryAs("team", "_take team:lock mine 5000"), "NOPERM")
	}
}

// TestWaitsOfUsersSurvive: a node can start from a snapshot in which a command of a user waits. The command is still that user's.
func TestWaitsOfUsersSurvive(t *testing.T) {
	m := newMachine(t, 0)
	m.do("_acl setuser team on ~* +blpop")
	wait := m.batch("blpop queue 0")
	wait.Clients[0].User, wait.Commands[0].RequestID = "team", 1
	m.setUp(&Entry{Kind: Batches, Batches: []Batch{wait}})
	m.state = restored(t, m.state)
	m.do("_acl setuser team -blpop")
	m.do("rpush queue a")
	if v := m.do("llen queue"); v.Int != 1 {
		t.Errorf("a user without the right to wait got the element: LLEN gave %+v", v)
	}
}

// TestUsersWithOddSpacesSurvive: a pattern may have a space that isn't one of ASCII's, and no rule means another thing in a snapshot.
func TestUsersWithOddSpacesSurvive(t *testing.T) {
	m := newMachine(t, 0)
	set := func(rules ...string) reply.Value {
		b := m.batch("_acl setuser team")
		b.Commands[0].Args = append(b.Commands[0].Args, rules...)
		return m.apply(&Entry{Kind: Batches, Batches: []Batch{b}}).Batches[0].Answers[0].Value
	}
	wantText(t, set("~a\u00a0~*", "&b\u2003c", "+get", "(~d\u0085e\u00a0 +set)"), "OK")
	wantText(t, set("+get|a ~*"), "ERR Error in ACL SETUSER modifier")
	wantText(t, set("(~x) +get|y)"), "ERR Error in ACL SETUSER modifier")
	want := m.state.Users().Find("team").String()
	if got := restored(t, m.state).Users().Find("team").String(); got != want {
		t.Errorf("%q came back as %q", want, got)
	}
}

// TestPatternsCost: neither a script nor a command can have names compared with patterns for longer than it may run.
func TestPatternsCost(t *testing.T) {
	m := newMachine(t, 0)
	rules := "_acl setuser team on +@all"
	for i := range 500 {
		rules += fmt.Sprintf(" ~team%d:*", i)
	}
	wantText(t, m.do(rules), "OK")
	script := "local a = {} for i = 1, 1000 do a[i] = KEYS[1] end for i = 1, 20 do redis.call('del', unpack(a)) end"
	b := m.batch("eval")
	b.Clients[0].User, b.Commands[0].Args = "team", []string{"eval", script, "1", "team499:a"}
	wantText(t, m.apply(&Entry{Kind: Batches, Batches: []Batch{b}}).Batches[0].Answers[0].Value, "ERR script exceeded its budget")
}
