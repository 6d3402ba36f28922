// Package catalog describes the command table to clients: COMMAND, HELP and ACL CAT. It has no mutable state.
package catalog

import (
	"fmt"
	"slices"
	"strings"
	"sync"

	"github.com/redfence/redfence/fsm"
	"github.com/redfence/redfence/fsm/reply"
	"github.com/redfence/redfence/server/internal/errs"
)

// NamesMax is how many commands one reply describes. There are fewer, but a request can repeat a name, and a description is a thousand
// times as long as its name.
const NamesMax = 1000

// table is the command table as clients see it. It never changes, so the replies about all
// of it are made once.
type table struct {
	all  []*fsm.Spec            // rows that clients can call
	rows []*fsm.Spec            // those without subcommands
	subs map[string][]*fsm.Spec // subcommands by the container's name
}

var commands = sync.OnceValue(func() *table {
	c := &table{subs: map[string][]*fsm.Spec{}}
	for _, spec := range fsm.Table() {
		if !callable(spec) {
			continue
		}
		c.all = append(c.all, spec)
		if container, _, sub := strings.Cut(spec.Name, "|"); sub {
			c.subs[container] = append(c.subs[container], spec)
		} else {
			c.rows = append(c.rows, spec)
		}
	}
	return c
})

var (
	allDescriptions = sync.OnceValue(func() reply.Value { return describeAll(commands().rows) })
	allDocs         = sync.OnceValue(func() reply.Value { return docsOf(commands().rows) })
)

func callable(spec *fsm.Spec) bool {
	return spec.Where != fsm.Absent && !strings.HasPrefix(spec.Name, "_")
}

// commandRow returns the row for an argument of COMMAND, "client" or "client|id", nil if there
// is none.
func commandRow(name string) *fsm.Spec {
	spec := fsm.Find(strings.ToLower(name))
	if spec == nil || !callable(spec) {
		return nil
	}
	return spec
}

// commandRows returns the rows for several names, nil for a name without a row.
func commandRows(names []string) ([]*fsm.Spec, reply.Value) {
	if len(names) > NamesMax {
		return nil, reply.Err(fmt.Sprintf("ERR more than %d commands are asked for at once", NamesMax))
	}
	rows := make([]*fsm.Spec, len(names))
	for i, name := range names {
		rows[i] = commandRow(name)
	}
	return rows, reply.Value{}
}

// Count executes COMMAND COUNT.
func Count([]string) reply.Value { return reply.Integer(int64(len(commands().rows))) }

// Info executes COMMAND and COMMAND INFO.
func Info(args []string) reply.Value {
	if len(args) <= 2 {
		return allDescriptions()
	}
	rows, refusal := commandRows(args[2:])
	if refusal.IsError() {
		return refusal
	}
	return describeAll(rows)
}

func describeAll(rows []*fsm.Spec) reply.Value {
	out := make([]reply.Value, len(rows))
	for i, spec := range rows {
		out[i] = reply.Null
		if spec != nil {
			out[i] = describeCommand(spec)
		}
	}
	return reply.List(out...)
}

// describeCommand returns a row as COMMAND shows it.
func describeCommand(spec *fsm.Spec) reply.Value {
	var keySpecs []reply.Value
	if spec.First > 0 {
		keySpecs = append(keySpecs, describeKeys(spec))
	}
	return reply.List(
		reply.String(spec.Name), reply.Integer(int64(spec.Arity)), words(flagWords(spec)),
		reply.Integer(int64(spec.First)), reply.Integer(int64(spec.Last)), reply.Integer(int64(spec.Step)),
		words(categories(spec)), reply.SetOf(), reply.SetOf(keySpecs...), describeAll(commands().subs[spec.Name]),
	)
}

// describeKeys returns the positions of a command's keys in Redis's form.
func describeKeys(spec *fsm.Spec) reply.Value {
	flag := "RO"
	if spec.Has(fsm.Write) {
		flag = "RW"
	}
	last := spec.Last
	if last > 0 {
		last -= spec.First // counted from the first key
	}
	return reply.Pairs(
		reply.String("flags"), words([]string{flag}),
		reply.String("begin_search"), reply.Pairs(
			reply.String("type"), reply.String("index"),
			reply.String("spec"), reply.Pairs(reply.String("index"), reply.Integer(int64(spec.First)))),
		reply.String("find_keys"), reply.Pairs(
			reply.String("type"), reply.String("range"),
			reply.String("spec"), reply.Pairs(
				reply.String("lastkey"), reply.Integer(int64(last)),
				reply.String("keystep"), reply.Integer(int64(spec.Step)),
				reply.String("limit"), reply.Integer(0))),
	)
}

