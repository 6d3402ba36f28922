package differential

import (
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/redfence/redfence/fsm"
	"github.com/redfence/redfence/internal/testenv"
	"github.com/redfence/redfence/tests/seed"
)

// The commands that Redis 7.0 lacks are compared with the servers that brought them. Makefile installs them where it can.

// newerSequences is how many sequences are compared with each server.
const newerSequences = 3000

// references are the newer servers by the variable with the path of their binary, and the rows that only they have.
var references = map[string]map[string]generator{
	"REDIS8_SERVER": {
		"delex": delexArgs, "digest": oneKey, "msetex": msetexArgs,
		"hexpire": hexpireArgs(secondsPool), "hpexpire": hexpireArgs(millisPool),
		"hexpireat": hexpireArgs(unixSecondsPool), "hpexpireat": hexpireArgs(unixMillisPool),
		"httl": fieldsOnly, "hpttl": fieldsOnly, "hexpiretime": fieldsOnly, "hpexpiretime": fieldsOnly, "hpersist": fieldsOnly, "hgetdel": fieldsOnly,
		"hgetex": hgetexArgs, "hsetex": hsetexArgs,
	},
	"VALKEY9_SERVER": {"delifeq": keyAndValue},
}

// comparedWithNewer returns the variable of the server that a row is compared with, "" if that is Redis 7.0.
func comparedWithNewer(name string) string {
	for variable, rows := range references {
		if rows[name] != nil {
			return variable
		}
	}
	return ""
}

// startNewer starts a newer server. See testenv.Missing for a machine without it.
func startNewer(t *testing.T, variable string) address {
	t.Helper()
	path := os.Getenv(variable)
	if _, err := os.Stat(path); path == "" || err != nil {
		testenv.Missing(t, nameOf(variable)+" at the path in "+variable)
	}
	return serve(t, path)
}

// TestNewerReplies compares the replies to commands of Redis 8.4 and Valkey 9 with those of the real servers.
func TestNewerReplies(t *testing.T) {
	for variable, own := range references {
		t.Run(nameOf(variable), func(t *testing.T) {
			redis := startNewer(t, variable).dial(t)
			at, seat := startRedfence(t)
			counts := &tally{rows: map[string]int{}, ruled: map[string]int{}, rules: newerRules}
			n := &newer{own: own, digests: digests(t, redis)}
			seed := seed.New(t, *seedFlag)
			counts.newerSequences(t, seed, n, redis, at.dial(t), seat.dial(t))
			for name := range own {
				if *onlyFlag < 0 && counts.rows[name] < timesEach {
					t.Errorf("%s was compared %d times, must be %d", name, counts.rows[name], timesEach)
				}
			}
		})
	}
}

// TestNewerEvents compares the keyspace events of the commands of Redis 8.
func TestNewerEvents(t *testing.T) {
	redis := startNewer(t, "REDIS8_SERVER")
	at, _ := startRedfence(t)
	n := &newer{own: references["REDIS8_SERVER"], digests: digests(t, redis.dial(t))}
	seed, from := seed.New(t, *seedFlag), n.rows()
	sameEvents(t, newAudience(t, redis), newAudience(t, at), func(i int) [][]string {
		d := newDraw(seed, -70_001-i)
		d.newer = n
		return d.sequence(from)
	})
}

// TestNewerAfterExpiry compares what both answer when the leases of fields have run out.
func TestNewerAfterExpiry(t *testing.T) {
	redis := startNewer(t, "REDIS8_SERVER").dial(t)
	at, _ := startRedfence(t)
	after := []string{
		"exec", "hgetall h", "hlen h", "httl h fields 2 a b", "hpersist h fields 2 a b", "hgetex h ex 100 fields 2 a b", "exists h", "type h",
		"hincrby h a 5", "hsetnx h b 3", "httl h fields 2 a b", "hlen h", "hgetdel h fields 2 a b", "exists h",
	}
	for _, lease := range []string{"hpexpire h 20 fields 1 a", "hpexpire h 20 fields 2 a b", "hsetex h px 15 fields 1 a 4", "hgetex h px 15 fields 2 b a"} {
		var all [2][]string
		for i, c := range []*conn{redis, at.dial(t)} {
			for _, command := range []string{"flushall", "hset h a 1 b 2", lease, "watch h"} {
				all[i] = append(all[i], one(t, c, strings.Fields(command)))
			}
			within(t, "the field has ended", func() bool { return strings.HasPrefix(one(t, c, []string{"hget", "h", "a"}), "hget: $-1") })
			// HLEN of Redis counts an expired field until a command reads it or the next cycle of expiry has run.
			all[i] = append(all[i], one(t, c, []string{"hget", "h", "b"}))
			all[i] = append(all[i], one(t, c, []string{"multi"}), one(t, c, []string{"hlen", "h"}))
			for _, command := range after {
				all[i] = append(all[i], one(t, c, strings.Fields(command)))
			}
		}
		if !slices.Equal(all[0], all[1]) {
			t.Errorf("%s\nredis:    %q\nredfence: %q", lease, all[0], all[1])
		}
	}
}

