package migrate

import (
	"slices"
	"strconv"

	"github.com/redfence/redfence/fsm"
	"github.com/redfence/redfence/fsm/reply"
)

// selection has the glob patterns of --match and --exclude.
type selection struct{ match, exclude []string }

func (sel selection) has(name string) bool {
	matches := func(pattern string) bool { return pattern == "*" || fsm.Match(pattern, name) }
	return (len(sel.match) == 0 || slices.ContainsFunc(sel.match, matches)) && !slices.ContainsFunc(sel.exclude, matches)
}

// page is some keys of one database.
type page struct {
	db    int
	names []string
}

// command returns a command whose arguments are the keys.
func (p page) command(name string) command {
	args := command{name}
	for _, key := range p.names {
		args = append(args, key)
	}
	return args
}

// scan calls visit for the selected keys of a server, with their database in use. Redis may return a key twice while others expire.
func (sel selection) scan(s *server, visit func(page) error) error {
	dbs, err := s.databases()
	if err != nil {
		return err
	}
	for _, db := range dbs {
		if err := sel.scanDatabase(s, db, visit); err != nil {
			return err
		}
	}
	return nil
}

func (sel selection) scanDatabase(s *server, db int, visit func(page) error) error {
	if err := s.use(db); err != nil {
		return err
	}
	args := command{"scan", "0", "count", strconv.Itoa(pageKeys)}
	if len(sel.match) == 1 {
		args = append(args, "match", sel.match[0])
	}
	var names []string
	for {
		v, err := s.do(args...)
		if err != nil {
			return err
		}
		for _, name := range v.Elems[1].Elems {
			if sel.has(name.Str) {
				names = append(names, name.Str)
			}
		}
		args[1] = v.Elems[0].Str
		if args[1] != "0" && len(names) < pageKeys/2 {
			continue // each visit takes several round trips, however few keys match
		}
		for _, names := range batches(names, func(name string) int { return len(name) }) {
			if err := visit(page{db, names}); err != nil {
				return err
			}
		}
		names = nil
		if args[1] == "0" {
			return nil
		}
	}
}

// listing has the pages of one scan, or none if they exceed namesBytesMax.
type listing struct {
	pages []page
	bytes int
}

func (l *listing) isComplete() bool { return l.bytes <= namesBytesMax }

func (l *listing) add(p page) {
	for _, name := range p.names {
		l.bytes += nameOverhead + len(name)
	}
	l.pages = append(l.pages, p)
	if !l.isComplete() {
		l.pages = nil
	}
}

// list calls visit for each item of LOCK.LIST or SESSION.LIST.
func (s *server) list(name string, visit func(reply.Value)) error {
	for cursor := "0"; ; {
		v, err := s.do(name, "count", strconv.Itoa(pageKeys), "cursor", cursor)
		if err != nil {
			return err
		}
		for _, item := range v.Elems[1].Elems {
			visit(item)
		}
		cursor = v.Elems[0].Str
		if cursor == "0" {
			return nil
		}
	}
}

// batches splits a list into parts of at most batchBytes, or of one item.
func batches[T any](items []T, size func(T) int) (parts [][]T) {
	for len(items) > 0 {
		n, bytes := 1, size(items[0])
		for ; n < len(items); n++ {
			bytes += size(items[n])
			if bytes > batchBytes {
				break
			}
		}
		parts, items = append(parts, items[:n]), items[n:]
	}
	return parts
}
