package acl

import (
	"slices"
	"strings"
)

// Access is what a command does with a key.
type Access uint8

const (
	Read Access = 1 << iota
	Write
)

// selector is a set of rules that must permit a command together. The rules of a user outside of parentheses are its first selector.
type selector struct {
	all         bool     // the last +@all or -@all
	rules       []string // the rules for commands after it, in order
	allowed     bits     // the commands that result from both
	firstArgs   map[int][]string
	allKeys     bool
	keys        []keyPattern
	ambiguous   bool // other replicas may differ in allKeys: see Users.WithAmbiguousStars
	allChannels bool
	channels    []string
}

type keyPattern struct {
	text   string
	access Access
}

func (p keyPattern) String() string {
	switch p.access {
	case Read:
		return "%R~" + p.text
	case Write:
		return "%W~" + p.text
	}
	return "~" + p.text
}

func (s *selector) clone() selector {
	c := *s
	c.rules, c.allowed, c.keys, c.channels = slices.Clone(s.rules), slices.Clone(s.allowed), slices.Clone(s.keys), slices.Clone(s.channels)
	c.firstArgs = map[int][]string{}
	for id, args := range s.firstArgs {
		c.firstArgs[id] = slices.Clone(args)
	}
	return c
}

// apply adds one rule.
func (s *selector) apply(rule string, commands *Commands) error {
	switch lower := strings.ToLower(rule); {
	case lower == "allkeys", rule == "~*":
		s.allKeys, s.keys, s.ambiguous = true, nil, false
	case lower == "resetkeys":
		s.allKeys, s.keys, s.ambiguous = false, nil, false
	case lower == "allchannels", rule == "&*":
		s.allChannels, s.channels = true, nil
	case lower == "resetchannels":
		s.allChannels, s.channels = false, nil
	case lower == "allcommands", lower == "+@all":
		s.allCommands(true, commands)
	case lower == "nocommands", lower == "-@all":
		s.allCommands(false, commands)
	case strings.HasPrefix(rule, "~"), strings.HasPrefix(rule, "%"):
		return s.addKeys(rule)
	case strings.HasPrefix(rule, "&"):
		return s.addChannels(rule[1:])
	case strings.HasPrefix(rule, "+"), strings.HasPrefix(rule, "-"):
		return s.changeCommands(lower, commands)
	case lower == "alldbs" && commands.acceptsForeign(): // every user has all databases
	case (lower == "resetdbs" || strings.HasPrefix(lower, "db=")) && commands.acceptsForeign():
		return errDatabases
	default:
		return errSyntax
	}
	return nil
}

func (s *selector) allCommands(yes bool, commands *Commands) {
	s.all, s.rules, s.allowed, s.firstArgs = yes, nil, nil, map[int][]string{}
	if yes {
		for _, id := range commands.ids {
			s.allowed = s.allowed.set(id, true)
		}
	}
}

func (s *selector) addKeys(rule string) error {
	if s.allKeys || s.ambiguous {
		return errAllKeys
	}
	p := keyPattern{access: Read | Write}
	flags, text, found := strings.Cut(rule, "~")
	if !found || hasSpaces(text) {
		return errSyntax
	}
	p.text = text
	if flags != "" { // %R, %W or %RW
		p.access = 0
		for _, letter := range strings.ToUpper(flags[1:]) {
			flag := map[rune]Access{'R': Read, 'W': Write}[letter]
			if flag == 0 || p.access&flag != 0 {
				return errSyntax
			}
			p.access |= flag
		}
		if p.access == 0 {
			return errSyntax
		}
	}
	if i := slices.IndexFunc(s.keys, func(other keyPattern) bool { return other.text == text }); i >= 0 {
		s.keys[i].access |= p.access
		return nil
	}
	s.keys = append(s.keys, p)
	return nil
}

func (s *selector) addChannels(pattern string) error {
	switch {
	case s.allChannels:
		return errAllChannels
	case hasSpaces(pattern):
		return errSyntax
	case !slices.Contains(s.channels, pattern):
		s.channels = append(s.channels, pattern)
	}
	return nil
}

