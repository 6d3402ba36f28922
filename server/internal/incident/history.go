package incident

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"time"

	"github.com/redfence/redfence/fsm"
	"github.com/redfence/redfence/fsm/acl"
	"github.com/redfence/redfence/server/model"
)

const (
	queryPrefix = "history "
	// queryTimeout is longer than the time after which the leader leaves out a silent node.
	queryTimeout = 3 * time.Second
)

// query asks a node for the selected records from a time on.
type query struct {
	Selection model.Selection
	From      time.Time
}

// Cluster is the part of the replica that a history needs.
type Cluster interface {
	Users() *acl.Users
	Survey(ctx context.Context, question string) ([]string, error)
}

// History returns the selected records of all nodes that answer. Without a leader it has those of this node. The caller sets Members.
func (r *Recorder) History(ctx context.Context, sel model.Selection, now time.Time, cluster Cluster) model.History {
	q := query{Selection: sel}
	if sel.Since > 0 {
		q.From = now.Add(-sel.Since)
	}
	ctx, cancel := context.WithTimeout(ctx, queryTimeout)
	defer cancel()
	answers, _ := cluster.Survey(ctx, queryPrefix+string(encode(q))) // History.Nodes shows a failure
	nodes := [][]page{r.pages(&q, cluster.Users())}
	for _, answer := range answers {
		var pages []page
		if decode([]byte(answer), &pages) == nil && len(pages) >= len(journalEvents) {
			nodes = append(nodes, pages)
		}
	}
	h := model.History{Nodes: int64(len(nodes))}
	for i, events := range journalEvents {
		p := merge(nodes, i)
		p.filter(&q, cluster.Users().Find(sel.User)) // the other nodes may not know the user's latest rules
		for _, x := range p.Records {
			h.Incidents = append(h.Incidents, r.withProcesses(*x))
		}
		h.Gaps, h.More = p.appendGaps(h.Gaps, events, q.From), h.More || p.More
	}
	slices.SortStableFunc(h.Incidents, func(a, b model.Incident) int { return inLogOrder(&a, &b) })
	slices.SortStableFunc(h.Gaps, func(a, b model.Gap) int { return a.To.Compare(b.To) })
	return h
}

// withProcesses returns an incident with the processes that were reported only after it, or only to this node. It is equal to x if there are none.
func (r *Recorder) withProcesses(x model.Incident) model.Incident {
	for _, c := range [...]**model.Client{&x.Holder, &x.By, &x.Next} {
		if *c == nil {
			continue
		}
		if known := r.Processes.Complete((*c).Origin); known != (*c).Origin {
			*c = new(**c)
			(*c).Origin = known
		}
	}
	return x
}

// completeLatest adds the processes that have been reported since to the latest records, so that they are saved.
func (r *Recorder) completeLatest() {
	r.mu.Lock()
	defer r.mu.Unlock()
	for i := range r.journals {
		j := &r.journals[i]
		for at := max(0, len(j.Records)-completedMax); at < len(j.Records); at++ {
			if x := r.withProcesses(*j.Records[at]); x != *j.Records[at] {
				j.bytes += sizeOf(&x) - sizeOf(j.Records[at])
				j.Records[at] = new(x)
				j.puts++
			}
		}
	}
}

// Answer answers the query of another node's History. It returns false for any other question.
func (r *Recorder) Answer(question string, users *acl.Users) (string, bool) {
	var q query
	if data, ok := strings.CutPrefix(question, queryPrefix); !ok || decode([]byte(data), &q) != nil {
		return "", false
	}
	return string(encode(r.pages(&q, users))), true
}

func (r *Recorder) pages(q *query, users *acl.Users) []page {
	pages := make([]page, len(journalEvents))
	for i := range pages {
		pages[i], _ = r.pageOf(i)
		pages[i].filter(q, users.Find(q.Selection.User))
	}
	return pages
}

// filter keeps the newest records that match. It leaves the spans for which those are complete.
func (p *page) filter(q *query, user *acl.User) {
	sel := &q.Selection
	p.Records = slices.DeleteFunc(p.Records, func(x *model.Incident) bool {
		flushed := x.Event == model.Flush && sel.HasDB(x.DB)
		return x.Time.Before(q.From) || !flushed && (!selects(sel, x.DB, x.Name) || !MayRead(user, x.Name))
	})
	if sel.Before != (model.Place{}) {
		p.Records = slices.DeleteFunc(p.Records, func(x *model.Incident) bool { return x.Place().Compare(sel.Before) >= 0 })
		slices.SortFunc(p.Records, func(a, b *model.Incident) int { return a.Place().Compare(b.Place()) })
	}
	if extra := len(p.Records) - max(sel.Count, 0); extra > 0 {
		p.Dropped, p.Records, p.More = positionOf(p.Records[extra-1]), p.Records[extra:], true
	}
	for i, x := range p.Records {
		if x.Event == model.Flush && !user.ReadsAllKeys(fsm.Match) {
			p.Records[i] = new(*x)
			p.Records[i].By = nil
		}
	}
	p.Spans = slices.DeleteFunc(p.Spans, func(s span) bool { return s.To.Index < p.Dropped.Index })
	for i := range p.Spans {
		if s := &p.Spans[i]; s.After.Index < p.Dropped.Index {
			s.After = p.Dropped
		}
	}
}

// merge returns the union of the nodes' pages of one journal.
func merge(nodes [][]page, journal int) (all page) {
	type identity struct {
		at          position
		token       uint64
		event, name string
	}
	places := map[identity]int{}
	for _, pages := range nodes {
		p := &pages[journal]
		all.Spans, all.More = append(all.Spans, p.Spans...), all.More || p.More
		for _, x := range p.Records {
			id := identity{positionOf(x), x.Token, x.Event, x.Name}
			if i, known := places[id]; !known {
				places[id], all.Records = len(all.Records), append(all.Records, x)
			} else if supersedes(x, all.Records[i]) {
				all.Records[i] = x
			}
		}
	}
	slices.SortStableFunc(all.Records, inLogOrder)
	slices.SortFunc(all.Spans, func(a, b span) int { return cmp.Compare(a.After.Index, b.After.Index) })
	return all
}

func inLogOrder(a, b *model.Incident) int {
	return cmp.Or(cmp.Compare(a.Index, b.Index), a.Time.Compare(b.Time))
}

// appendGaps adds the parts of the log that no span covers, unless they end before a time. Journals with the same gap share it.
func (p *page) appendGaps(gaps []model.Gap, events []string, since time.Time) []model.Gap {
	var covered position
	for _, s := range p.Spans {
		if g := (model.Gap{To: time.UnixMicro(s.After.Wall)}); s.After.Index > covered.Index && !g.To.Before(since) {
			if covered.Wall > 0 {
				g.From = time.UnixMicro(covered.Wall)
			}
			i := slices.IndexFunc(gaps, func(x model.Gap) bool { return x.From.Equal(g.From) && x.To.Equal(g.To) })
			if i < 0 {
				i, gaps = len(gaps), append(gaps, g)
			}
			gaps[i].Events = append(gaps[i].Events, events...)
		}
		if s.To.Index > covered.Index {
			covered = s.To
		}
	}
	return gaps
}
