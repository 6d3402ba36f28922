package fsm

import (
	"fmt"
	"math/rand/v2"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/redfence/redfence/fsm/internal/rule"
	"github.com/redfence/redfence/fsm/reply"
)

// memberCommands change the members of hashes and sorted sets. K is a key and M a member. The first ones add, and are drawn more often.
var memberCommands = strings.Split("hset K M 1; zadd K 1 M; hincrby K M 1; zadd K 2 M 3 M; hsetex K px 150 fields 1 M 1; zincrby K 1 M;"+
	"hset K M 1 M 2; hsetnx K M 1; hincrbyfloat K M 1; hdel K M; zrem K M; zpopmin K; zremrangebyscore K 0 1; hpexpire K 60 fields 1 M; "+
	"hgetdel K fields 1 M; pexpire K 200; persist K; del K; lock.break K; zinterstore K 1 K; zunionstore K 2 K K; zrangestore K K 0 0; "+
	"rename K K; copy K K replace; set K other px 50", ";")

// memberTokens follows the tokens of members as clients see them.
type memberTokens struct {
	t      *rapid.T
	m      *machine
	held   map[string]int64 // by key and member
	issued []int64
	moved  map[int64]bool // tokens of the keys that RENAME or COPY made. Their members keep them through a ZINTERSTORE
}

func (g *memberTokens) read(space uint8, args ...string) reply.Value {
	return g.m.state.Read(&Command{Space: space, Args: args}, &Client{}, At{Now: g.m.state.Now()}).Value
}

// holds reports whether a member is in a key on the shared port or on a majority of seats. It records the tokens of moved keys.
func (g *memberTokens) holds(key, member string) (holds bool) {
	s, votes := g.m.state, 0
	for space := range s.cluster.Seats + 1 {
		r := s.get(s.db(space, 0), key)
		if r == nil {
			continue
		}
		if r.source == fromMove {
			g.moved[int64(r.token)] = true
		}
		score := g.read(space, "zscore", key, member)
		if g.read(space, "hexists", key, member).Int == 1 || !score.IsNull() && !score.IsError() {
			votes++
			holds = holds || space == SharedSpace
		}
	}
	return holds || votes > int(s.cluster.Seats)/2
}

// look checks the tokens of a key's members after a step, before which no token was above before.
func (g *memberTokens) look(key string, before uint64) {
	var standing []int64
	for _, member := range []string{"x", "y", "z"} {
		holds := g.holds(key, member)
		token, was := g.read(SharedSpace, "lock.token", key, member), g.held[key+member]
		switch {
		case holds == token.IsNull(), g.read(1, "lock.token", key, member).Int != token.Int:
			g.t.Fatalf("%s of %s: holds is %v, and the token %s", member, key, holds, spelled(token))
		case holds && was == 0 && token.Int <= int64(before):
			g.t.Fatalf("%s of %s is new and has the token %d, not above %d", member, key, token.Int, before)
		case holds && was != 0 && token.Int != was && !(g.moved[token.Int] && token.Int > was):
			g.t.Fatalf("%s of %s stayed, and its token went from %d to %d", member, key, was, token.Int)
		}
		g.held[key+member] = token.Int
		if holds {
			standing = append(standing, token.Int)
			if !slices.Contains(g.issued, token.Int) {
				g.issued = append(g.issued, token.Int)
			}
		}
	}
	for _, token := range g.issued {
		if got := g.read(SharedSpace, "lock.check", key, strconv.FormatInt(token, 10)); (got.Int == 1) != slices.Contains(standing, token) {
			g.t.Fatalf("LOCK.CHECK %s %d is %d while its members have %v", key, token, got.Int, standing)
		}
	}
}

// step runs f, and checks both keys.
func (g *memberTokens) step(f func()) {
	before := g.m.state.Tokens()
	f()
	if after := g.m.state.Tokens(); after > before+1 {
		g.t.Fatalf("one command took %d tokens", after-before)
	}
	g.look("a", before)
	g.look("b", before)
}

func drawMemberCommand(rng *rand.Rand) []string {
	args := strings.Fields(memberCommands[rng.IntN(1+rng.IntN(len(memberCommands)))])
	if rng.IntN(4) == 0 {
		args = strings.Fields(memberCommands[rng.IntN(len(memberCommands))])
	}
	for i, arg := range args {
		switch arg {
		case "K":
			args[i] = string(rune('a' + rng.IntN(2)))
		case "M":
			args[i] = string(rune('x' + rng.IntN(3)))
		}
	}
	return args
}

