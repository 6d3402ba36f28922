package fsm

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/redfence/redfence/fsm/reply"
)

// claim is a lock that a client may rely on. Its times count from when the client sent the command.
type claim struct {
	space       uint8
	name, owner string
	hold        string // of a command with HOLD
	token       int64
	session     bool
	ends        int64 // on the lease clock, if it isn't extended
	until       int64 // true time
	quiet       int64 // true time until which no other owner gets the lock, if it isn't released
}

// waiting is a command that waits for a lock or for an element of a list.
type waiting struct {
	node    int
	ticket  uint64
	command string
	until   int64 // of an offer: on the lease clock
}

// lasts is the length of all leases, in µs.
const lasts = 10_000

// settled checks the result of a batch, which must never change.
func (w *smallWorld) settled(n, i int, c *Command, res *BatchResult) {
	m := &w.nodes[n].sent[i]
	outcome := ""
	switch res.Status {
	case Refused:
		w.said = "refused"
		return
	case Cancelled:
		outcome = "cancelled"
	case Done:
		outcome = plain(spelled(res.Answers[0].Value))
	default:
		w.breaks("P6: status %v", res.Status)
	}
	w.said = outcome
	if m.outcome != "" {
		if m.outcome != outcome {
			w.breaks("P6: %q came to %s, and then to %s", m.command, m.outcome, outcome)
		}
		return
	}
	m.outcome = outcome
	if c != nil && res.Status == Done {
		w.executed(n, m, c, &res.Answers[0])
	}
}

// executed records the effect of a command that was executed for the first time.
func (w *smallWorld) executed(n int, m *message, c *Command, a *Answer) {
	v := a.Value
	if IsWaiting(a) {
		w.line = append(slices.Clone(w.line), waiting{node: n, ticket: m.ticket, command: m.command})
		return
	}
	switch c.Args[0] {
	case "set", "lock.acquire", "_take":
		if v.Kind == reply.Array || v.Kind == reply.Status {
			w.granted(m, c, v)
		}
		if c.Args[0] == "_take" {
			w.offers = slices.DeleteFunc(slices.Clone(w.offers), func(x waiting) bool { return x.node == n })
		}
	case "lock.release":
		w.released(c, v.Int)
	case "lock.extend":
		if k := w.claim(c); k != nil && k.until > w.time {
			if v.Int == 0 {
				w.breaks("P2: %s can't extend what it holds until %d", k.owner, k.until)
			}
			k.until, k.ends = max(k.until, m.at+lasts), w.state.Now()+lasts
		}
	case "session.open", "session.keepalive":
		w.kept(m, v)
	case "rpush":
		w.elements++
	case "blpop", "lpop":
		if !v.IsNull() {
			w.taken(c.Args[0] == "blpop" && len(w.line) > 0)
		}
	}
}

// taken records that a client popped an element. early is set if another client has waited for it.
func (w *smallWorld) taken(early bool) {
	w.elements--
	if w.elements < 0 {
		w.breaks("P6: an element is given twice")
	}
	if early {
		w.breaks("P6: an element is given to who came last, while %q waits", w.line[0].command)
	}
}

// kept records the reply to SESSION.OPEN or SESSION.KEEPALIVE.
func (w *smallWorld) kept(m *message, v reply.Value) {
	if v.Int == 0 || v.Kind != reply.Int {
		if w.session > w.time {
			w.breaks("P2: the session is gone, it lasts until %d", w.session)
		}
		return
	}
	w.session = max(w.session, m.at+lasts)
	w.claims = slices.Clone(w.claims)
	for i := range w.claims {
		if k := &w.claims[i]; k.session {
			k.until, k.quiet, k.ends = w.session, w.session, w.state.Now()+lasts
		}
	}
}

// claim returns the last claim of the owner and the hold that a command names, or nil.
func (w *smallWorld) claim(c *Command) *claim {
	for i := range w.claims {
		if k := &w.claims[i]; k.space == c.Space && k.name == c.Args[1] && k.owner == c.Args[2] && k.hold == holdOf(c) {
			return k
		}
	}
	return nil
}

func holdOf(c *Command) string {
	if i := slices.Index(c.Args, "hold"); i > 0 {
		return c.Args[i+1]
	}
	return plainHold
}

// option returns the number behind a word of the command.
func (m *message) option(name string, otherwise int64) int64 {
	if _, after, ok := strings.Cut(m.command+" ", " "+name+" "); ok && after != "" {
		n, _ := strconv.ParseInt(strings.Fields(after)[0], 10, 64)
		return n
	}
	return otherwise
}

// fresh returns the claim of a client that receives a grant.
func (w *smallWorld) fresh(m *message, c *Command, v reply.Value) claim {
	k := claim{space: c.Space, name: c.Args[1], owner: c.Args[2], hold: holdOf(c), until: m.at + lasts, ends: w.state.Now() + lasts}
	k.session = m.option("session", 0) > 0
	if k.session {
		k.until = w.session
	}
	k.quiet = k.until + 1000*m.option("delay", 0)
	if v.Kind == reply.Array {
		k.token = v.Elems[0].Int
	} else {
		k.token = w.token(&k)
	}
	return k
}

