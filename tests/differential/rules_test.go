package differential

import (
	"bufio"
	"crypto/sha1"
	"encoding/hex"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/redfence/redfence/fsm"
	"github.com/redfence/redfence/internal/testenv/resptest"
)

// toleranceMillis is by how much what a lease has left may differ: both servers
// are asked in the same instant, but start the lease and answer one after the other.
const toleranceMillis = 5000

// rule says how the answers of a row are compared when they aren't the same bytes.
type rule struct {
	why  string
	same func(args []string, redis, redfence *answer) bool
}

// own is the rule for what a server tells of itself.
var own = rule{"what a server tells of itself: the same kind of reply", sameKind}

// clientLine is the rule for what is told of connections.
var clientLine = rule{"the same fields, since Redis 7.2 the library's, and in the list a proxy's", func(args []string, redis, redfence *answer) bool {
	fields := func(a *answer) (names []string) {
		line, _, _ := strings.Cut(strings.TrimPrefix(a.Text, "txt:"), "\n")
		if strings.EqualFold(args[1], "list") { // drivers refuse further fields only in CLIENT INFO
			line, _, _ = strings.Cut(line, " proxy-host=")
		}
		for _, field := range strings.Fields(line) {
			if name, _, _ := strings.Cut(field, "="); !strings.HasPrefix(name, "lib-") {
				names = append(names, name)
			}
		}
		return names
	}
	return sameKind(args, redis, redfence) && slices.Equal(fields(redis), fields(redfence))
}}

// ruleText is the rule for descriptions of users. ACL DRYRUN compares what they may do.
var ruleText = rule{"Redis 7.0 shows other rules for the same commands", sameKind}

// unknownCommand is the rule for ACL DRYRUN of a command that only Redis has.
var unknownCommand = rule{"Redfence doesn't have the command", func(args []string, _, redfence *answer) bool {
	return len(args) > 3 && redfence.Text == "ERR Command '"+args[3]+"' not found" &&
		!slices.ContainsFunc(fsm.Table(), func(s *fsm.Spec) bool { return s.Where != fsm.Absent && strings.EqualFold(s.Name, args[3]) })
}}

// storedUsers is the rule for the commands about a file of users.
var storedUsers = rule{"the cluster stores users: each says why it uses no file", func(_ []string, redis, redfence *answer) bool {
	return redis.IsError() && redfence.IsError()
}}

// help is the rule for the texts that list subcommands.
var help = rule{"each lists the subcommands that it has", sameKind}

// unordered is the rule for members of sets.
var unordered = rule{"a set has no order", func(_ []string, redis, redfence *answer) bool {
	return redis.Kind == redfence.Kind && slices.Equal(sorted(redis), sorted(redfence))
}}

// drawn is the rule for elements drawn at random.
var drawn = rule{"drawn at random: as many of the same form", func(_ []string, redis, redfence *answer) bool {
	return sameForm(redis, redfence)
}}

func sameForm(a, b *answer) bool {
	return a.Kind == b.Kind && slices.EqualFunc(a.Elems, b.Elems, func(x, y answer) bool { return sameForm(&x, &y) })
}

// scripted is the rule for what scripts return.
var scripted = rule{"errors raised inside Lua: first word and class; a map in a Lua table has no order", func(args []string, redis, redfence *answer) bool {
	return sameClass(args, redis, redfence) || returnsMap(args) && redis.Kind == redfence.Kind && (redis.Kind == '*' || redis.Kind == '%') &&
		slices.Equal(mapFields(redis), mapFields(redfence))
}}

// TestMapOfAScriptHasNoOrder checks that rule in RESP2 and RESP3: the order may differ, the values may not.
func TestMapOfAScriptHasNoOrder(t *testing.T) {
	args := []string{"eval", mapScript, "1", "k", "hgetall", "k"}
	for _, head := range []string{"*4", "%2"} {
		parse := func(elems string) *answer {
			a, err := resptest.Read(bufio.NewReader(strings.NewReader(strings.ReplaceAll(head+" "+elems+" ", " ", "\r\n"))))
			if err != nil {
				t.Fatal(err)
			}
			return &a
		}
		want := parse("+a +1 +b +2")
		if !scripted.same(args, want, parse("+b +2 +a +1")) || scripted.same(args, want, parse("+b +1 +a +2")) {
			t.Errorf("%s: the rule must ignore the order of fields, and nothing else", head)
		}
	}
}

