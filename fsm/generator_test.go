package fsm

import (
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/redfence/redfence/fsm/acl"
	"github.com/redfence/redfence/fsm/script"
)

// generatedBySyntax lists the writing commands that are generated from the syntax in their row. Before you add one, give each of its
// arguments edge values in generator.argument.
const generatedBySyntax = `_disconnect _unwait append blmove blmpop blpop brpop brpoplpush bzmpop bzpopmax bzpopmin copy decr decrby del
	delex delifeq expire expireat flushall flushdb getdel getex getset hdel hexpire hexpireat hgetdel hgetex hincrby hincrbyfloat hmset
	hpersist hpexpire hpexpireat hrandfield hset hsetex hsetnx incr incrby incrbyfloat linsert lmove lmpop lock.ask lock.break lock.cancel
	lock.extend lock.release lpop lpush lpushx lrem lset ltrim move mset msetex msetnx persist pexpire pexpireat psetex publish randomkey
	redfence|seats rename renamenx rpop rpoplpush rpush rpushx sadd script|flush script|load sdiffstore set setex setnx setrange
	sinterstore smove spop spublish srandmember srem sunionstore unlink zadd zdiffstore zincrby zmpop zpopmax zpopmin zrandmember
	zrangestore zrem zremrangebyrank zremrangebyscore`

// ownSyntax has the syntax of the other writing commands, as the log has them.
var ownSyntax = map[string]string{
	"_acl": "<SETUSER user rule [rule ...] | SETUSER user pattern-rule [pattern-rule ...] | DELUSER user | " +
		"<LOAD | SEED> [line ...] | APPLY [user count rule ...] | START node password [line ...]>",
	"_take":             "name owner ttl-ms " + lockOptionsSyntax,
	"_takeall":          "owner ttl-ms numnames name [name ...] [WAIT ms] [EPHEMERAL connection]",
	"eval":              "script 2 key key value",
	"eval_ro":           "script 2 key key value",
	"evalsha":           "sha1 2 key key value",
	"evalsha_ro":        "sha1 2 key key value",
	"lock.acquire":      "name owner <ttl-ms | 0 SESSION session> " + lockOptionsSyntax,
	"lock.acquireall":   "owner ttl-ms numnames name [name ...] [WAIT ms] [EPHEMERAL connection]",
	"session.close":     "session",
	"session.keepalive": "session [TOKENS]",
	"session.open":      "ttl-ms [NAME text] [EPHEMERAL connection]",
	"zinterstore":       "key 2 key key [WEIGHTS score score] [AGGREGATE <SUM | MIN | MAX>]",
	"zremrangebylex":    "key bound bound",
	"zunionstore":       "key 2 key key [WEIGHTS score score] [AGGREGATE <SUM | MIN | MAX>]",
}

const lockOptionsSyntax = "[WAIT ms] [SHARED | PERMITS n] [DELAY ms] [NOTE text] [HOLD id | EPHEMERAL connection]"

// mayWrite reports whether a command may change the state. A read-only script changes the script cache.
func mayWrite(s *Spec) bool {
	return s.Where == StateMachine && byName[s.Name].subcommands == nil && (!s.Has(Read) || s.Has(Write) || s.Has(Script))
}

func TestEveryWriteHasAGenerator(t *testing.T) {
	for _, s := range Table() {
		if mayWrite(s) && ownSyntax[s.Name] == "" && !slices.Contains(strings.Fields(generatedBySyntax), s.Name) {
			t.Errorf("%s has no generator: add it to generatedBySyntax or ownSyntax", s.Name)
		}
	}
}

// generator draws commands of the whole table, with usual and edge values.
type generator struct {
	m     *machine
	rng   *rand.Rand
	specs []*Spec
	group string // of the command at hand
}

// newGenerator returns a generator that favors a few commands, so that they meet one another's effects.
func newGenerator(m *machine, rng *rand.Rand) *generator {
	g := &generator{m: m, rng: rng}
	all := slices.DeleteFunc(Table(), func(s *Spec) bool { return s.Where != StateMachine })
	favored := []string{all[rng.IntN(len(all))].Group, g.pick("lock", "_acl", "scripting", "redfence|seats")}
	for _, s := range all {
		weight := 1
		switch {
		case slices.Contains(favored, s.Name):
			weight = 200
		case mayWrite(s) && slices.Contains(favored, s.Group):
			weight = 12
		case mayWrite(s) && !strings.HasPrefix(s.Name, "flush"):
			weight = 3
		}
		g.specs = append(g.specs, slices.Repeat([]*Spec{s}, weight)...)
	}
	return g
}