// token returns the token of a lock in the state machine, 0 if the owner doesn't hold it.
func (w *smallWorld) token(k *claim) int64 {
	at := At{Now: w.leader().base + w.time}
	return w.state.Read(&Command{Space: k.space, Args: []string{"lock.token", k.name, k.owner}}, &Client{}, at).Value.Int
}

func (w *smallWorld) granted(m *message, c *Command, v reply.Value) {
	fresh := w.fresh(m, c, v)
	w.claims = slices.Clone(w.claims)
	if k := w.claim(c); k != nil && (k.until > w.time || k.token == fresh.token && k.token > 0) { // a holder may ask again
		if k.token != fresh.token || k.ends <= w.state.Now() {
			w.breaks("P3: %s holds with token %d until %d, and is told %d at %d", k.owner, k.token, k.ends, fresh.token, w.state.Now())
		}
		k.until, k.quiet, k.ends = max(k.until, fresh.until), max(k.quiet, fresh.quiet), fresh.ends
		return
	}
	for _, k := range w.claims {
		if k.name == fresh.name && k.owner == fresh.owner && k.hold != fresh.hold && (k.until > w.time || k.token == fresh.token) {
			if k.token != fresh.token {
				w.breaks("P3: %s holds with token %d until %d, and is told %d for another hold", k.owner, k.token, k.until, fresh.token)
			}
			w.claims = append(slices.DeleteFunc(w.claims, func(k claim) bool { return k.owner == fresh.owner && k.hold == fresh.hold }), fresh)
			return
		}
	}
	holders := int64(0)
	for _, k := range w.claims {
		if k.name == fresh.name && k.owner != fresh.owner && k.quiet > w.time && (k.space == c.Space || k.space == SharedSpace || c.Space == SharedSpace) {
			holders++
		}
	}
	permits := m.option("permits", 1)
	if strings.Contains(m.command, " shared") {
		permits = 100 // there is no bound
	}
	if holders >= permits {
		w.breaks("P1: %s is granted the lock beside %+v", fresh.owner, w.claims)
	}
	if first := w.first(); first != "" && first != fresh.owner {
		w.breaks("P6: %s is granted the lock before %s, who waits for it", fresh.owner, first)
	}
	if fresh.token <= w.tokens && c.Space == SharedSpace {
		w.breaks("P3: token %d after %d", fresh.token, w.tokens)
	}
	w.tokens = max(w.tokens, fresh.token)
	w.claims = append(slices.DeleteFunc(w.claims, func(k claim) bool {
		return k.quiet <= w.time || k.space == fresh.space && k.name == fresh.name && k.owner == fresh.owner
	}), fresh)
}

// first returns the owner that must get the lock next, or "" if none waits.
func (w *smallWorld) first() string {
	for _, o := range w.offers {
		if o.until > w.state.Now() {
			return strings.Fields(o.command)[2]
		}
	}
	if len(w.line) > 0 {
		return strings.Fields(w.line[0].command)[2]
	}
	return ""
}

func (w *smallWorld) released(c *Command, answer int64) {
	k := w.claim(c)
	if k == nil {
		return
	}
	if answer == 0 && k.until > w.time {
		w.breaks("P2: %s can't release what it holds until %d", k.owner, k.until)
	}
	gone := *k
	w.claims = slices.DeleteFunc(slices.Clone(w.claims), func(k claim) bool { return k == gone })
}

// told records the replies to blocking commands.
func (w *smallWorld) told(res Result) {
	for _, x := range res.Woken {
		i := slices.IndexFunc(w.line, func(o waiting) bool { return o.ticket == x.RequestID })
		if i < 0 {
			w.breaks("P6: an answer for ticket %d, which doesn't wait", x.RequestID)
			return
		}
		if i > 0 {
			w.breaks("P6: %q is served before %q", w.line[i].command, w.line[0].command)
		}
		served := w.line[i]
		w.line = slices.Delete(slices.Clone(w.line), i, i+1)
		if IsReserved(&x.Answer) {
			served.until = w.state.Now() + ReservationKept
			w.offers = append(slices.Clone(w.offers), served)
			continue
		}
		w.elements-- // an rpush of this entry counts it
		node := &w.nodes[served.node]
		node.settled = append(slices.Clone(node.settled), served.ticket)
	}
}

// check compares all claims with the state machine.
func (w *smallWorld) check() {
	for _, k := range w.claims {
		if k.until <= w.time || k.space != SharedSpace {
			continue
		}
		if got := w.token(&k); got != k.token {
			w.breaks("P2: %s holds the lock with token %d until %d µs, and the cluster says %d", k.owner, k.token, k.until, got)
		}
	}
	if left := w.state.Read(&Command{Args: []string{"llen", "q"}}, &Client{}, At{}).Value; int(left.Int) != w.elements {
		w.breaks("P6: the list has %s elements, %d were pushed and not taken", fmt.Sprint(spelled(left)), w.elements)
	}
}
