package fsm

import (
	"strings"

	"github.com/redfence/redfence/fsm/internal/ascii"
	"github.com/redfence/redfence/fsm/internal/command"
	"github.com/redfence/redfence/fsm/internal/rule"
	"github.com/redfence/redfence/fsm/internal/scriptcache"
	"github.com/redfence/redfence/fsm/reply"
	"github.com/redfence/redfence/fsm/script"
)

// The commands for scripts. script_run.go is a script's side of the state machine
// while it runs, package scriptcache the cache.

var scriptRows = []row{
	{run: runEval, Spec: &Spec{
		Name: "eval", Arity: -3, Flags: NoScript | MayReplicate | MovableKeys | Script,
		Group: "scripting", Since: "2.6.0", Args: "script numkeys [key ...] [arg ...]", Summary: "Execute a Lua script server side",
	}},
	{run: runEvalSHA, Spec: &Spec{
		Name: "evalsha", Arity: -3, Flags: NoScript | MayReplicate | MovableKeys | Script,
		Group: "scripting", Since: "2.6.0", Args: "sha1 numkeys [key ...] [arg ...]", Summary: "Execute a Lua script server side",
	}},
	{run: runEval, Spec: &Spec{
		Name: "eval_ro", Arity: -3, Flags: NoScript | Read | MovableKeys | Script,
		Group: "scripting", Since: "7.0.0", Args: "script numkeys [key ...] [arg ...]", Summary: "Execute a read-only Lua script server side",
	}},
	{run: runEvalSHA, Spec: &Spec{
		Name: "evalsha_ro", Arity: -3, Flags: NoScript | Read | MovableKeys | Script,
		Group: "scripting", Since: "7.0.0", Args: "sha1 numkeys [key ...] [arg ...]", Summary: "Execute a read-only Lua script server side",
	}},
	{run: runContainer, Spec: &Spec{
		Name: "script", Arity: -2, Group: "scripting", Since: "2.6.0", Args: "subcommand [arg ...]",
		Summary: "A container for Lua scripts management commands",
	}},
	{run: runScriptLoad, Spec: &Spec{
		Name: "script|load", Arity: 3, Flags: NoScript | Script,
		Group: "scripting", Since: "2.6.0", Args: "script", Summary: "Load the specified Lua script into the script cache",
	}},
	{run: runScriptExists, Spec: &Spec{
		Name: "script|exists", Arity: -3, Flags: NoScript | Read,
		Group: "scripting", Since: "2.6.0", Args: "sha1 [sha1 ...]", Summary: "Check existence of scripts in the script cache",
	}},
	{run: runScriptFlush, Spec: &Spec{
		Name: "script|flush", Arity: -2, Flags: NoScript,
		Group: "scripting", Since: "2.6.0", Args: "[ASYNC | SYNC]", Summary: "Remove all the scripts from the script cache",
	}},
	{run: runScriptHelp, Spec: &Spec{
		Name: "script|help", Arity: 2, Flags: Read,
		Group: "scripting", Since: "5.0.0", Summary: "Show helpful text about the different subcommands",
	}},
}

// runContainer answers a container command of the log that names no subcommand.
// Resolve refuses those before they get there.
func runContainer(c *call) reply.Value { return WrongArity(c.spec.Name) }

// shaLen is the length of a SHA1 in hexadecimal.
const shaLen = 40

// scriptKeys splits what follows numkeys into KEYS and ARGV.
func scriptKeys(args []string) (keys, rest []string, bad reply.Value) {
	n, ok := ParseInt(args[2])
	switch {
	case !ok:
		return nil, nil, errNotInteger
	case n > int64(len(args)-3):
		return nil, nil, reply.Err("ERR Number of keys can't be greater than number of args")
	case n < 0:
		return nil, nil, reply.Err("ERR Number of keys can't be negative")
	}
	return args[3 : 3+n], args[3+n:], reply.Value{}
}

