package console

import (
	"context"
	"errors"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/redfence/redfence/fsm"
	"github.com/redfence/redfence/fsm/reply"
	"github.com/redfence/redfence/internal/errtext"
	"github.com/redfence/redfence/server/model"
)

// lockList is a page of the locks of one database.
type lockList struct {
	Locks   []lockView
	Looked  string        // how many names were searched for them
	Partly  string        // how many names a sorted list has looked at; "" for all
	Next    string        // link to the next page; "" if there is none
	Problem string        // why there is no more
	took    time.Duration // to search the names, or on the page of a lock for a deadlock
}

// pause returns how long an open page waits before it reads the list again, so that it takes little of the leader's time.
func (l *lockList) pause() time.Duration { return max(refreshMin, refreshShare*l.took) }

// errTimeout says that a query was not answered while the page was made.
var errTimeout = errors.New("no answer in time")

// refusal is an error reply to a command, other than NOPERM.
type refusal string

func (r refusal) Error() string { return string(r) }

// errorOf returns the error for an error reply to a command.
func errorOf(text, command string) error {
	switch {
	case strings.Contains(text, errtext.KeyDenied):
		return errors.New("your user has no permission for this key")
	case strings.HasPrefix(text, errtext.NoPerm):
		return errors.New("your user needs permission for " + strings.ToUpper(command))
	}
	return refusal(text)
}

// do executes a command as the visitor, and passes its reply to use. The memory of the reply is
// released afterwards, so use must copy what it keeps.
func (c *Console) do(ctx context.Context, db uint8, use func(v *reply.Value), args ...string) error {
	return c.doCommand(ctx, fsm.Command{DB: db, Args: args}, use)
}

func (c *Console) doCommand(ctx context.Context, cmd fsm.Command, use func(v *reply.Value)) error {
	return c.doSome(ctx, []fsm.Command{cmd}, use)
}

// doSome is do for the first of some commands: as many as there is memory for the replies, and at least one.
func (c *Console) doSome(ctx context.Context, cmds []fsm.Command, use func(v *reply.Value)) error {
	if c.visitor.Provisional != nil {
		return c.visitor.Provisional
	}
	share := c.cfg.Backend.Replies().Share()
	defer share.Release()
	answers, err := c.cfg.Backend.DoSome(ctx, c.client(), cmds, share)
	switch {
	case ctx.Err() != nil:
		return errTimeout
	case err != nil:
		return errors.New(c.cfg.ErrorText(err))
	case len(answers) == 0:
		return errTimeout
	}
	for i := range answers {
		v := &answers[i].Value
		if v.IsError() {
			return errorOf(v.Str, cmds[i].Args[0])
		}
		use(v)
	}
	return nil
}

// findLock returns a lock with up to limit holders and waiters, nil if the lock is free.
func (c *Console) findLock(ctx context.Context, db uint8, name string, limit int) (l *lockView, err error) {
	err = c.do(ctx, db, func(v *reply.Value) {
		if !v.IsNull() {
			l = new(c.viewLock(c.parseLock(*v), db, limit))
		}
	}, "lock.info", name)
	return l, err
}

// search looks for the locks of one page.
type search struct {
	lockList
	console  *Console
	db       uint8
	match    model.Search // the lock with exactly this name is on the page already
	cursor   string
	count    int // how many names are searched next
	searched int // how many names were
}

// readLocks fills in the locks of a database.
func (c *Console) readLocks(ctx context.Context, p *page) {
	c = c.withWaiters(c.contention(ctx, p.DB, model.Selection{Count: contendedMax}))
	list, ok := within(ctx, c.clusterQueries, func() lockList {
		if p.Sort != "" {
			return c.sortLocks(ctx, p.query)
		}
		return c.listLocks(ctx, p.DB, p.Match, p.From, searchTime)
	})
	if !ok {
		list.Problem = errTimeout.Error()
	}
	p.List = list
	if p.Match != "" && p.From == "" && p.Skip == 0 && list.Problem == "" {
		c.searchElsewhere(ctx, p)
	}
}

// otherDatabase is a database in which a search has found a lock, or has not finished.
type otherDatabase struct {
	Number uint8
	Found  bool
}