// changeCommands adds a rule that begins with a plus or a minus.
func (s *selector) changeCommands(rule string, commands *Commands) error {
	change := s.changeCommand
	if strings.HasPrefix(rule[1:], "@") {
		change = s.changeCategory
	}
	if err := change(rule, commands); err != nil && !commands.isForeign(rule) {
		return err
	}
	s.note(rule)
	return nil
}

// changeCategory permits or forbids all commands of a category.
func (s *selector) changeCategory(rule string, commands *Commands) error {
	ids, known := commands.category(rule[2:])
	if !known {
		return errUnknownCommand
	}
	for _, id := range ids {
		s.permit(id, rule[0] == '+', commands)
	}
	return nil
}

// changeCommand permits or forbids a command with all its subcommands, or one subcommand. As in Redis a command without subcommands
// can be permitted with a certain first argument: "+select|0".
func (s *selector) changeCommand(rule string, commands *Commands) error {
	yes, name := rule[0] == '+', rule[1:]
	id, known := commands.id(name)
	if known {
		s.permit(id, yes, commands)
	}
	if !known || yes && commands.isFirstArg(name) {
		return s.changeFirstArg(yes, name, commands)
	}
	return nil
}

// changeFirstArg permits a command with a certain first argument. If that has become a subcommand since the rule was made, it permits this, too.
func (s *selector) changeFirstArg(yes bool, name string, commands *Commands) error {
	i := strings.LastIndexByte(name, '|')
	if i < 0 || !yes {
		return errUnknownCommand
	}
	id, known := commands.id(name[:i])
	switch {
	case !known:
		return errUnknownCommand
	case strings.Contains(name[:i], "|"):
		return errFirstArg
	case i == len(name)-1 || hasSpaces(name):
		return errSyntax
	case len(commands.subcommands[id]) > 0 && !commands.undivided[id]:
		return errUnknownCommand
	}
	s.firstArgs[id] = append(s.firstArgs[id], name[i+1:])
	if later, exists := commands.ids[name]; exists {
		s.allowed = s.allowed.set(later, true)
	}
	return nil
}

// permit permits or forbids a command and its subcommands.
func (s *selector) permit(id int, yes bool, commands *Commands) {
	s.allowed = s.allowed.set(id, yes)
	delete(s.firstArgs, id)
	for _, sub := range commands.subcommands[id] {
		s.allowed = s.allowed.set(sub, yes)
	}
}

// note adds a rule for commands to the description. It replaces those that it makes void: the opposite of itself, and rules for the
// subcommands of its command.
func (s *selector) note(rule string) {
	s.rules = slices.DeleteFunc(s.rules, func(old string) bool {
		return old[1:] == rule[1:] || strings.HasPrefix(old[1:], rule[1:]+"|")
	})
	s.rules = append(s.rules, rule)
}

// commandRules describes which commands the selector permits.
func (s *selector) commandRules() string {
	first := "-@all"
	if s.all {
		first = "+@all"
	}
	return strings.Join(append([]string{first}, s.rules...), " ")
}

// keyRules describes the keys that the selector permits, channelRules the channels.
func (s *selector) keyRules(spell func(keyPattern) string) string {
	if s.allKeys {
		return "~*"
	}
	texts := make([]string, len(s.keys))
	for i, p := range s.keys {
		texts[i] = spell(p)
	}
	return strings.Join(texts, " ")
}

func (s *selector) channelRules() string {
	if s.allChannels {
		return "&*"
	}
	var b strings.Builder
	for i, pattern := range s.channels {
		if i > 0 {
			b.WriteByte(' ')
		}
		b.WriteString("&" + pattern)
	}
	return b.String()
}

// describe returns the rules of the selector.
func (s *selector) describe(spell func(keyPattern) string) string {
	var parts []string
	if keys := s.keyRules(spell); keys != "" {
		parts = append(parts, keys)
	}
	if !s.allChannels {
		parts = append(parts, "resetchannels")
	}
	if channels := s.channelRules(); channels != "" {
		parts = append(parts, channels)
	}
	return strings.Join(append(parts, s.commandRules()), " ")
}