// TestMemberTokens: P3. A member has one token while it is in its key, on the seats in a majority of them, and none otherwise. A later
// member has a higher one. A replica that restarts from snapshots agrees with one that applies the whole log.
func TestMemberTokens(t *testing.T) {
	rapid.Check(t, func(rt *rapid.T) {
		seats := rapid.SampledFrom([]int{1, 2, 3, 3, 4, 5}).Draw(rt, "seats")
		onSeats := rapid.Bool().Draw(rt, "on seats")
		rng := rand.New(rand.NewPCG(rapid.Uint64().Draw(rt, "seed"), 0))
		m := newMachine(t, uint8(seats))
		g := &memberTokens{t: rt, m: m, held: map[string]int64{}, moved: map[int64]bool{}}
		for round := range 40 {
			m.pass(time.Duration(rng.IntN(40)) * time.Millisecond)
			g.step(func() { m.apply(&Entry{Kind: Batches}) })
			command, spaces := strings.Join(drawMemberCommand(rng), " "), []int{-1}
			if onSeats {
				spaces = rng.Perm(seats)[:1+rng.IntN(seats)]
			}
			for _, seat := range spaces {
				b := m.batch(command)
				b.Commands[0].Space = uint8(seat + 1)
				rt.Logf("seat %d: %s", seat+1, command)
				g.step(func() { m.apply(&Entry{Kind: Batches, Batches: []Batch{b}}) })
			}
			if round%10 == 5 {
				m.state = restored(t, m.state)
			}
		}
		if m.replay().Hash() != m.state.Hash() {
			rt.Fatal("a restored replica differs")
		}
	})
}

// TestStoredMembersTakeTheKeysToken: members of entry version 8 have the token of their key after an upgrade, and keep it beside later ones.
func TestStoredMembersTakeTheKeysToken(t *testing.T) {
	m := newMachineOf(t, 3, byte(rule.MembersFenced)-1)
	onSeat := func(seat uint8, command string) {
		b := m.batch(command)
		b.Commands[0].Space = seat
		m.setUp(&Entry{Kind: Batches, Batches: []Batch{b}})
	}
	for _, command := range []string{"hset h a 1", "hset h b 1", "zadd z 1 a", "zadd z 1 b"} {
		m.do(command)
	}
	onSeat(1, "zadd votes 1 a")
	onSeat(2, "zadd votes 1 a")
	if got := m.do("lock.token h a"); !got.IsNull() {
		t.Fatalf("an entry of version 8 answers %s, which older nodes don't", spelled(got))
	}
	m.state, m.version = restored(t, m.state), EntryVersion
	m.do("hset h c 1")
	m.do("zadd z 1 c")
	onSeat(3, "zadd votes 1 a")
	onSeat(2, "del votes")
	m.state = restored(t, m.state)
	for owner, want := range map[string]int64{"h": 1, "h a": 1, "h b": 1, "h c": 5, "z": 2, "z a": 2, "z b": 2, "z c": 6, "votes a": 4} {
		if got := m.do("lock.token " + owner); got.Int != want {
			t.Errorf("LOCK.TOKEN %s is %s, want %d", owner, spelled(got), want)
		}
	}
}

// TestMembersCostWhatIsCounted: a member with its token takes less heap than the memory limit counts for it.
func TestMembersCostWhatIsCounted(t *testing.T) {
	const n = 50_000
	heap := func() int64 {
		var stats runtime.MemStats
		runtime.GC()
		runtime.ReadMemStats(&stats)
		return int64(stats.HeapAlloc)
	}
	for _, command := range []string{"hset", "zadd"} {
		m := newMachine(t, 0)
		args := []string{command, "key"}
		for i := range n {
			args = append(args, fmt.Sprintf("%016d", i*7919%n), fmt.Sprintf("%016d", i*7919%n))
		}
		m.doArgs(args)
		snapshot := snapshotOf(t, m.state)
		before := heap()
		back := restored(t, m.state)
		each := (heap() - before) / n
		t.Logf("%s: %d bytes of heap and %d of snapshot for each member", command, each, len(snapshot)/n)
		if counted := back.Memory() / n; each > counted {
			t.Errorf("%s: a member takes %d bytes, and is counted with %d", command, each, counted)
		}
		runtime.KeepAlive(m)
		runtime.KeepAlive(snapshot)
	}
}
