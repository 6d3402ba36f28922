package acl

import (
	"slices"
	"strings"
)

// Command is a command that rules can name.
type Command struct {
	Name       string // in lower case; "client|id" for a subcommand, whose container comes with it
	Categories []string
}

// Commands has all commands that rules can name. It never changes.
type Commands struct {
	ids         map[string]int
	subcommands map[int][]int
	categories  map[string][]int
	names       []string // of the categories, in the order in which ACL CAT lists them
	unnamed     map[string]bool
	// undivided has the commands that had no subcommands when a rule was made: it may name any first argument of them.
	undivided map[int]bool
	// foreign has the names of WithForeign, and whether each has subcommands.
	foreign map[string]bool
	quotas  bool // see WithQuotas
}

// NewCommands returns Commands in which all[i] has the id i. names lists the categories, also those without commands.
func NewCommands(all []Command, names []string) *Commands {
	c := &Commands{ids: map[string]int{}, subcommands: map[int][]int{}, categories: map[string][]int{}, names: names}
	for id := range all {
		c.ids[all[id].Name] = id
	}
	for id := range all {
		if container, _, ok := strings.Cut(all[id].Name, "|"); ok {
			c.subcommands[c.ids[container]] = append(c.subcommands[c.ids[container]], id)
		}
		for _, name := range all[id].Categories {
			c.categories[name] = append(c.categories[name], id)
		}
	}
	return c
}

// Before returns the commands for rules that were made before some of them existed. A rule that names one of those is an error, unless it is
// a subcommand of a command that had none: then the rule permits a first argument.
func (c *Commands) Before(names []string) *Commands {
	older := *c
	older.unnamed, older.undivided = map[string]bool{}, map[int]bool{}
	for _, name := range names {
		older.unnamed[name] = true
	}
	for id := range c.subcommands {
		older.undivided[id] = true
	}
	for name := range c.ids {
		if container, _, ok := strings.Cut(name, "|"); ok && !older.unnamed[name] {
			delete(older.undivided, c.ids[container])
		}
	}
	return &older
}

// OrBefore returns the commands for rules that were made with c or with older ones.
func (c *Commands) OrBefore(older *Commands) *Commands {
	both := *c
	both.undivided = older.undivided
	return &both
}

// id returns the id of the command that a rule names.
func (c *Commands) id(name string) (id int, known bool) {
	id, known = c.ids[name]
	return id, known && !c.unnamed[name]
}

// isFirstArg reports whether a rule for a subcommand may be older than it, and have permitted a first argument.
func (c *Commands) isFirstArg(name string) bool {
	container, _, ok := strings.Cut(name, "|")
	return ok && c.undivided[c.ids[container]]
}

// Categories returns the names of all categories.
func (c *Commands) Categories() []string { return slices.Clone(c.names) }

// category returns the commands of a category, false if there is none of that name.
func (c *Commands) category(name string) ([]int, bool) {
	return c.categories[name], slices.Contains(c.names, name)
}

// bits is a set of command ids.
type bits []uint64

func (b bits) has(id int) bool { return id>>6 < len(b) && b[id>>6]&(1<<(id&63)) != 0 }

// set returns b with or without id.
func (b bits) set(id int, in bool) bits {
	for id>>6 >= len(b) {
		b = append(b, 0)
	}
	if in {
		b[id>>6] |= 1 << (id & 63)
	} else {
		b[id>>6] &^= 1 << (id & 63)
	}
	return b
}
