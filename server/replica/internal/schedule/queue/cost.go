package queue

import (
	"hash/maphash"
	"slices"
	"strings"
	"sync"

	"github.com/redfence/redfence/fsm"
	"github.com/redfence/redfence/server/internal/memory"
	"github.com/redfence/redfence/server/replica/internal/schedule"
)

// Costs records the cost of each script's last runs, so that a hundred clients with endless loops share the node with all others. A
// script that has not run yet is expected to cost what the last new scripts of its user did: some clients write values into the text.
type Costs struct {
	mu       sync.Mutex
	scripts  maphash.Seed
	users    maphash.Seed
	seen     map[uint64]cost // by the hash of the script's text or SHA1, or of the user's name
	previous map[uint64]cost // the generation before: together they limit the size of the table
}

type cost struct {
	instructions int64
	reply        int64 // bytes: see memory.OfValue
}

// expectation is what is known of commands before they run. Commands with large replies are not sent while the budget of replies is
// full: the answers of an entry can't be made a second time, so there must be room for them.
type expectation struct {
	instructions int64
	large        bool // a reply may be large
	guessed      bool // a script has not run yet
}

func (e *expectation) add(other expectation) {
	*e = expectation{e.instructions + other.instructions, e.large || other.large, e.guessed || other.guessed}
}

func newCosts() *Costs {
	return &Costs{scripts: maphash.MakeSeed(), users: maphash.MakeSeed(), seen: map[uint64]cost{}}
}

// Weigh prepares a request for Queue.Push.
func (c *Costs) Weigh(r *Request) {
	r.size = 64 + r.Client.Size()
	for i := range r.Cmds {
		r.size += r.Cmds[i].Size()
	}
	c.estimate(r)
}

// Together returns how many of a user's commands may travel in one batch, at least one.
func (c *Costs) Together(user string, cmds []fsm.Command) int {
	if len(cmds) == 1 {
		return 1
	}
	weight := 0
	for i := range cmds {
		weight += cmds[i].Size() + int(c.of(user, &cmds[i]).instructions)*schedule.InstructionWeight
		if i > 0 && weight > fsm.BatchBytes {
			return i
		}
	}
	return len(cmds)
}

// Learn records the costs of a request's commands.
func (c *Costs) Learn(r *Request, answers []fsm.Answer) {
	for i := range r.Cmds {
		if r.guessed || r.cost > 0 || answers[i].Cost > 0 {
			c.note(r.Client.User, &r.Cmds[i], &answers[i])
		}
	}
}

// estimate sets the expected cost and the weight of a request.
func (c *Costs) estimate(r *Request) {
	var e expectation
	for i := range r.Cmds {
		e.add(c.of(r.Client.User, &r.Cmds[i]))
	}
	r.cost, r.large, r.guessed = e.instructions, e.large, e.guessed
	r.weight = r.size + int(r.cost)*schedule.InstructionWeight
	if r.tooCostly {
		r.weight = max(r.weight, schedule.InFlightWeight)
	}
}

// of returns what is expected of a user's command.
func (c *Costs) of(user string, cmd *fsm.Command) (e expectation) {
	if cmd.Senders != nil {
		return expectation{instructions: min(c.ofArgs(user, cmd.Args).instructions, fsm.PooledStepsMax) * int64(len(cmd.Senders))}
	}
	if cmd.Exec == nil {
		return c.ofArgs(user, cmd.Args)
	}
	for i := range cmd.Exec.Commands {
		e.add(c.ofArgs(user, cmd.Exec.Commands[i].Args))
	}
	return e
}

// returnsValue are the writing commands that return values. All others return a number or a status.
var returnsValue = map[string]bool{
	"getset": true, "getdel": true, "getex": true, "hgetdel": true, "hgetex": true, "lpop": true, "rpop": true, "lmpop": true, "lmove": true,
	"rpoplpush": true, "spop": true, "zpopmin": true, "zpopmax": true, "zmpop": true,
	"blpop": true, "brpop": true, "blmpop": true, "blmove": true, "brpoplpush": true, "bzpopmin": true, "bzpopmax": true, "bzmpop": true,
}

func (c *Costs) ofArgs(user string, args []string) expectation {
	if len(args) == 0 {
		return expectation{}
	}
	spec := fsm.Find(args[0])
	switch {
	case spec == nil:
		return expectation{}
	case spec.Has(fsm.Script) && len(args) > 1 && args[1] != "":
		return c.ofScript(user, args[1])
	case spec.Name == "set":
		return expectation{large: slices.ContainsFunc(args[min(3, len(args)):], func(a string) bool { return strings.EqualFold(a, "get") })}
	}
	return expectation{large: spec.Has(fsm.Read) || returnsValue[spec.Name]}
}

func (c *Costs) ofScript(user, script string) expectation {
	key := maphash.String(c.scripts, script)
	c.mu.Lock()
	defer c.mu.Unlock()
	r, known := c.find(key)
	if !known {
		var ok bool
		r, ok = c.find(maphash.String(c.users, user))
		if !ok {
			r = cost{schedule.FirstScript, memory.Free + 1}
		}
	}
	return expectation{r.instructions, r.reply > memory.Free, !known}
}

// find returns a row of the table. The lock is held.
func (c *Costs) find(key uint64) (r cost, ok bool) {
	r, ok = c.seen[key]
	if !ok {
		r, ok = c.previous[key]
	}
	return r, ok
}

// note records the cost of a user's command that has run.
func (c *Costs) note(user string, cmd *fsm.Command, a *fsm.Answer) {
	if fsm.Deferred(a) { // it was stopped early, so its cost would lower the estimate
		return
	}
	now := cost{a.Cost, memory.OfValue(&a.Value)}
	if senders := int64(len(cmd.Senders)); senders > 0 {
		if len(a.Value.Elems) < len(cmd.Senders) { // likewise
			return
		}
		now = cost{now.instructions / senders, now.reply / senders}
	}
	if cmd.Exec == nil {
		c.noteScript(user, scriptOf(cmd.Args), now)
		return
	}
	for i := range cmd.Exec.Commands {
		c.noteScript(user, scriptOf(cmd.Exec.Commands[i].Args), now)
	}
}

func (c *Costs) noteScript(user, script string, now cost) {
	if script == "" {
		return
	}
	key := maphash.String(c.scripts, script)
	c.mu.Lock()
	defer c.mu.Unlock()
	if known := c.update(key, now); !known {
		c.update(maphash.String(c.users, user), now)
	}
}

// update puts a cost into a row, and returns false if the row is new. An expected cost falls slowly, since the next arguments may be the
// expensive ones again. The lock is held.
func (c *Costs) update(key uint64, now cost) (known bool) {
	before, known := c.find(key)
	if len(c.seen) >= schedule.GenerationMax {
		c.previous, c.seen = c.seen, map[uint64]cost{}
	}
	c.seen[key] = cost{
		max(now.instructions, before.instructions-before.instructions/8),
		max(now.reply, before.reply-before.reply/8),
	}
	return known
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