func nameOf(variable string) string { return strings.ToLower(strings.TrimSuffix(variable, "_SERVER")) }

func (c *tally) newerSequences(t *testing.T, seed uint64, n *newer, redis, redfence, seat *conn) {
	from := n.rows()
	for i := range newerSequences {
		if *onlyFlag >= 0 && i != *onlyFlag {
			continue
		}
		d := newDraw(seed, -60_001-i)
		d.newer = n
		commands := d.sequence(from)
		want, err := redis.pipeline(commands)
		if err != nil {
			t.Fatalf("the newer server, sequence %d: %v\n%s", i, err, shown(commands))
		}
		through, other := redfence, seat
		if i%seatEvery == seatEvery-1 {
			through, other = seat, redfence
		}
		other.clear(t)
		got, err := through.pipeline(commands)
		if err != nil {
			t.Fatalf("redfence, sequence %d: %v\n%s", i, err, shown(commands))
		}
		c.compare(t, i, commands, want, got)
		if c.failed >= mismatchesMax {
			t.Fatal("too many mismatches")
		}
	}
}

// newer is what sequences for a newer server are drawn from.
type newer struct {
	own     map[string]generator
	digests []string // of the values that are drawn
}

// olderRows are rows of Redis 7.0 that meet the new ones, and that newer servers answer alike.
var olderRows = strings.Fields(`get set del exists type pttl persist pexpire append getdel strlen incr copy rename object|encoding
	hset hmset hsetnx hget hmget hdel hexists hstrlen hgetall hlen hkeys hvals hincrby hincrbyfloat hscan`)

// rows returns the rows that are drawn: those of the server alone three times.
func (n *newer) rows() (out []*fsm.Spec) {
	for _, name := range olderRows {
		out = append(out, fsm.Find(name))
	}
	for _, s := range fsm.Table() {
		if n.own[s.Name] != nil {
			out = append(out, s, s, s)
		}
	}
	return out
}

// newerGenerators are for rows of Redis 7.0 that newer servers have changed. HSCAN refuses an empty cursor there.
var newerGenerators = map[string]generator{
	"set": newerSetArgs,
	"hscan": func(d *draw) []string {
		return []string{d.key(), "0", d.word("match"), d.of(patternPool), "count", "1000"}
	},
}

// digests asks a server for the digests of the values that are drawn, none if it has no DIGEST.
func digests(t *testing.T, redis *conn) []string {
	out := []string{"", "x", "0123456789abcdef", "xxxxxxxxxxxxxxxx"}
	for _, value := range valuePool {
		answers, err := redis.pipeline([][]string{{"set", "k", value}, {"digest", "k"}})
		if err != nil {
			t.Fatal(err)
		}
		if !answers[1].IsError() {
			out = append(out, answers[1].Text)
		}
	}
	return out
}

// condition draws a condition on the value of a key. wrong digests are drawn only if a reply to them is expected.
func (d *draw) condition(wrong bool) []string {
	words := []string{"ifeq", "ifne", "ifdeq", "ifdne"}
	if d.newer.own["digest"] == nil { // Valkey
		words = words[:1]
	}
	word := d.of(words)
	if !strings.HasPrefix(word, "ifd") {
		return []string{d.word(word), d.value()}
	}
	digest := d.of(d.newer.digests)
	if !wrong && len(digest) != 16 {
		digest = d.newer.digests[2]
	}
	return []string{d.word(word), d.word(digest)}
}