// words returns a set of simple strings, as COMMAND has its flags.
func words(ss []string) reply.Value {
	out := reply.SetOf()
	for _, s := range ss {
		out.Elems = append(out.Elems, reply.Simple(s))
	}
	return out
}

var flagNames = []struct {
	flag fsm.Flags
	name string
}{
	{fsm.Write, "write"}, {fsm.Read, "readonly"}, {fsm.DenyOOM, "denyoom"}, {fsm.Admin, "admin"},
	{fsm.PubSub, "pubsub"}, {fsm.NoScript, "noscript"}, {fsm.Blocking, "blocking"}, {fsm.Loading, "loading"},
	{fsm.Loading, "stale"}, {fsm.Fast, "fast"}, {fsm.NoAuth, "no_auth"}, {fsm.MayReplicate, "may_replicate"},
	{fsm.NoMulti, "no_multi"}, {fsm.MovableKeys, "movablekeys"},
}

func flagWords(spec *fsm.Spec) []string {
	var out []string
	for _, f := range flagNames {
		if spec.Has(f.flag) {
			out = append(out, f.name)
		}
	}
	return out
}

// categories returns the ACL categories of a command as COMMAND shows them: those that Redis has.
func categories(spec *fsm.Spec) []string {
	var out []string
	for _, name := range spec.Categories() {
		if !slices.Contains(fsm.OwnCategories, name) {
			out = append(out, "@"+name)
		}
	}
	return out
}

// Docs executes COMMAND DOCS.
func Docs(args []string) reply.Value {
	if len(args) == 2 {
		return allDocs()
	}
	rows, refusal := commandRows(args[2:])
	if refusal.IsError() {
		return refusal
	}
	return docsOf(rows)
}

func docsOf(rows []*fsm.Spec) reply.Value {
	out := reply.Pairs()
	for _, spec := range rows {
		if spec == nil {
			continue
		}
		doc := reply.Pairs(
			reply.String("summary"), reply.String(spec.Summary),
			reply.String("since"), reply.String(spec.Since),
			reply.String("group"), reply.String(spec.Group),
		)
		if spec.Args != "" {
			doc.Elems = append(doc.Elems, reply.String("arguments"), argumentsOf(spec.Args))
		}
		if subs := commands().subs[spec.Name]; len(subs) > 0 {
			doc.Elems = append(doc.Elems, reply.String("subcommands"), docsOf(subs))
		}
		out.Elems = append(out.Elems, reply.String(spec.Name), doc)
	}
	return out
}

// argumentsOf returns a command's arguments for redis-cli, which shows their names in a row,
// in HELP and as a hint. An optional argument is named by all that is between its brackets. If
// there is a choice between whole argument lists, the text is the only name.
func argumentsOf(text string) reply.Value {
	var out []reply.Value
	add := func(name string) {
		flags := []reply.Value{}
		if inner, optional := strings.CutPrefix(name, "["); optional {
			name, flags = strings.TrimSuffix(inner, "]"), append(flags, reply.Simple("optional"))
		}
		out = append(out, reply.Pairs(
			reply.String("name"), reply.String(name), reply.String("type"), reply.String("string"),
			reply.String("flags"), reply.SetOf(flags...),
		))
	}
	start, depth := 0, 0
	for i, letter := range text {
		switch letter {
		case '[', '<':
			depth++
		case ']', '>':
			depth--
		case '|':
			if depth == 0 {
				out = nil
				add(text)
				return reply.List(out...)
			}
		case ' ':
			if depth == 0 {
				add(text[start:i])
				start = i + 1
			}
		}
	}
	add(text[start:])
	return reply.List(out...)
}