// returnsMap returns true if a command runs mapScript with HGETALL.
func returnsMap(args []string) bool {
	sum := sha1.Sum([]byte(mapScript))
	isScript := args[1] == mapScript || strings.EqualFold(args[1], hex.EncodeToString(sum[:]))
	return isScript && slices.ContainsFunc(args[2:], func(arg string) bool { return strings.EqualFold(arg, "hgetall") })
}

// mapFields returns the fields of a map with their values, sorted.
func mapFields(a *answer) []string {
	var out []string
	for pair := range slices.Chunk(a.Elems, 2) {
		out = append(out, pair[0].Raw+pair[len(pair)-1].Raw)
	}
	slices.Sort(out)
	return out
}

// rules are all the ways in which answers may differ.
var rules = map[string]rule{
	"hello": own, "info": own, "client|id": own, "client|info": clientLine, "client|list": clientLine, "role": own,
	"command": own, "command|count": own, "command|list": own, "command|docs": own, "command|info": own,
	"memory|stats": own, "memory|doctor": own, "latency|doctor": own, "slowlog|get": own, "slowlog|len": own, "module|list": own,
	"command|getkeys":         {"what is wrong with a command may be told in another order", sameKeys},
	"command|getkeysandflags": {"the table says of a key only whether it is read or written", sameKeys},
	"config|set":              {"a setting that can't be changed: Redfence says why", sameFailure},
	"latency|histogram":       own,
	"acl|log":                 own, "acl|load": storedUsers, "acl|save": storedUsers, "acl|cat": own, "acl|genpass": {"drawn at random", sameKind},
	"acl|getuser": ruleText, "acl|list": ruleText, "acl|dryrun": unknownCommand,
	"wait":     {"a Redis alone has no replicas, of three nodes a majority has it: a count both times", sameKind},
	"acl|help": help, "function|help": help, "client|help": help, "command|help": help, "config|help": help, "latency|help": help,
	"memory|help": help, "module|help": help, "pubsub|help": help, "script|help": help, "slowlog|help": help,
	"ttl":         {"a time that runs, within the tolerance", closeTo(1000)},
	"pttl":        {"a time that runs, within the tolerance", closeTo(1)},
	"expiretime":  {"counted from now, within the tolerance", closeTo(1000)},
	"pexpiretime": {"counted from now, within the tolerance", closeTo(1)},
	"keys":        {"Redis lists keys in the order of its hash table, Redfence sorted", sameElements},
	"scan":        {"Redis lists keys in the order of its hash table, Redfence sorted", sameScan},
	"randomkey":   {"drawn at random: a key where the other has one", sameKind},
	"time":        {"the time, within the tolerance", sameTime},
	"smembers":    unordered, "sinter": unordered, "sunion": unordered, "sdiff": unordered, "spop": unordered,
	"sscan":      {"a set has no order", sameScan},
	"hrandfield": drawn, "srandmember": drawn, "zrandmember": drawn,
	"object|encoding": {"Redis shows how a value came to be (raw after APPEND), Redfence how it could be stored",
		sameKind},
	"object|refcount": {"Redis shares small integers", sameKind},
	"object|idletime": {"access times are not kept: an error where Redis has a number", func(_ []string, redis, redfence *answer) bool {
		return redis.Kind == ':' && redfence.IsError()
	}},
	"memory|usage": {"each counts bytes its own way: a number where the other has one", sameKind},
	"eval":         scripted, "evalsha": scripted, "eval_ro": scripted, "evalsha_ro": scripted,
	"script|load": {"errors of the Lua compiler: first word and class", sameClass},
}

// longestMillis is about the longest lease that Redfence tells from a longer
// one: 290,000 years. It counts microseconds where Redis counts milliseconds.
const longestMillis = 9_200_000_000_000_000

// closeTo compares times in a unit of so many milliseconds.
func closeTo(unit int64) func([]string, *answer, *answer) bool {
	return func(_ []string, redis, redfence *answer) bool {
		a, ok1 := redis.Int()
		b, ok2 := redfence.Int()
		near := max(a-b, b-a) <= toleranceMillis/unit || min(a, b) > longestMillis/unit
		return ok1 && ok2 && a > 0 && b > 0 && near
	}
}

func sorted(a *answer) []string {
	var out []string
	for _, e := range a.Elems {
		out = append(out, e.Raw)
	}
	slices.Sort(out)
	return out
}

func sameElements(_ []string, redis, redfence *answer) bool {
	return redis.Kind == '*' && redfence.Kind == '*' && slices.Equal(sorted(redis), sorted(redfence))
}