var spaceBrackets = strings.NewReplacer("[", " [ ", "]", " ] ", "<", " < ", ">", " > ")

func (g *generator) command() []string {
	s := g.specs[g.rng.IntN(len(g.specs))]
	syntax, own := ownSyntax[s.Name]
	if !own {
		syntax = s.Args
	}
	names := g.expand(strings.Fields(spaceBrackets.Replace(syntax)))
	args := strings.Split(s.Name, "|")
	for i, name := range names {
		g.group = s.Group
		if counted, ok := map[string]string{"numkeys": "key", "numnames": "name", "numfields": "field"}[name]; ok {
			name = fmt.Sprint(len(slices.DeleteFunc(slices.Clone(names[i:]), func(n string) bool { return n != counted })))
		}
		args = append(args, g.argument(name))
	}
	return args
}

// expand chooses among the alternatives, options and repetitions of a syntax, and returns the names of the arguments.
func (g *generator) expand(syntax []string) []string {
	var alternatives [][]string
	var names []string
	for i := 0; i < len(syntax); i++ {
		switch word := syntax[i]; word {
		case "[", "<":
			start := i + 1
			for depth := 1; depth > 0; depth += map[string]int{"[": 1, "<": 1, "]": -1, ">": -1}[syntax[i]] {
				i++
			}
			if word == "<" || g.rng.IntN(5) < 2 {
				names = append(names, g.expand(syntax[start:i])...)
			}
		case "|":
			alternatives, names = append(alternatives, names), nil
		case "...":
			names = slices.Repeat(names, 1+g.rng.IntN(3))
		default:
			names = append(names, word)
		}
	}
	return append(alternatives, names)[g.rng.IntN(len(alternatives)+1)]
}

func (g *generator) pick(values ...string) string { return values[g.rng.IntN(len(values))] }

// mostly returns the usual value, and sometimes one of the edge values.
func (g *generator) mostly(usual any, edges []string) string {
	if g.rng.IntN(6) == 0 {
		return g.pick(edges...)
	}
	return fmt.Sprint(usual)
}

var (
	edgeTexts = []string{
		"", " ", "\x00", "\xff\xfe", "é", "a\r\nb", `"'`, "*", "(", ")", "-0", "007", "-1", "1e308", "wait", "hold", "9223372036854775807", "-9223372036854775808",
		strings.Repeat("x", joinedValueMax+1), strings.Repeat("x", NoteMax), strings.Repeat("x", NoteMax+1), strings.Repeat("x", 1025),
	}
	edgeNumbers = strings.Fields(fmt.Sprint(0, 1, -1, -2, PermitsMax, PermitsMax+1, LockDelayMax, LockDelayMax+1, int64(LeaseMillisMax),
		int64(FieldLeaseMax), int64(FieldLeaseMax)/1000, int64(math.MaxInt64)/1000, int64(math.MaxInt64)/1_000_000, int64(math.MaxInt64), int64(math.MinInt64)))
	edgeScores  = []string{"inf", "-inf", "0", "-0", "1.7976931348623157e308", "5e-324", "0.1", "nan", "9223372036854775807"}
	edgeScripts = []string{
		"", "return 1 --\x00\xff", "#!lua flags=no-writes\nreturn KEYS", "return redis.call('set', KEYS[1], math.random())",
		"redis.setresp(3) return {{double = 0/0}, {map = {a = false}}, {set = {b = true}}, {big_number = ARGV[1]}, {ok = ARGV[1]}, {err = ARGV[1]}}",
		"local t = {} t[1] = t return t", "local t = {} for i = 1, 400 do t = {map = {k = t}} end return t",
		"for i = 1, 140 do redis.pcall('hset', KEYS[1], i, i) redis.pcall('sadd', KEYS[2], i) end",
		"for i = 1, 140 do redis.pcall('zadd', KEYS[1], i % 3, i) redis.pcall('lpush', KEYS[2], i) end",
	}
	generatedUsers = []string{"u", "u", "u", "v", acl.Default, "(\"\xff\u00a0"}
)

