package producer

import (
	"hash/maphash"
	"slices"
	"strings"
	"sync"

	"github.com/redfence/redfence/fsm"
	"github.com/redfence/redfence/server/memory"
)

const (
	// expensiveScript is from how many instructions on a script counts as expensive: a batch carries one of those.
	expensiveScript = 50_000
	// generationMax is how many scripts a generation of the cost table has.
	generationMax = 10_000
)

// costs records the cost of each script's last runs. A batch carries at most one script that is expensive or unknown, so that
// a hundred clients with endless loops share the node with all others.
type costs struct {
	mu       sync.Mutex
	seed     maphash.Seed
	seen     map[uint64]cost // by the hash of the script's text or SHA1
	previous map[uint64]cost // the generation before: together they limit the size of the table
}

type cost struct {
	instructions int64
	reply        int64 // bytes: see memory.OfValue
}

func newCosts() *costs { return &costs{seed: maphash.MakeSeed(), seen: map[uint64]cost{}} }

// unknown is the expected cost of a script that has never run.
var unknown = cost{expensiveScript, memory.Free + 1}

// estimate sets the expected cost of a request, and whether its replies may be large.
func (c *costs) estimate(r *request) {
	r.cost, r.large = 0, false
	for i := range r.cmds {
		cost, large := c.of(&r.cmds[i])
		r.cost, r.large = r.cost+cost, r.large || large
	}
}

// of returns the expected instructions of a command's scripts, and whether its reply may be large. Commands with large
// replies are not sent while the budget of replies is full: the answers of an entry can't be made a second time, so there must
// be room for them.
func (c *costs) of(cmd *fsm.Command) (instructions int64, large bool) {
	if cmd.Exec == nil {
		return c.ofArgs(cmd.Args)
	}
	for i := range cmd.Exec.Commands {
		n, l := c.ofArgs(cmd.Exec.Commands[i].Args)
		instructions, large = instructions+n, large || l
	}
	return instructions, large
}

// returnsValue are the writing commands that return values. All others return a number or a status.
var returnsValue = map[string]bool{
	"getset": true, "getdel": true, "getex": true, "hgetdel": true, "hgetex": true, "lpop": true, "rpop": true, "lmpop": true, "lmove": true,
	"rpoplpush": true, "spop": true, "zpopmin": true, "zpopmax": true, "zmpop": true,
	"blpop": true, "brpop": true, "blmpop": true, "blmove": true, "brpoplpush": true, "bzpopmin": true, "bzpopmax": true, "bzmpop": true,
}

func (c *costs) ofArgs(args []string) (instructions int64, large bool) {
	if len(args) == 0 {
		return 0, false
	}
	spec := fsm.Find(args[0])
	switch {
	case spec == nil:
		return 0, false
	case spec.Has(fsm.Script) && len(args) > 1 && args[1] != "":
		r := c.ofScript(args[1])
		return r.instructions, r.reply > memory.Free
	case spec.Name == "set":
		return 0, slices.ContainsFunc(args[min(3, len(args)):], func(a string) bool { return strings.EqualFold(a, "get") })
	}
	return 0, spec.Has(fsm.Read) || returnsValue[spec.Name]
}

func (c *costs) ofScript(script string) cost {
	key := maphash.String(c.seed, script)
	c.mu.Lock()
	defer c.mu.Unlock()
	if r, ok := c.seen[key]; ok {
		return r
	}
	if r, ok := c.previous[key]; ok {
		return r
	}
	return unknown
}

// note records the cost of a command that has run. The expected cost of a script falls slowly, since its next arguments may
// be the expensive ones again.
func (c *costs) note(cmd *fsm.Command, a *fsm.Answer) {
	now := cost{a.Cost, memory.OfValue(&a.Value)}
	if cmd.Exec == nil {
		c.noteScript(scriptOf(cmd.Args), now)
		return
	}
	for i := range cmd.Exec.Commands {
		c.noteScript(scriptOf(cmd.Exec.Commands[i].Args), now)
	}
}

func (c *costs) noteScript(script string, now cost) {
	if script == "" {
		return
	}
	key := maphash.String(c.seed, script)
	c.mu.Lock()
	defer c.mu.Unlock()
	before, ok := c.seen[key]
	if !ok {
		before = c.previous[key]
	}
	if len(c.seen) >= generationMax {
		c.previous, c.seen = c.seen, map[uint64]cost{}
	}
	c.seen[key] = cost{
		max(now.instructions, before.instructions-before.instructions/8),
		max(now.reply, before.reply-before.reply/8),
	}
}

// scriptOf returns the script that a command names by its text or SHA1, "" if it runs none.
func scriptOf(args []string) string {
	if len(args) < 2 {
		return ""
	}
	if spec := fsm.Find(args[0]); spec == nil || !spec.Has(fsm.Script) {
		return ""
	}
	return args[1]
}