// searchElsewhere searches the other databases that have keys.
func (c *Console) searchElsewhere(ctx context.Context, p *page) {
	for _, db := range p.Databases {
		if db.Chosen {
			continue
		}
		limit := elsewhereTime / time.Duration(len(p.Databases)-1)
		list, ok := within(ctx, c.clusterQueries, func() lockList { return c.listLocks(ctx, db.Number, p.Match, "", limit) })
		p.List.took += list.took
		if !ok || len(list.Locks) > 0 || list.Next != "" || list.Problem != "" {
			p.Elsewhere = append(p.Elsewhere, otherDatabase{db.Number, len(list.Locks) > 0})
		}
	}
}

// listLocks returns LocksMax locks whose names match, or a few more, from a cursor of LOCK.LIST
// on, or those that it finds within a time limit. The lock with exactly that name comes first, wherever it stands among millions.
func (c *Console) listLocks(ctx context.Context, db uint8, match model.Search, cursor string, limit time.Duration) lockList {
	s := search{console: c, db: db, match: match, cursor: cursor, count: LocksMax}
	var first []lockView
	if match != "" && cursor == "" {
		if l, err := c.findLock(ctx, db, string(match), 1); err == nil && l != nil {
			first = append(first, *l)
		}
	}
	for end := time.Now().Add(limit); s.more(end); {
		if err := s.step(ctx); err != nil {
			s.Problem = err.Error()
			break
		}
	}
	s.Looked = grouped(s.searched)
	slices.SortStableFunc(s.Locks, func(a, b lockView) int { return strings.Compare(a.Name, b.Name) })
	s.Locks = append(first, s.Locks...)
	if s.cursor != "0" && s.Problem == "" {
		s.Next = link(db, "match", string(match), "from", s.cursor)
	}
	return s.lockList
}

// more reports whether the search goes on. The page ends at a name that fits into the link to
// the next page, as all but a few do.
func (s *search) more(end time.Time) bool {
	full := len(s.Locks) >= LocksMax || s.searched > 0 && !time.Now().Before(end)
	switch {
	case s.cursor == "0":
		return false
	case !full:
		return true
	case len(s.cursor) <= cursorMax:
		return false
	case len(s.Locks) >= 2*LocksMax || time.Now().After(end.Add(searchTime/2)):
		s.Problem = "the next names are too long for a link to them; a search for a part of a name may go past them"
		return false
	}
	s.count = 1
	return true
}

// step searches some more names. If they have too many locks for the page, or too much for one
// reply, as a few large values have, the next step searches fewer.
func (s *search) step(ctx context.Context) error {
	fits, began := false, time.Now()
	err := s.console.do(ctx, s.db, func(v *reply.Value) {
		var list []*model.Lock
		for _, listed := range v.Elems[1].Elems {
			if l := s.console.parseLock(listed); s.match == "" || l.Key != string(s.match) && s.match.Matches(l.Key) {
				list = append(list, l)
			}
		}
		fits = s.count == 1 || len(s.Locks)+len(list) <= 2*LocksMax
		if !fits {
			return
		}
		for _, l := range list {
			s.Locks = append(s.Locks, s.console.viewLock(l, s.db, 1))
		}
		s.cursor = strings.Clone(v.Elems[0].Str)
	}, "lock.list", "match", s.match.Pattern(), "count", strconv.Itoa(s.count), "cursor", s.cursor)
	var refused refusal
	switch {
	case errors.As(err, &refused) && s.count > 1, err == nil && !fits:
		s.count = max(1, s.count/8)
		return nil
	case refused != "":
		return errors.New(string(refused) + "; a search for other names goes past it")
	case err != nil:
		return err
	}
	s.searched, s.took = s.searched+s.count, s.took+time.Since(began)
	// Names are in the order of their hashes, so that matches are spread evenly.
	s.count = 4 * s.count
	if n := len(s.Locks); n > 0 {
		s.count = min(s.count, 1+(LocksMax-n)*s.searched/n)
	}
	s.count = min(max(1, s.count), namesMax)
	return nil
}
