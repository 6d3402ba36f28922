package fsm

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/redfence/redfence/internal/testenv"
	"github.com/redfence/redfence/tests/seed"
)

// TestReleaseAgreesAtLimits: P1, P8. Nodes of the first release and of this one put off the same commands, keep the same
// scripts and serve the same waiting commands where an entry of version 3 comes to a limit.
func TestReleaseAgreesAtLimits(t *testing.T) {
	testenv.Long(t)
	p := startPlayer(t, firstReleased.commit)
	// The release differs from itself: if a new shared lock replaces one whose session is overdue, its index of sessions keeps the old holder,
	// and the session ends a later lease of that name. A snapshot repairs the index, so that state is the one to agree with.
	p.restore = 1
	drawn := seed.New(t, 0)
	for name, story := range map[string]func(*machine, *rand.Rand){
		"full entries": fullEntries, "script cache": manyScripts, "long owners": longOwners, "overdue leases": overdueLeases, "many offers": manyOffers,
	} {
		t.Run(name, func(t *testing.T) {
			m := newMachineOf(t, 0, EntryVersionMin)
			story(m, rand.New(rand.NewPCG(drawn, 0)))
			p.compare(t, m)
		})
	}
}

// fullEntries writes entries whose first commands leave no time for others that cost SmallSteps or more.
func fullEntries(m *machine, rng *rand.Rand) {
	m.do("setrange big " + strconv.Itoa(ValueMax-1) + " x")
	m.do("rpush list" + strings.Repeat(" x", 80))
	m.do("zadd zset 1 a 1 b 1 c 1 d 1 e 1 f 1 g 1 h 1 i 1 j 1 k 1 l 1 m 1 n 1 o 1 p 1 q 1 r 1 s 1 t")
	for range CachedBatches / 2 {
		b := m.batch(slices.Repeat([]string{"mget" + strings.Repeat(" big", 7)}, 3)...)
		for range 12 {
			n := rng.IntN(80)
			b.Commands = append(b.Commands, []Command{
				{Args: []string{"eval", "for i = 1, ARGV[1] do redis.call('set', KEYS[1], i) end", "1", "k", strconv.Itoa(n)}},
				{Args: []string{"eval", "return 1 --" + strings.Repeat("x", 50+2*n), "0"}},
				{Args: []string{"incrbyfloat", "float", "1e" + strconv.Itoa(n)}},
				{Args: []string{"ltrim", "list", "0", strconv.Itoa(n)}},
				{Args: []string{"zrangestore", "other", "zset", "0", strconv.Itoa(n / 4)}},
				{Args: []string{"zpopmin", "other", strconv.Itoa(n)}},
				{Args: []string{"getrange", "big", "0", strconv.Itoa(n * 20)}},
				{Args: []string{"incr", "count"}},
			}[rng.IntN(8)])
		}
		b.Clients = make([]Client, len(b.Commands)) // what one client sends behind a deferred command is deferred, too
		for i := range b.Commands {
			b.Commands[i].Client = uint32(i)
		}
		m.apply(&Entry{Kind: Batches, Batches: []Batch{b}})
		m.do("rpush list" + strings.Repeat(" x", 20))
	}
	m.do("del big")
}

// manyScripts fills the script cache.
func manyScripts(m *machine, _ *rand.Rand) {
	for i := range ScriptCacheBytes/16/60_000 + 2 {
		m.doArgs([]string{"eval", "return 1 --" + strconv.Itoa(i) + strings.Repeat("x", 60_000), "0"})
	}
}

// longOwners asks for more names and owners than one page of LOCK.LIST shows since version 4.
func longOwners(m *machine, _ *rand.Rand) {
	for _, length := range []int{100, OwnerMax - 2} {
		var locks []string
		for i := range TextsShown/OwnerMax + 2 {
			locks = append(locks, fmt.Sprintf("lock.acquire %d%s %d%s 1000", 10+i, strings.Repeat("n", OwnerMax-length), 10+i, strings.Repeat("o", length)))
		}
		m.setUp(&Entry{Kind: Batches, Batches: []Batch{m.batch(locks...)}})
		m.doArgs([]string{"eval", "local page = redis.call('lock.list') return {page[1], #page[2]}", "0"})
		m.do("flushall")
	}
}

// overdueLeases lets more leases run out than one entry ends, before those of locks that several hold.
func overdueLeases(m *machine, rng *rand.Rand) {
	var leases []string
	for i := range ExpirePerEntry {
		leases = append(leases, fmt.Sprintf("set k%05d v px 1000", i))
	}
	for round := range uint64(4) {
		m.setUp(&Entry{Kind: Batches, Batches: []Batch{m.batch(leases...)}})
		session := m.do("session.open 1100").Int
		shared := fmt.Sprintf("0 session %d shared", session)
		// The lease of one holder of a runs out first, and leaves a delay; b is offered to one with a lease and one with a session.
		m.do("lock.acquire a x 500 shared delay 700")
		m.do("lock.acquire a y " + shared)
		m.do("lock.acquire b x 60000")
		m.ticketed(2*round+1, strings.Fields("lock.acquire b y 1900 shared wait 9"), strings.Fields("lock.acquire b z "+shared+" wait 9"))
		m.do("lock.release b x")
		m.do("_take b y 1900 shared")
		m.pass(600 * time.Millisecond)
		m.do("exists a")
		m.pass(time.Duration(600+rng.IntN(1000)) * time.Millisecond)
		commands := []string{"eval return(redis.call('exists',KEYS[1])) 1 a", "eval return(redis.call('pttl',KEYS[1])) 1 b"}
		for range 10 {
			name, owner := string("ab"[rng.IntN(2)]), string("wxyz"[rng.IntN(4)])
			commands = append(commands, []string{
				"lock.acquire " + name + " " + owner + " 60000 shared", "lock.acquire " + name + " " + owner + " 100",
				"lock.release " + name + " " + owner, "eval return(redis.call('exists',KEYS[1])) 1 " + name, "eval return(redis.call('pttl',KEYS[1])) 1 " + name,
			}[rng.IntN(5)])
		}
		m.apply(&Entry{Kind: Batches, Batches: []Batch{m.batch(commands...)}})
		m.apply(&Entry{Kind: Batches})
		m.do("lock.list")
		m.do("flushall")
	}
}

// manyOffers lets a session end with more locks than one entry offers to those who wait.
func manyOffers(m *machine, _ *rand.Rand) {
	session := m.do("session.open 60000").Int
	var locks []string
	var waits [][]string
	for i := range ServedMax + 1 {
		locks = append(locks, fmt.Sprintf("lock.acquire %d x 0 session %d", i, session))
		waits = append(waits, strings.Fields(fmt.Sprintf("lock.acquireall y 100 1 %d wait 9", i)))
	}
	m.setUp(&Entry{Kind: Batches, Batches: []Batch{m.batch(locks...)}})
	m.ticketed(1, waits...)
	m.do(fmt.Sprintf("session.close %d", session))
}