// List executes COMMAND LIST.
func List(args []string) reply.Value {
	keep := func(*fsm.Spec) bool { return true }
	switch {
	case len(args) == 2:
	case len(args) != 5 || !strings.EqualFold(args[2], "filterby"):
		return errs.Syntax
	case strings.EqualFold(args[3], "module"):
		keep = func(*fsm.Spec) bool { return false }
	case strings.EqualFold(args[3], "aclcat"):
		keep = func(s *fsm.Spec) bool {
			return slices.Contains(s.Categories(), strings.ToLower(args[4]))
		}
	case strings.EqualFold(args[3], "pattern"):
		keep = func(s *fsm.Spec) bool { return fsm.Match(strings.ToLower(args[4]), s.Name) }
	default:
		return errs.Syntax
	}
	var names []string
	for _, spec := range commands().all {
		if keep(spec) {
			names = append(names, spec.Name)
		}
	}
	return reply.Strings(names)
}

// GetKeys executes COMMAND GETKEYS.
func GetKeys(args []string) reply.Value {
	keys, _, refusal := Keys(args[2:])
	if refusal.IsError() {
		return refusal
	}
	return reply.Strings(keys)
}

// GetKeysAndFlags executes COMMAND GETKEYSANDFLAGS.
func GetKeysAndFlags(args []string) reply.Value {
	keys, spec, refusal := Keys(args[2:])
	if refusal.IsError() {
		return refusal
	}
	flags := words([]string{"RO"})
	if spec.Has(fsm.Write) || spec.Has(fsm.Script) && !spec.Has(fsm.Read) {
		flags = words([]string{"RW"})
	}
	out := make([]reply.Value, len(keys))
	for i, key := range keys {
		out[i] = reply.List(reply.String(key), flags)
	}
	return reply.List(out...)
}

// Keys returns the keys among a command's arguments.
func Keys(args []string) ([]string, *fsm.Spec, reply.Value) {
	spec, _ := fsm.Resolve(args)
	if spec == nil {
		if commandRow(args[0]) != nil {
			return nil, nil, reply.Err("ERR Invalid number of arguments specified for command")
		}
		return nil, nil, reply.Err("ERR Invalid command specified")
	}
	keys, ok := spec.Keys(args)
	switch {
	case !ok && !spec.Has(fsm.Script):
		return nil, nil, reply.Err("ERR Invalid arguments specified for command")
	case spec.First == 0 && !spec.Has(fsm.MovableKeys):
		return nil, nil, reply.Err("ERR The command has no key arguments")
	}
	return keys, spec, reply.Value{}
}

// Help lists the subcommands of a command from the command table.
func Help(args []string) reply.Value {
	container := strings.ToLower(args[0])
	lines := []string{strings.ToUpper(container) + " <subcommand> [<arg> [value] [opt] ...]. Subcommands are:"}
	for _, spec := range commands().subs[container] {
		_, sub, _ := strings.Cut(spec.Name, "|")
		lines = append(lines, strings.TrimRight(strings.ToUpper(sub)+" "+spec.Args, " "), "    "+spec.Summary)
	}
	return reply.List(words(lines).Elems...)
}

// Categories executes ACL CAT.
func Categories(args []string) reply.Value {
	if len(args) == 2 {
		return reply.Strings(fsm.ACLCommands.Categories())
	}
	category := strings.ToLower(args[2])
	if len(args) > 3 {
		return errs.Subcommand(args)
	}
	if !slices.Contains(fsm.ACLCommands.Categories(), category) {
		return errs.Line("Unknown category '" + args[2][:min(len(args[2]), 128)] + "'")
	}
	return List([]string{"command", "list", "filterby", "aclcat", category})
}

// BaseName returns the name of a command without its subcommand, as the state machine
// expects it.
func BaseName(spec *fsm.Spec) string {
	name, _, _ := strings.Cut(spec.Name, "|")
	return name
}

// Select returns the named commands with their subcommands, or all commands if there are no names.
func Select(names []string) (rows []*fsm.Spec, refusal reply.Value) {
	if len(names) == 0 {
		return commands().all, refusal
	}
	named, refusal := commandRows(names)
	for _, spec := range named {
		if spec != nil {
			rows = append(append(rows, spec), commands().subs[spec.Name]...)
		}
	}
	return rows, refusal
}
