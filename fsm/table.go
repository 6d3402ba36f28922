package fsm

import (
	"slices"
	"strings"

	"github.com/redfence/redfence/fsm/internal/ascii"
	"github.com/redfence/redfence/fsm/internal/command"
	"github.com/redfence/redfence/fsm/reply"
)

// row is a command of the table with the functions that execute it in the state machine. Both are nil unless Where is Machine.
type row struct {
	*Spec
	run         func(*call) reply.Value
	want        func(args []string) (want, reply.Value) // of a command that may wait
	subcommands map[string]*row                         // by the name after the bar; nil unless the command is a container
}

// table and byName are filled once, before anything runs.
var (
	table  *command.Table
	byName = map[string]*row{}
)

func init() {
	var specs []*Spec
	for _, r := range slices.Concat(
		stringRows, hashRows, hashLeaseRows, hashExRows, listRows, setRows, zsetRows, blockingRows, genericRows, expireRows, scriptRows, lockRows, acquireRows, ephemeralRows, userRows,
		operatorRows, lockAllRows, sessionRows, lockListRows, lockWaitRows, seatRows, serverRows, memoryRows, slotRows,
	) {
		if r.run == nil || r.Has(Blocking) && r.want == nil {
			panic("fsm: bad row of the command table: " + r.Name)
		}
		specs, byName[r.Name] = append(specs, r.Spec), &r
	}
	table = command.NewTable(specs, EntryVersion)
	ACLCommands = table.ACL
	for _, s := range table.All() { // a container comes before its subcommands
		if byName[s.Name] == nil {
			byName[s.Name] = &row{Spec: s}
		}
		if name, sub, ok := strings.Cut(s.Name, "|"); ok {
			if byName[name].subcommands == nil {
				byName[name].subcommands = map[string]*row{}
			}
			byName[name].subcommands[sub] = byName[s.Name]
		}
	}
}

// rowOf returns the row for a command of the log, or nil. The name is in lower case, and may be one that is not for clients.
func rowOf(args []string) *row { return byName[args[0]].named(args) }

// named returns the row of the subcommand that args name if r is a container, else r.
func (r *row) named(args []string) *row {
	if r != nil && r.subcommands != nil && len(args) > 1 {
		return r.subcommands[ascii.Lower(args[1])]
	}
	return r
}

// Find returns the row with a lower-case name, or nil.
func Find(name string) *Spec { return table.Find(name) }

// Table returns all rows, sorted by name.
func Table() []*Spec { return table.All() }

// Resolve returns the row for a command as a client sent it, or nil and the error for the client. args must not be empty.
//
// The server calls it before anything enters the log. A Command that it makes has the name (but not the subcommand) in lower case.
func Resolve(args []string) (*Spec, reply.Value) { return table.Resolve(args) }
