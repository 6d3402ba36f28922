package command

import (
	"maps"
	"slices"
	"strings"

	"github.com/redfence/redfence/fsm/acl"
	"github.com/redfence/redfence/fsm/internal/ascii"
	"github.com/redfence/redfence/fsm/internal/rule"
	"github.com/redfence/redfence/fsm/reply"
)

// Table has all commands. It never changes, and is safe for concurrent use.
type Table struct {
	byName map[string]*Spec
	// ACL has the commands that the rules of users can name.
	ACL *acl.Commands
	// ACLIn has the same by the version of the entry with the rules: a rule that fails on a node of an older release must fail on all.
	ACLIn []*acl.Commands
	// StoredACL has the commands for the rules in a snapshot, which entries of any version have made.
	StoredACL *acl.Commands
}

// NewTable returns the table of the state machine's commands, which it completes and keeps, and of the commands of this package. latest
// is the newest entry version. NewTable panics if a name occurs twice or is not in lower case.
func NewTable(stateMachine []*Spec, latest byte) *Table {
	t := &Table{byName: map[string]*Spec{}}
	for _, s := range stateMachine {
		t.add(s, StateMachine)
	}
	for _, s := range slices.Concat(frontEndRows, discoveryRows) {
		t.add(&s, FrontEnd)
	}
	for _, s := range absentRows {
		t.add(&s, Absent)
	}
	for name := range t.byName {
		if container, _, ok := strings.Cut(name, "|"); ok {
			t.byName[container].contains = true
		}
	}
	t.initACL(latest)
	return t
}

func (t *Table) add(s *Spec, where Where) {
	if t.byName[s.Name] != nil || s.Name != strings.ToLower(s.Name) {
		panic("fsm: bad row of the command table: " + s.Name)
	}
	s.Where, t.byName[s.Name] = where, s
}

// initACL gives each command that clients can send an id for package acl.
func (t *Table) initACL(latest byte) {
	var all []acl.Command
	for _, s := range t.All() {
		if s.Where != Absent && !strings.HasPrefix(s.Name, "_") {
			s.id = len(all)
			s.setAccess()
			all = append(all, acl.Command{Name: s.Name, Categories: s.Categories()})
		}
	}
	// These act only on the waits of their connection, and every user that may acquire needs them for its places in queues.
	for _, name := range []string{"lock.poll", "lock.leave"} {
		t.byName[name].impliedBy = [2]*Spec{t.byName["lock.acquire"], t.byName["lock.acquireall"]}
	}
	own := acl.NewCommands(all, categoryNames)
	foreign := own.WithForeign(strings.Fields(ForeignCommands), strings.Fields(ForeignCategories))
	t.ACL = foreign.WithQuotas()
	for version := range latest + 1 {
		var later []string
		for name, s := range t.byName {
			if !s.KnownTo(version) {
				later = append(later, name)
			}
		}
		named := t.ACL
		if !rule.ForeignNamed.In(version) {
			named = own
		} else if !rule.QuotasDefined.In(version) {
			named = foreign
		}
		t.ACLIn = append(t.ACLIn, named.Before(later))
	}
	t.StoredACL = t.ACL.OrBefore(t.ACLIn[rule.UsersDefined])
}

// Find returns the row with a lower-case name, or nil.
func (t *Table) Find(name string) *Spec { return t.byName[name] }

// All returns all rows, sorted by name.
func (t *Table) All() []*Spec {
	return slices.SortedFunc(maps.Values(t.byName), func(a, b *Spec) int { return strings.Compare(a.Name, b.Name) })
}

// Resolve returns the row for a command as a client sent it, with name and subcommand in any case. If the command is unknown or absent, or
// the number of arguments is wrong, it returns nil and the error for the client. Rows whose name begins with an underscore are not for
// clients. args must not be empty.
func (t *Table) Resolve(args []string) (*Spec, reply.Value) {
	name := ascii.Lower(args[0])
	spec := t.byName[name]
	if strings.HasPrefix(name, "_") || strings.Contains(name, "|") || spec == nil {
		return nil, UnknownCommand(args)
	}
	if spec.contains && len(args) > 1 {
		sub := t.byName[name+"|"+ascii.Lower(args[1])]
		if sub == nil {
			return nil, unknownSubcommand(args)
		}
		spec = sub
	}
	if spec.Where == Absent {
		if spec.Text == "" {
			return nil, UnknownCommand(args)
		}
		return nil, reply.Err(spec.Text)
	}
	if !spec.ArityFits(len(args)) {
		return nil, WrongArity(spec.Name)
	}
	return spec, reply.Value{}
}
