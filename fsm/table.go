package fsm

import (
	"slices"
	"strings"

	"github.com/redfence/redfence/fsm/internal/command"
	"github.com/redfence/redfence/fsm/internal/datatype"
	"github.com/redfence/redfence/fsm/reply"
)

func init() {
	var specs []*Spec
	for _, r := range slices.Concat(
		datatypeRows(), deleteRows, moveRows, walkRows, slotRows, memoryRows, unwaitRows, streamRows, scriptRows, userRows, seatRows, serverRows,
		lockRows, acquireRows, ephemeralRows, operatorRows, lockAllRows, sessionRows, lockListRows, lockWaitRows,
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

// datatypeRows returns the rows of package datatype, bound to the keyspace.
func datatypeRows() (rows []row) {
	for _, d := range datatype.Rows() {
		r := row{Spec: d.Spec, run: func(c *call) reply.Value { return d.Run(c.datatypeCall()) }}
		if d.Want != nil {
			r.run, r.want = runBlocking, func(args []string) (want, reply.Value) {
				w, bad := d.Want(args)
				return want{keys: w.Keys, kind: w.Kind, take: w.Take}, bad
			}
		}
		rows = append(rows, r)
	}
	return rows
}

// Find returns the row with a lower-case name, or nil.
func Find(name string) *Spec { return table.Find(name) }

// Table returns all rows, sorted by name.
func Table() []*Spec { return table.All() }

// Resolve returns the row for a command as a client sent it, or nil and the error for the client. args must not be empty.
//
// The server calls it before anything enters the log. A Command that it makes has the name (but not the subcommand) in lower case.
func Resolve(args []string) (*Spec, reply.Value) { return table.Resolve(args) }