func runEval(c *call) reply.Value {
	keys, rest, bad := scriptKeys(c.args)
	if bad.IsError() {
		return bad
	}
	item := c.s.scripts.Use(script.SHA1(c.args[1]), c.scriptUser())
	if item == nil {
		item = c.compile(c.args[1])
		if item.Fault != "" {
			return reply.Err(item.Fault)
		}
		c.addScript(item)
	}
	return c.runScript(item.Program, keys, rest)
}

// scriptUser returns the command's user for the script cache. Without rule.ScriptsGrouped all users are one.
func (c *call) scriptUser() string {
	if !c.s.has(rule.ScriptsGrouped) {
		return ""
	}
	return c.client.User
}

// addScript puts a script into the cache, within the bounds of the entry at hand.
func (c *call) addScript(item *scriptcache.Script) {
	s, sc := c.s, &c.s.scripts
	item.User = strings.Clone(c.scriptUser())
	sc.Add(item)
	for sc.Len() > ScriptCacheEntries || sc.Bytes() > ScriptCacheBytes && s.has(rule.ProgramsCounted) || sc.TextBytes() > ScriptTextsMax {
		if s.has(rule.ScriptsGrouped) {
			sc.Evict(item, sc.Len() <= ScriptCacheEntries)
		} else {
			sc.EvictEvalFirst()
		}
	}
}

// compileScript compiles a text. One with a fault must not be put into the cache.
func compileScript(text string) *scriptcache.Script {
	c := &scriptcache.Script{SHA: script.SHA1(text), Text: strings.Clone(text)}
	program, err := script.Compile(c.Text, scriptLimits)
	if err != nil {
		c.Fault = err.Error()
	}
	c.Program = program
	return c
}

// compileSteps is what it costs to compile one byte.
const compileSteps = 16

// compile compiles a text that is not in the cache, and charges for it.
func (c *call) compile(text string) *scriptcache.Script {
	c.Steps += c.ByRule(0, compileSteps*len(text))
	return compileScript(text)
}

func runEvalSHA(c *call) reply.Value {
	if len(c.args[1]) != shaLen {
		return errNoScript
	}
	keys, rest, bad := scriptKeys(c.args)
	if bad.IsError() {
		return bad
	}
	item := c.s.scripts.Use(ascii.Lower(c.args[1]), c.scriptUser())
	if item == nil {
		return errNoScript
	}
	return c.runScript(item.Program, keys, rest)
}

func runScriptLoad(c *call) reply.Value {
	item := c.compile(c.args[2])
	if item.Fault != "" {
		return reply.Err(item.Fault)
	}
	item.Loaded = true
	c.addScript(item)
	return reply.String(item.SHA)
}

func runScriptExists(c *call) reply.Value {
	found := make([]reply.Value, len(c.args)-2)
	for i, sha := range c.args[2:] {
		found[i] = reply.Truth(c.s.scripts.Has(ascii.Lower(sha)))
	}
	return reply.List(found...)
}

func runScriptFlush(c *call) reply.Value {
	if len(c.args) > 3 || len(c.args) == 3 && !ascii.Is(c.args[2], "async") && !ascii.Is(c.args[2], "sync") {
		return reply.Err("ERR SCRIPT FLUSH only support SYNC|ASYNC option")
	}
	c.s.scripts.Reset()
	return reply.OK
}

const scriptHelp = `SCRIPT <subcommand> [<arg> [value] [opt] ...]. Subcommands are:
EXISTS <sha1> [<sha1> ...]
    Return information about the existence of the scripts in the script cache.
FLUSH [ASYNC|SYNC]
    Flush the Lua scripts cache of the cluster. Both modes are the same.
KILL
    Kill the currently executing Lua script: none ever is when this is read.
LOAD <script>
    Load a script into the scripts cache of the cluster without executing it.
HELP
    Prints this help.`

func runScriptHelp(*call) reply.Value { return command.Help(scriptHelp) }
