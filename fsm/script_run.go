package fsm

import (
	"strings"

	"github.com/redfence/redfence/fsm/acl"
	"github.com/redfence/redfence/fsm/internal/ascii"
	"github.com/redfence/redfence/fsm/internal/rule"
	"github.com/redfence/redfence/fsm/reply"
	"github.com/redfence/redfence/fsm/script"
)

// scriptRun is one script while it runs: the script.Host that its redis.call
// reaches. What SELECT chooses holds for this script only.
type scriptRun struct {
	inner    call        // the command that the script is calling
	role     *scriptRole // nil unless the script is observed
	args     []string    // ARGV
	found    *record     // by the last EXISTS
	version  uint64      // State.version when the script began
	noMemory bool        // State.isFull was true when the script began
	allowOOM bool
	wrote    bool // and so may go on writing, as in Redis
	denied   bool // a command was refused to its user
}

// runScript runs a compiled script as this command. One that passes its budget
// is undone whole; one that fails by itself keeps what it wrote.
func (c *call) runScript(p *script.Program, keys, args []string) reply.Value {
	readOnly := c.spec.Has(Read)
	noMemory := c.s.isFull()
	if p.Flags.Shebang {
		if readOnly && !p.Flags.NoWrites {
			return reply.Err("ERR Can not execute a script with write flag using *_ro command.")
		}
		if noMemory && !p.Flags.AllowOOM && !p.Flags.NoWrites {
			return errOutOfMemory
		}
	}
	run := &c.s.script // one at a time, and nothing is kept of it
	defer func() { *run = scriptRun{} }()
	run.noMemory, run.allowOOM, run.version, run.args = noMemory, p.Flags.AllowOOM, c.s.version, args
	if c.s.Observes && !readOnly {
		run.role = c.s.observer.roleOf(p)
	}
	run.inner.reset(c.s, c.db, c.client)
	run.inner.proxied = c.proxied
	start := c.s.savepoint()
	limits := c.scriptLimits()
	res := c.s.engine.Run(script.Call{
		Program: p, Keys: keys, Args: args, Seed: c.s.draw(), ReadOnly: readOnly, Version3: !c.s.has(rule.FullCosts), Users: c.s.has(rule.UsersDefined),
		ServerAlias: c.s.has(rule.ServerAliased),
	}, run, limits)
	c.cost += res.Instructions
	c.Steps += run.inner.Steps
	c.hits += run.inner.hits
	c.misses += run.inner.misses
	if run.inner.timed && c.s.has(rule.TimePasses) {
		// An entry has one time for all its commands, but rate limiters name each call by its own.
		c.s.clock.wall++
	}
	if res.OverBudget {
		c.s.rollback(start)
		return c.overBudget(p, res.Value, limits.Instructions-res.Instructions)
	}
	// node-redlock's scripts look before they write, so that no SET NX is refused to
	// them; their first argument is the lock's value. Who extends a lock writes.
	if len(args) > 0 && !run.wrote {
		run.inner.noteQuorumAsked(run.found, args[0])
	}
	if run.role != nil && !run.denied {
		c.observeScript(keys, args, start)
	}
	if g := run.inner.grant; g != 0 && (c.grant == 0 || g < c.grant) {
		c.grant = g
	}
	return res.Value
}

func textBytes(texts []string) (n int) {
	for _, t := range texts {
		n += len(t)
	}
	return n
}

// callCost is what one redis.call costs beside what it visits: finding the row,
// checking, and the undo list.
const callCost = 10

// Call executes one command of the script.
func (r *scriptRun) Call(args []string, b *script.Budget) reply.Value {
	r.inner.Budget = b
	// Looking at a text takes time, and what a write copies of it stays until the script has
	// ended, in the undo list and in events, however often the script names the same one.
	if !b.Spend(callCost+int64(r.inner.ByRule(0, textBytes(args)/script.BytesPerStep))) && r.inner.s.has(rule.FullCosts) {
		return reply.Null // which nobody sees: the script has ended
	}
	name := ascii.Lower(args[0])
	spec := r.row(name, args)
	if spec != nil && !r.inner.s.has(spec.Added) {
		return reply.Err(spec.Text)
	}
	if spec != nil && spec.Where == FrontEnd && scriptOnly[name] != nil {
		if v := r.refusedInScript(spec, args); v.IsError() {
			return v
		}
		return scriptOnly[name](r, args)
	}
	switch {
	case spec == nil || strings.HasPrefix(name, "_") || strings.Contains(name, "|"):
		return errUnknownScript
	case name == "debug":
		return errDebugInScript
	case spec.Where == Absent:
		return reply.Err(spec.Text) // which says why
	case !r.inner.s.arityFits(spec, len(args)):
		return errScriptArity
	case spec.Has(NoScript) || spec.Where != StateMachine:
		return errNotInScript
	}
	if v := r.refusedInScript(spec, args); v.IsError() {
		return v
	}
	switch {
	case b.ReadOnly() && spec.Flags&(Write|MayReplicate) != 0:
		return errReadOnly
	case spec.Has(DenyOOM) && r.noMemory && !r.wrote && !r.allowOOM:
		return errOutOfMemory
	}
	r.wrote = r.wrote || spec.Has(Write)
	changes := len(r.inner.s.undo)
	v := r.inner.perform(spec, args)
	r.inner.chargeCopies(changes)
	r.inner.s.compactUndo(changes, r.version)
	if name == "exists" && len(args) == 2 {
		r.found = r.inner.s.live(r.inner.stored(args[1]))
	}
	return v
}

// row returns the row of a command as the entry at hand has it. CLUSTER had no subcommands before rule.NodesListed.
func (r *scriptRun) row(name string, args []string) *row {
	if name == "cluster" && !r.inner.s.has(rule.NodesListed) {
		return byName[name]
	}
	return byName[name].named(args)
}

// Permits tells redis.acl_check_cmd whether the user may run a command.
func (r *scriptRun) Permits(args []string) (permitted, known bool) {
	spec := r.row(ascii.Lower(args[0]), args)
	if spec == nil || spec.Where == Absent || strings.HasPrefix(spec.Name, "_") || !r.inner.s.arityFits(spec, len(args)) || !r.inner.s.has(spec.Added) {
		return false, false
	}
	reason, _ := r.inner.allowed(spec, args)
	return reason == acl.Permitted, true
}

// Log hands a line of redis.log to the node.
func (r *scriptRun) Log(level int, text string) {
	if r.inner.s.ScriptLog != nil {
		r.inner.s.ScriptLog(level, text)
	}
}

// scriptOnly are the commands that a connection's own node answers, but that
// scripts may call, too.
var scriptOnly = map[string]func(*scriptRun, []string) reply.Value{
	"select": (*scriptRun).selectDB,
	"ping":   (*scriptRun).ping,
	"echo":   (*scriptRun).echo,
}

func (r *scriptRun) selectDB(args []string) reply.Value {
	if len(args) != 2 {
		return errScriptArity
	}
	db, bad := r.inner.database(args[1])
	if bad.IsError() {
		return bad
	}
	r.inner.db = db
	return reply.OK
}

func (r *scriptRun) ping(args []string) reply.Value {
	switch len(args) {
	case 1:
		return reply.Simple("PONG")
	case 2:
		return reply.String(args[1])
	}
	return WrongArity("ping")
}

func (r *scriptRun) echo(args []string) reply.Value {
	if len(args) != 2 {
		return errScriptArity
	}
	return reply.String(args[1])
}
