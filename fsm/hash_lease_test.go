package fsm

import (
	"fmt"
	"math/rand/v2"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/redfence/redfence/fsm/internal/collection"
)

// fieldModel is a hash whose fields have leases, as plainly as can be said. ends has the fields with one.
type fieldModel struct {
	elementModel
	now  int64
	ends map[string]int64
}

// pass lets time pass until now, in microseconds.
func (m *fieldModel) pass(now int64) {
	m.now = now
	for name, end := range m.ends {
		if end <= now {
			m.remove(name)
			delete(m.ends, name)
		}
	}
}

// step draws a command for the key "k" and returns its reply.
func (m *fieldModel) step(rng *rand.Rand) (args []string, want string) {
	f, v, ttl := "f"+strconv.Itoa(rng.IntN(6)), strconv.Itoa(rng.IntN(100)), 1+rng.Int64N(60)
	old, there := m.values[f]
	end, leased := m.ends[f]
	switch rng.IntN(8) {
	case 0:
		delete(m.ends, f)
		return []string{"hset", "k", f, v}, bit(m.put(f, v))
	case 1:
		n, _ := strconv.Atoi(old)
		m.put(f, strconv.Itoa(n+3))
		return []string{"hincrby", "k", f, "3"}, strconv.Itoa(n + 3)
	case 2:
		delete(m.ends, f)
		return []string{"hdel", "k", f}, bit(m.remove(f))
	case 3:
		if !there {
			return []string{"hpexpire", "k", fmt.Sprint(ttl), "fields", "1", f}, "[-2]"
		}
		m.ends[f] = m.now + ttl*1000
		return []string{"hpexpire", "k", fmt.Sprint(ttl), "fields", "1", f}, "[1]"
	case 4:
		m.put(f, v)
		m.ends[f] = m.now + ttl*1000
		return []string{"hsetex", "k", "px", fmt.Sprint(ttl), "fields", "1", f, v}, "1"
	case 5:
		delete(m.ends, f)
		return []string{"hpersist", "k", "fields", "1", f}, map[bool]string{there && leased: "[1]", there && !leased: "[-1]", !there: "[-2]"}[true]
	case 6:
		left := "-2"
		if leased {
			left = fmt.Sprint((end - m.now) / 1000)
		} else if there {
			left = "-1"
		}
		return []string{"hpttl", "k", "fields", "1", f}, "[" + left + "]"
	}
	all := []string{}
	for _, name := range m.order {
		all = append(all, name, m.values[name])
	}
	return []string{"hgetall", "k"}, quotedList(all)
}

// TestFieldLeasesAgainstModel: P2, P3. Fields end with their leases and never before, in whichever order they are written, and the token
// is that of the hash until its last field has ended.
func TestFieldLeasesAgainstModel(t *testing.T) {
	rapid.Check(t, func(rt *rapid.T) {
		m := newMachine(t, 0)
		rng := rand.New(rand.NewPCG(rapid.Uint64().Draw(rt, "seed"), 0))
		want := &fieldModel{elementModel: elementModel{values: map[string]string{}}, ends: map[string]int64{}}
		token := "nil"
		for i := range 120 {
			m.pass(time.Duration(rng.IntN(15)) * time.Millisecond)
			want.pass(m.now)
			if len(want.order) == 0 {
				token = "nil"
			}
			args, answer := want.step(rng)
			if got := m.one(args); got != answer {
				rt.Fatalf("step %d: %q answers %s, must %s", i, args, got, answer)
			}
			now := m.one([]string{"lock.token", "k"})
			if (now == "nil") != (len(want.order) == 0) || token != "nil" && now != "nil" && now != token {
				rt.Fatalf("step %d: after %q the token went from %s to %s", i, args, token, now)
			}
			token = now
			if rng.IntN(20) == 0 {
				m.state = restored(t, m.state)
			}
			checkState(rt, m.state)
		}
	})
}

// TestFieldExpiryIsBounded: P8. An entry ends a limited number of fields, and no command sees those that are left.
func TestFieldExpiryIsBounded(t *testing.T) {
	m := newMachine(t, 0)
	const fields = 2*ExpirePerEntry + 500 // some are left in the second entry, too
	args := []string{"hsetex", "k", "px", "1000", "fields", strconv.Itoa(fields)}
	for i := range fields {
		args = append(args, strconv.Itoa(i), "v")
	}
	m.doArgs(args)
	args[1], args[3] = "all", "999" // a hash without other fields ends at once
	m.doArgs(args)
	m.doArgs([]string{"hset", "k", "stays", "v"})
	m.pass(time.Second)
	db := m.state.db(SharedSpace, 0)
	watched := m.state.watchVersion(db, "k")
	m.apply(&Entry{Kind: Batches})
	if db.keys.Get("all") != nil {
		t.Error("a hash without fields is left")
	}
	if got := db.keys.Get("k").obj.Len(); got != fields-ExpirePerEntry+1 {
		t.Fatalf("%d fields are left of %d after one entry", got, fields)
	}
	if m.state.watchVersion(db, "k") == watched {
		t.Error("WATCH doesn't notice the end of fields")
	}
	last := strconv.Itoa(fields - 1)
	var reads sync.WaitGroup // beside one another, for the race detector
	for command, want := range map[string]string{
		"hlen k": "1", "hgetall k": `["stays", "v"]`, "hexists k " + last: "0", "httl k fields 1 " + last: "[-2]",
	} {
		reads.Go(func() {
			if got := spelled(m.state.Read(&Command{Args: strings.Fields(command)}, &Client{}, At{Now: m.now}).Value); got != want {
				t.Errorf("%s: %s, want %s", command, got, want)
			}
		})
	}
	reads.Wait()
	b := m.batch("hrandfield k 9", "hset k "+last+" w", "hlen k")
	answers := m.apply(&Entry{Kind: Batches, Batches: []Batch{b}}).Batches[0].Answers
	for i, want := range []string{`["stays"]`, "1", "2"} {
		if got := spelled(answers[i].Value); got != want {
			t.Errorf("%v: %s, want %s", b.Commands[i].Args, got, want)
		}
	}
	if got := db.keys.Get("k").obj.Len(); got != 2 {
		t.Errorf("%d fields are left, want 2", got)
	}
}

// TestWatchNoticesOverdueFields: a field may end before an entry has removed it.
func TestWatchNoticesOverdueFields(t *testing.T) {
	h := collection.NewHash()
	h.Set("a", "1", 100, nil)
	h.Set("b", "1", 200, nil)
	h.Set("c", "1", never, nil)
	s := New()
	d := s.db(SharedSpace, 0)
	s.put(d, &record{key: "k", kind: hashKind, obj: h, deadline: never, client: s.clientInfo(&Client{})})
	seen := map[uint64]bool{}
	for _, now := range []int64{99, 100, 200} {
		s.clock.now = now
		seen[s.watchVersion(d, "k")] = true
	}
	if len(seen) != 3 {
		t.Errorf("%d versions, want 3", len(seen))
	}
}
