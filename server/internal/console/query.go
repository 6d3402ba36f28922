package console

import (
	"fmt"
	"math"
	"net/url"
	"strconv"

	"github.com/redfence/redfence/fsm"
	"github.com/redfence/redfence/server/model"
)

// query is what the address of a page asks for.
type query struct {
	view    *view
	DB      uint8
	Match   model.Search // names to show, "" for all
	Sort    string       // a key of orders, "" for the order in which the node finds locks
	From    string       // cursor of LOCK.LIST or SESSION.LIST at which the list begins, or the Before of a page of incidents
	Before  model.Place  // the place of the incident after which a page begins
	Event   string       // the event of the incidents to show, "" for all
	Skip    int          // how many locks of a sorted list come before
	Lock    string
	Digest  string // of a name of which the URL has only the beginning; see lockLink
	Self    string // the link to the page of Lock
	OneLock bool
	Doing   string // a key of actions that the page asks to confirm
	Done    string // what a form has done: see formOutcome
	Token   uint64 // the lockView.Token that Doing or Done is about, 0 if unknown
}

// parseQuery reads the address of a page, and returns what is wrong with it.
func parseQuery(address *url.URL) (q *query, problem string) {
	v, err := url.ParseQuery(address.RawQuery)
	if err != nil {
		return nil, "the address can't be read: " + err.Error()
	}
	q = &query{
		view: views[address.Path], Match: model.ParseSearch(v.Get("match")), From: v.Get("from"), Lock: v.Get("lock"), Doing: v.Get("do"), Done: v.Get("done"),
	}
	q.Token, _ = strconv.ParseUint(v.Get("token"), 10, 64)
	if v.Has("db") {
		db, refusal := fsm.ParseDatabase(v.Get("db"))
		if refusal.IsError() {
			return nil, "no such database"
		}
		q.DB = db
	}
	if _, ok := orders[v.Get("sort")]; ok {
		q.Sort = v.Get("sort")
		skip, err := strconv.Atoi(v.Get("skip"))
		q.Skip = skip
		if v.Has("skip") && (err != nil || skip < 0 || skip > skipMax) {
			return nil, "skip is a number from 0 to " + grouped(skipMax)
		}
	}
	if address.Path == "/incidents" {
		q.Event, q.Before = v.Get("event"), model.Place{math.MaxUint64}
		if _, err := fmt.Sscanf(q.From, placeFormat, &q.Before[0], &q.Before[1], &q.Before[2]); err != nil && q.From != "" {
			return nil, "from is not the place of an incident"
		}
	}
	if q.Match != "" && address.Path == "/" {
		q.view = &searchPage
	}
	if v.Has("lock") && address.Path == "/" {
		q.view, q.OneLock, q.Digest = &lockPage, true, v.Get("digest")
		q.Self = link(q.DB, "lock", q.Lock, "digest", q.Digest)
		if _, ok := actions[q.Doing]; ok {
			q.view, q.Done = &confirmPage, "break" // going back from a break leads here
		}
	}
	return q, ""
}

// command returns the command that the page needs the right to, nil for none.
func (q *query) command() []string {
	switch {
	case q.view == &lockPage, q.view == &confirmPage:
		return []string{"lock.info", q.Lock}
	case q.view == views["/"], q.view == &searchPage:
		return []string{"lock.list"}
	case q.view == views["/sessions"]:
		return []string{"session.list"}
	case q.view == views["/incidents"]:
		return []string{"lock.history"}
	}
	return nil
}

// link returns the address of a page of locks.
func link(db uint8, pairs ...string) string {
	v := url.Values{"db": {strconv.Itoa(int(db))}}
	for n := 0; n+1 < len(pairs); n += 2 {
		if pairs[n+1] != "" || pairs[n] == "lock" {
			v.Set(pairs[n], pairs[n+1])
		}
	}
	return "./?" + v.Encode()
}
