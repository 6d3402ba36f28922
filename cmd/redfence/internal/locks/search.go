package locks

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/redfence/redfence/cmd/redfence/internal/operator"
	"github.com/redfence/redfence/cmd/redfence/internal/terminal"
	"github.com/redfence/redfence/fsm"
	"github.com/redfence/redfence/internal/printable"
	"github.com/redfence/redfence/server/model"
)

// Limits of a keySearch. docs/cli.md lists them.
const (
	searchPagesMax   = 100 // full pages of lockPage names, in all databases together
	searchMatchesMax = 10
	searchTimeout    = 2 * time.Second
)

// keySearch is a search of all databases for the locks that contain a name. LOCK.LIST omits the keys that the user may not read.
type keySearch struct {
	node       operator.Target
	name       string
	matches    []keyMatch
	unfinished []int  // databases, the one of --db first
	reason     string // the limit or error that ended the search
}

type keyMatch struct {
	*lock
	db int
}

// searchKeys searches for a name. An error only cuts the search short.
func searchKeys(ctx context.Context, c *operator.Conn, name string) *keySearch {
	s := &keySearch{node: c.Node, name: name, unfinished: []int{c.DB}}
	others := &operator.Conn{Target: c.Node} // the database of c needs no permission for SELECT
	defer others.Close()
	scans := make([]*lockScan, fsm.Databases)
	for db := range scans {
		scans[db] = newLockScan(c, model.PatternContaining(name))
		if db != c.DB {
			scans[db].Conn, scans[db].before = others, [][]any{{"select", db}}
			s.unfinished = append(s.unfinished, db)
		}
	}
	s.reason = s.run(ctx, scans)
	return s
}

// run reads a page of each database in turn, so that a large one can't use up the limit. It returns the reason for an early stop, or "".
func (s *keySearch) run(ctx context.Context, scans []*lockScan) (reason string) {
	deadline := time.Now().Add(searchTimeout)
	ctx, cancel := context.WithDeadline(ctx, deadline)
	defer cancel()
	for turns, pages := slices.Clone(s.unfinished), 0; len(turns) > 0; {
		db := turns[0]
		turns = turns[1:]
		locks, err := scans[db].next(ctx)
		switch {
		case err != nil && !time.Now().Before(deadline):
			return fmt.Sprintf("it has reached its timeout of %v", searchTimeout)
		case err != nil && db == s.node.DB:
			return err.Error()
		case err != nil: // each further refusal of SELECT would be in the audit log
			reason, turns = err.Error(), slices.DeleteFunc(turns, func(other int) bool { return other != s.node.DB })
		case !s.add(db, locks):
			return fmt.Sprintf("more than %d keys match", searchMatchesMax)
		case scans[db].done():
			s.unfinished = slices.DeleteFunc(s.unfinished, func(other int) bool { return other == db })
		case pages+1 == searchPagesMax:
			return fmt.Sprintf("it has reached its limit of about %s keys", terminal.Count(searchPagesMax*lockPage))
		default:
			turns, pages = append(turns, db), pages+1
		}
	}
	return reason
}

// add adds the locks of a page, the shortest names first. It reports whether all of them fit.
func (s *keySearch) add(db int, locks []*lock) bool {
	for _, l := range locks {
		if l != nil && l.State() != model.Value {
			s.matches = append(s.matches, keyMatch{l, db})
		}
	}
	slices.SortStableFunc(s.matches, func(a, b keyMatch) int { return cmp.Compare(len(a.Key), len(b.Key)) })
	found := len(s.matches)
	s.matches = s.matches[:min(found, searchMatchesMax)]
	return found == len(s.matches)
}

// text says that the name has no key, and what the search has found. s may be nil.
func (s *keySearch) text() string {
	if s == nil {
		return ""
	}
	return fmt.Sprintf("Database %d has no key with this exact name. A framework may add a prefix, hash the name, or use another database.\n%s",
		s.node.DB, s.results())
}

// results describes the matches, and the databases that were not searched.
func (s *keySearch) results() string {
	var b strings.Builder
	if len(s.matches) > 0 {
		b.WriteString("These keys contain the name:\n")
	} else if s.reason == "" {
		fmt.Fprintf(&b, "In databases 0 to %d, no held key that you may read contains the name.\n", fsm.Databases-1)
	}
	for _, m := range s.matches {
		state := string(m.State())
		if holder := m.first().Client; m.State() == model.Held && holder.Name+holder.Owner != "" {
			state += " by " + clientName(holder)
		}
		fmt.Fprintf(&b, "  %s in database %d, %s\n    %s\n", printable.Name(m.Key), m.db, state, commandFor(s.node.InDB(m.db), "explain", m.Key))
	}
	if s.reason != "" {
		pattern := "*"
		if terminal.Safe(s.name) == s.name {
			pattern = model.PatternContaining(s.name)
		}
		fmt.Fprintf(&b, "The search for keys that contain the name was cut short: %s.\nDatabases not fully searched: %s. To search one:\n  %s\n",
			terminal.Safe(s.reason), strings.Trim(fmt.Sprint(s.unfinished), "[]"), s.node.InDB(s.unfinished[0]).CommandLine("locks", pattern))
	}
	return b.String()
}

// object returns the search for programs. s may be nil.
func (s *keySearch) object() any {
	if s == nil {
		return nil
	}
	var matches []any
	for _, m := range s.matches {
		matches = append(matches, map[any]any{"name": m.Key, "db": m.db, "state": m.State()})
	}
	return map[any]any{"matches": matches, "unfinished-dbs": s.unfinished, "reason": s.reason}
}
