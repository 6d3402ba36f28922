package console

import (
	"context"
	"net/url"
	"strconv"

	"github.com/redfence/redfence/fsm/reply"
	"github.com/redfence/redfence/server/model"
)

// sessionList is a page of the open sessions.
type sessionList struct {
	Sessions []sessionView
	Next     string // link to the next page; "" if there is none
	Problem  string // why they aren't known
}

// sessionView is what the page shows of a session.
type sessionView struct {
	clientView
	ID, Name, Open string
	Left           leaseView
	Locks          int64
}

// readSessions fills in the sessions from a cursor on.
func (c *Console) readSessions(ctx context.Context, p *page) {
	list, ok := within(ctx, c.clusterQueries, func() (out sessionList) {
		args := []string{"session.list", "count", strconv.Itoa(SessionsMax)}
		if p.From != "" {
			args = append(args, "cursor", p.From)
		}
		err := c.do(ctx, p.DB, func(v *reply.Value) {
			for _, s := range v.Elems[1].Elems {
				out.Sessions = append(out.Sessions, viewSession(model.ParseSession(s)))
			}
			if next := v.Elems[0].Str; next != "0" {
				out.Next = "./sessions?" + url.Values{"from": {next}}.Encode()
			}
		}, args...)
		if err != nil {
			out.Problem = err.Error()
		}
		return out
	})
	if !ok {
		list.Problem = errTimeout.Error()
	}
	p.Sessions = list
}

func viewSession(s model.Session) sessionView {
	return sessionView{
		clientView: viewClient(s.Client), ID: strconv.FormatInt(s.ID, 10), Name: optional(s.Title), Open: duration(s.Open),
		Left: viewLease(s.Left, s.TTL), Locks: s.Locks,
	}
}
