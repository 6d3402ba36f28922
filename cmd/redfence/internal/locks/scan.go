package locks

import (
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/redfence/redfence/cmd/redfence/internal/operator"
	"github.com/redfence/redfence/cmd/redfence/internal/settings"
	"github.com/redfence/redfence/internal/errtext"
)

// errNoRedfence is the error for a reply that no node sends.
var errNoRedfence = errors.New("this is not a Redfence node: check --addr or " + settings.AddrVariable)

// lockPage is the number of names that one LOCK.LIST looks at: some 2 ms of the leader's time.
const lockPage = 1000

// lockScan lists the locks of a database page by page.
type lockScan struct {
	*operator.Conn
	pattern string
	cursor  string // "" before the first page, "0" after the last
	count   int
	before  [][]any // commands that precede each page, such as SELECT
}

func newLockScan(c *operator.Conn, pattern string) *lockScan {
	return &lockScan{Conn: c, pattern: pattern, count: lockPage}
}

func (s *lockScan) done() bool { return s.cursor == "0" }

// next returns the locks of the next page, which can be none. If a page is too large for one reply, as with a few very long owners, it
// looks at fewer names.
func (s *lockScan) next(ctx context.Context) ([]*lock, error) {
	for {
		args := []any{"lock.list", "match", s.pattern, "count", s.count}
		if s.cursor != "" {
			args = append(args, "cursor", s.cursor)
		}
		replies, err := s.DoAll(ctx, append(slices.Clip(s.before), args))
		if err != nil {
			if s.count > 1 && strings.Contains(err.Error(), errtext.ReplyTooLong) {
				s.count = max(1, s.count/8)
				continue
			}
			return nil, err
		}
		reply, _ := replies[len(s.before)].([]any)
		if len(reply) != 2 {
			return nil, s.Node.Explain(errNoRedfence)
		}
		s.cursor, s.count = operator.Value(reply[0]).Str, min(lockPage, 2*s.count)
		list, _ := reply[1].([]any)
		locks := make([]*lock, len(list))
		for i := range list {
			locks[i] = parseLock(list[i])
		}
		return locks, nil
	}
}

// isPattern reports whether a text has characters that stand for others in a pattern.
func isPattern(s string) bool { return strings.ContainsAny(s, `*?[\`) }

// each calls use for the lock that has the pattern as its name and for all that match it, until use returns false. Without wildcards there is
// no search.
func each(ctx context.Context, l *operator.Conn, pattern string, use func(*lock) bool) error {
	if !isPattern(pattern) {
		v, err := l.Do(ctx, "lock.info", pattern)
		if found := parseLock(v); err == nil && found != nil {
			use(found)
		}
		return err
	}
	// A name can have the characters of a pattern, as order[7] has. The right to read a lock of this name isn't needed for the search.
	v, err := l.Do(ctx, "lock.info", pattern)
	if err != nil && !strings.Contains(err.Error(), errtext.NoPerm) {
		return err
	}
	exact := parseLock(v)
	if exact != nil && !use(exact) {
		return nil
	}
	for s := newLockScan(l, pattern); !s.done(); {
		locks, err := s.next(ctx)
		if err != nil {
			return err
		}
		for _, found := range locks {
			if exact != nil && found.Key == pattern {
				continue
			}
			if !use(found) {
				return nil
			}
		}
	}
	return nil
}
