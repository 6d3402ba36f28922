package server

import (
	"context"
	"fmt"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/redfence/redfence/fsm"
	"github.com/redfence/redfence/server/internal/memory"
	"github.com/redfence/redfence/tests/bubble"
)

// recordIncidents connects the state machine to the recorder, as package node does.
func recordIncidents(ts *testServer) {
	ts.fake.mu.Lock()
	defer ts.fake.mu.Unlock()
	ts.fake.state.Observes, ts.fake.incidents = true, ts.cfg.Incidents
}

// TestConsoleFindsEveryIncident checks an overrun of a free lock behind more than a page of expiries in one entry, and of later breaks.
func TestConsoleFindsEveryIncident(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		ts, _ := servePipes(t, Config{})
		defer stop(t, ts)
		recordIncidents(ts)
		runAs(t, ts, "slow", `lock.acquire App\Jobs\Pay owner-1 1000`)
		time.Sleep(time.Second)
		runAs(t, ts, "next", `lock.acquire App\Jobs\Pay owner-2 9000`)
		runAs(t, ts, "next", `lock.release App\Jobs\Pay owner-2`)
		runAs(t, ts, "slow", `lock.release App\Jobs\Pay owner-1`)
		const each = 70
		for i := range each {
			runAs(t, ts, "crashed", fmt.Sprintf("lock.acquire job:%d owner 1000", i))
		}
		time.Sleep(time.Second)
		for i := range each {
			runAs(t, ts, "stuck", fmt.Sprintf("lock.acquire job:%d other 1000", each+i))
			runAs(t, ts, "ops", fmt.Sprint("lock.break job:", each+i))
		}
		const overrun = `overrun App\Jobs\Pay slow`
		saysNot(t, look(t, ts, ""), overrun)
		for _, query := range []string{`?match=jobs%5Cpay`, `incidents?match=jobs%5Cpay`, "incidents?event=overrun"} {
			page := look(t, ts, query)
			says(t, page, overrun)
			saysNot(t, page, "job:")
		}
		for query, want := range map[string]int{"": 2*each + 2, "match=job:": 2 * each, "event=expire": each + 1, "match=job:&event=break": each} {
			seen, rows := map[string]bool{}, 0
			for link := "incidents?" + query; link != ""; {
				page := look(t, ts, link)
				for _, row := range regexp.MustCompile(`(overrun|expire|break) (job:\d+|App)`).FindAllString(mainText(page), -1) {
					seen[row], rows = true, rows+1
				}
				link = ""
				if nextLink.MatchString(page) {
					saysNot(t, page, "Records may be missing")
					link = target(t, page, nextLink.String())
				}
			}
			if len(seen) != want || rows != want {
				t.Errorf("%q: %d incidents in %d rows, want %d", query, len(seen), rows, want)
			}
		}
	})
}

// TestConsoleIncidentsFollowACL checks that the list of all incidents has only the keys and the databases of a user.
func TestConsoleIncidentsFollowACL(t *testing.T) {
	ts := serveFake(t, Config{Password: "secret"})
	recordIncidents(ts)
	admin := dial(t, ts.addr)
	admin.do("AUTH secret")
	admin.do("ACL SETUSER team on >secret ~team:* +@all -select +select|1")
	for db, name := range []string{"pay:run", "team:run", "team:hidden-run"} {
		for _, command := range []string{"set " + name + " a", "lock.break " + name} {
			if _, err := ts.fake.run(fsm.Client{}, []fsm.Command{{DB: uint8(db), Args: strings.Fields(command)}}, nil); err != nil {
				t.Fatal(err)
			}
		}
	}
	for _, query := range []string{"incidents", "incidents?match=run", "?match=run"} {
		eventually(t, func() bool {
			return strings.Contains(mainText(lookAs(t, ts, "team", query)), "break team:run database 1")
		})
		saysNot(t, lookAs(t, ts, "team", query), "pay:run", "hidden")
	}
}

// queueing is a node that reports the queues of its locks.
type queueing struct{ *fake }

func (queueing) WallTime() time.Time { return time.Now() }

func (n queueing) View(look func(*fsm.State)) {
	n.mu.Lock()
	defer n.mu.Unlock()
	look(n.state)
}

// DoSome answers one LOCK.INFO at a time outside the log, since only there it has the users of waiters.
func (n queueing) DoSome(ctx context.Context, client fsm.Client, cmds []fsm.Command, share *memory.Share) ([]fsm.Answer, error) {
	if cmds[0].Args[0] != "lock.info" {
		return n.fake.DoSome(ctx, client, cmds, share)
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	return []fsm.Answer{n.state.Read(&cmds[0], &client, fsm.At{Now: n.stamp().Now})}, nil
}

// TestConsoleShowsADeadlock checks a lock in the cycle, one that waits behind it, and one that has nothing to do with it.
func TestConsoleShowsADeadlock(t *testing.T) {
	node := queueing{newFake(t)}
	ts, _ := serveBackend(t, node, node.fake, Config{})
	defer stop(t, ts)
	ts.addr = ts.listen(t, fsm.SharedSpace)
	for _, lock := range []string{"a", "b", "behind", "apart"} {
		p := dial(t, ts.addr)
		p.do("CLIENT SETNAME job-" + lock)
		p.do("LOCK.ACQUIRE " + lock + " owner-" + lock + " 600000")
	}
	for _, wait := range []string{"b owner-a", "a owner-b", "a owner-behind"} {
		dial(t, ts.addr).write("LOCK.ACQUIRE " + wait + " 600000 WAIT 600000\r\n")
	}
	const cycle = `job-a owner owner-a from \S+ a b owner job-b owner owner-b from \S+ b a owner`
	for lock, want := range map[string]string{"a": "Matched by " + cycle, "behind": "behind outside the cycle a owner " + cycle} {
		eventually(t, func() bool { return regexp.MustCompile(want).MatchString(mainText(look(t, ts, "?lock="+lock))) })
	}
	saysNot(t, look(t, ts, "?lock=apart"), "deadlock")
}