// argument draws a value for the name of an argument. A keyword or a number stands for itself.
func (g *generator) argument(name string) string {
	switch name {
	case strings.ToUpper(name):
		return name
	case "key", "newkey", "name", "source", "destination", "src", "dst":
		return g.mostly(g.pick(g.group, g.group, g.group, g.group+"2", g.pick("a", "b", "lock", "hash", "list", "string")), edgeTexts)
	case "ms", "ttl-ms", "milliseconds":
		return g.mostly(1+g.rng.IntN(900), edgeNumbers)
	case "unix-seconds":
		return g.mostly(g.m.state.Wall()/1e6+g.rng.Int64N(3), edgeNumbers)
	case "unix-milliseconds":
		return g.mostly(g.m.state.Wall()/1e3+g.rng.Int64N(900), edgeNumbers)
	case "seconds", "timeout", "n", "number", "connection", "ticket", "decrement":
		return g.mostly(1+g.rng.IntN(3), edgeNumbers)
	case "count", "index", "start", "stop", "offset", "db", "destination-db":
		return g.mostly(g.rng.IntN(3), []string{"-1", "-3", "15", "300", "9223372036854775807"})
	case "score", "increment", "min", "max":
		return g.pick(fmt.Sprint(g.rng.IntN(4)), g.pick(edgeScores...))
	case "bound":
		return g.pick("-", "+", "[1", "(2", "[")
	case "session":
		return fmt.Sprint(sessionDrawn(g.m.state, g.rng))
	case "script":
		return g.pick(edgeScripts...)
	case "sha1":
		return script.SHA1(g.pick(edgeScripts...))
	case "user":
		return g.pick(generatedUsers...)
	case "pattern-rule":
		return g.patternRule()
	case "rule":
		return g.rule()
	case "node":
		return g.pick("n1", "n2", "n3")
	case "password":
		return g.pick("", ">a", ">b")
	case "line":
		return strings.Join([]string{g.pick(generatedUsers...), "+@all", g.patternRule(), g.rule(), g.rule()}, " ")
	}
	return g.mostly(g.rng.IntN(4), edgeTexts)
}

func (g *generator) patternRule() string {
	return g.pick("~", "%R~", "%W~", "%RW~", "%wr~", "&") +
		g.mostly(g.pick("*", "*", "l*", "a"), []string{"", "(", ")", "(a)", "a)", `"a"`, "'", `\`, "~*", "%", "[", "**", "\xff", "a\u00a0b", "a b"})
}

// rule draws a rule of a user.
func (g *generator) rule() string {
	switch g.rng.IntN(6) {
	case 0:
		return g.pick("on", "OFF", "nopass", "resetpass", "reset", "clearselectors", "sanitize-payload", "skip-sanitize-payload", "", "(", ")", "()",
			">a", "<a", "#"+acl.HashPassword(""), "maxmemory=3k", "maxmemory= 4294967296GB", "maxmemory=0", "maxclients=2147483647")
	case 1:
		return "(" + g.selectorRule() + " " + g.selectorRule() + " " + g.selectorRule() + g.pick(")", ")", " )", "")
	}
	return g.selectorRule()
}

func (g *generator) selectorRule() string {
	switch sign := g.pick("+", "+", "-"); g.rng.IntN(6) {
	case 0:
		return g.pick("allkeys", "resetkeys", "allchannels", "resetchannels", "allcommands", "+@all", "nocommands", "alldbs")
	case 1:
		return sign + "@" + g.pick(append(ACLCommands.Categories(), "json")...)
	case 2:
		return sign + g.specs[g.rng.IntN(len(g.specs))].Name
	case 3:
		return sign + g.pick("get", "select", "cluster", "sentinel", "script", "redfence", "debug", "xinfo") +
			g.pick("", "|a", "|A)", "|(", "|\xff", "|İ", "|nodes", "|countkeysinslot", "|load", "|verify", "|stream", "|a|b", "|")
	}
	return g.patternRule()
}