// sameScan compares what a whole scan found. From a number that no SCAN gave
// only the form of the answer is the same.
func sameScan(args []string, redis, redfence *answer) bool {
	if strings.Trim(args[1], "0") != "" {
		return redis.Kind == '*' && redfence.Kind == '*'
	}
	return len(redis.Elems) == 2 && len(redfence.Elems) == 2 && redis.Elems[0].Raw == redfence.Elems[0].Raw &&
		sameElements(nil, &redis.Elems[1], &redfence.Elems[1])
}

func sameKind(_ []string, redis, redfence *answer) bool {
	return redis.Kind == redfence.Kind && !redis.IsError() && (redis.Raw == "$-1\r\n") == (redfence.Raw == "$-1\r\n")
}

func sameTime(_ []string, redis, redfence *answer) bool {
	return len(redis.Elems) == 2 && len(redfence.Elems) == 2 && redis.Elems[0].Kind == '$' && redfence.Elems[1].Kind == '$'
}

// sameKeys compares the first of each pair. What is wrong with a command may be
// told in another order.
func sameKeys(_ []string, redis, redfence *answer) bool {
	if redis.IsError() {
		return redfence.IsError()
	}
	return slices.EqualFunc(redis.Elems, redfence.Elems, func(a, b answer) bool {
		return len(a.Elems) > 0 && len(b.Elems) > 0 && a.Elems[0].Raw == b.Elems[0].Raw
	})
}

func sameFailure(_ []string, redis, redfence *answer) bool {
	a, _, _ := strings.Cut(redis.Text, " - ")
	b, _, _ := strings.Cut(redfence.Text, " - ")
	return redis.IsError() && redfence.IsError() && a == b
}

// sameClass compares errors by their first word and by what they are about: the
// compiler, a line of the script, a command that it called.
func sameClass(_ []string, redis, redfence *answer) bool {
	return redis.IsError() && redfence.IsError() && class(redis.Text) == class(redfence.Text)
}

func class(text string) string {
	word, rest, _ := strings.Cut(text, " ")
	switch {
	case strings.HasPrefix(rest, "Error compiling script"):
		return word + " compile"
	case strings.Contains(rest, "user_script:") && strings.Contains(rest, " script: "):
		return word + " raised"
	}
	return text
}

// ownLimits spells an answer of Redis with Redfence's name for the limit of a
// string: Redis says the setting, Redfence the bytes. Both have it at 8 MiB here.
func ownLimits(a *answer) string {
	const setting, bytes = "(proto-max-bulk-len)", "(8388608 bytes)"
	if len(a.Elems) == 0 {
		if a.Kind != '$' || !strings.HasSuffix(a.Text, setting) {
			return strings.Replace(a.Raw, setting, bytes, 1)
		}
		text := strings.Replace(a.Text, setting, bytes, 1)
		return fmt.Sprintf("$%d\r\n%s\r\n", len(text), text)
	}
	raw := a.Raw[:strings.IndexByte(a.Raw, '\n')+1]
	for i := range a.Elems {
		raw += ownLimits(&a.Elems[i])
	}
	return raw
}

// notCompared are the rows that aren't sent to both servers, with the reason.
// Rows that Redfence lacks on purpose are counted apart.
var notCompared = map[string]string{
	"client|setinfo": "came with Redis 7.2", "client|no-touch": "came with Redis 7.2",
	"waitaof":      "came with Redis 7.2",
	"client|pause": "refused on purpose: a node that others rely on does not stop answering",
}

// reasonFor says why a row isn't compared, "" if it must be.
func reasonFor(s *fsm.Spec) string {
	switch {
	case s.Where == fsm.Absent:
		return "Redfence lacks it on purpose: its error is of its own"
	case strings.HasPrefix(s.Name, "_"):
		return "not for clients"
	case s.Since == "redfence":
		return "Redfence's own"
	case s.Group == "cluster" || s.Group == "sentinel":
		return "the reference is neither a cluster nor a Sentinel: transcripts of package server compare them with both"
	case slices.ContainsFunc(fsm.Table(), func(o *fsm.Spec) bool { return strings.HasPrefix(o.Name, s.Name+"|") }):
		return "a container: its subcommands are compared"
	}
	if comparedWithNewer(s.Name) != "" {
		return "newer than Redis 7.0: see TestNewerReplies"
	}
	return notCompared[s.Name]
}