// newerSetArgs draws SET with at most one condition. Redis accepts NX and XX behind IFEQ, and answers a wrong digest beside GET twice. Newer
// servers don't store what has ended, so that WATCH doesn't notice it.
func newerSetArgs(d *draw) []string {
	args := []string{d.key(), d.value()}
	get := d.chance(30)
	if get {
		args = append(args, d.word("get"))
	}
	switch d.IntN(4) {
	case 0:
		args = append(args, d.word(d.of([]string{"nx", "xx"})))
	case 1, 2:
		args = append(args, d.condition(!get)...)
	}
	switch d.IntN(4) {
	case 0:
		args = append(args, d.word("keepttl"))
	case 1:
		args = append(args, d.word("px"), d.ttl(millisPool))
	}
	return args
}

func delexArgs(d *draw) []string {
	args := oneKey(d)
	if d.chance(80) {
		args = append(args, d.condition(true)...)
	}
	return args
}

// msetexArgs draws no end in the past: Redis tells of it when it looks at the key again.
func msetexArgs(d *draw) []string {
	args := pairs(d)
	count := strconv.Itoa(len(args) / 2)
	if d.chance(8) {
		count = d.of([]string{"0", "-1", "x", "9", "", "01", "2147483648"})
	}
	args = append([]string{count}, args...)
	if d.chance(30) {
		return append(args, d.word(d.of([]string{"nx", "xx", "keepttl"})))
	}
	if d.chance(50) {
		args = append(args, d.of2([]string{d.word("px"), d.ttl(millisPool)}, []string{d.word("ex"), d.ttl(secondsPool)}, []string{d.word("exat"), "4102444800"})...)
	}
	return args
}

// fieldArgs draws FIELDS with a number and as many fields.
func (d *draw) fieldArgs(field generator) []string {
	fields := d.repeat(4, func() []string { return field(d) })
	count := strconv.Itoa(len(fields) / len(field(d)))
	if d.chance(6) {
		count = d.of([]string{"0", "-1", "x", "9", "", "1", "2"})
	}
	return append([]string{d.word("fields"), count}, fields...)
}

func fieldsOnly(d *draw) []string { return append(oneKey(d), d.fieldArgs(oneElement)...) }

func hexpireArgs(pool []string) generator {
	return func(d *draw) []string {
		args := []string{d.key(), d.ttl(pool)}
		for range d.IntN(2) + d.IntN(2)*d.IntN(2) {
			args = append(args, d.word(d.of([]string{"nx", "xx", "gt", "lt"})))
		}
		return append(args, d.fieldArgs(oneElement)...)
	}
}

func hgetexArgs(d *draw) []string {
	args := oneKey(d)
	switch d.IntN(4) {
	case 0:
		args = append(args, d.word("persist"))
	case 1, 2:
		args = append(args, d.expiry()...)
	}
	return append(args, d.fieldArgs(oneElement)...)
}

func hsetexArgs(d *draw) []string {
	args := oneKey(d)
	if d.chance(25) {
		args = append(args, d.word(d.of([]string{"fnx", "fxx"})))
	}
	switch d.IntN(4) {
	case 0:
		args = append(args, d.word("keepttl"))
	case 1, 2:
		args = append(args, d.expiry()...)
	}
	return append(args, d.fieldArgs(fieldAndValue)...)
}

// unorderedHash is the rule for fields of a hash: Redis moves those with a lease to the front.
var unorderedHash = rule{"Redis lists fields with a lease first", func(_ []string, redis, redfence *answer) bool {
	return redis.Kind == redfence.Kind && slices.Equal(sorted(redis), sorted(redfence))
}}

// newerRules are the rules that only the comparison with newer servers has.
var newerRules = map[string]rule{
	"hgetall": unorderedHash, "hkeys": unorderedHash, "hvals": unorderedHash, "hscan": {unorderedHash.why, sameScan},
	"httl": closeEach(1000), "hpttl": closeEach(1), "hexpiretime": closeEach(1000), "hpexpiretime": closeEach(1),
}

// closeEach compares the times in a list, of which those without a time are negative.
func closeEach(unit int64) rule {
	near := closeTo(unit)
	return rule{"times that run, within the tolerance", func(args []string, redis, redfence *answer) bool {
		return redis.Kind == '*' && slices.EqualFunc(redis.Elems, redfence.Elems, func(a, b answer) bool {
			return a.Raw == b.Raw || near(args, &a, &b)
		})
	}}
}
