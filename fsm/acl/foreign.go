package acl

import "strings"

// WithForeign returns commands whose rules may also name the commands and categories of other servers, such as "xinfo|stream" and "@json".
// Such a rule permits and forbids nothing, and stays in the description of its user. These commands also accept Valkey's "alldbs", and
// keep the flag "sanitize-payload".
func (c *Commands) WithForeign(commands, categories []string) *Commands {
	wider := *c
	wider.foreign = map[string]bool{}
	for _, name := range categories {
		wider.foreign["@"+name] = false
	}
	for _, name := range commands {
		wider.foreign[name] = false
	}
	for _, name := range commands {
		if container, _, ok := strings.Cut(name, "|"); ok {
			if _, isForeign := wider.foreign[container]; isForeign {
				wider.foreign[container] = true
			}
		}
	}
	return &wider
}

// acceptsForeign reports whether c comes from WithForeign.
func (c *Commands) acceptsForeign() bool { return c.foreign != nil }

// isForeign reports whether a rule in lower case names a command or a category of another server. As in Redis, it may permit a first
// argument of a command without subcommands: "+debug|sleep".
func (c *Commands) isForeign(rule string) bool {
	if _, ok := c.foreign[rule[1:]]; ok {
		return true
	}
	name, arg, _ := strings.Cut(rule[1:], "|")
	hasSubcommands, ok := c.foreign[name]
	return ok && !hasSubcommands && rule[0] == '+' && name[0] != '@' && arg != "" && !strings.Contains(arg, "|") && !hasSpaces(arg)
}
