package fsm

import (
	"slices"
	"strings"

	"github.com/redfence/redfence/fsm/internal/ascii"
	"github.com/redfence/redfence/fsm/internal/lease"
	"github.com/redfence/redfence/fsm/internal/rule"
	"github.com/redfence/redfence/fsm/reply"
)

// Commands that show locks and their holders.

var lockListRows = []row{
	{run: runLockInfo, Spec: &Spec{
		Name: "lock.info", Arity: 2, Flags: Read, First: 1, Last: 1, Step: 1,
		Group: "lock", Since: "redfence", Args: "name",
		Summary: "Returns the holder of a lock, with token, lease, note, session and address, and the waiters; null if the lock is free",
	}},
	{run: runLockList, Spec: &Spec{
		Name: "lock.list", Arity: -1, Flags: Read,
		Group: "lock", Since: "redfence", Args: "[MATCH pattern] [COUNT n] [CURSOR c]",
		Summary: "Lists the locks that are held through the shared port or the seats: a cursor, \"0\" at the end, and for each lock a map as of LOCK.INFO",
	}},
}

// page has the options of a command that lists a part at a time.
type page struct {
	pattern string
	count   int64  // number of items to look at
	cursor  string // "" for the start
}

const pageCountDefault = 100

// parsePage reads the options of a list, each once.
func parsePage(args []string, matches bool) (p page, bad reply.Value) {
	p.pattern, p.count = "*", pageCountDefault
	given := map[string]bool{}
	for i := 0; i < len(args); i += 2 {
		word := ascii.Lower(args[i])
		if i+1 == len(args) || given[word] {
			return p, errSyntax
		}
		given[word] = true
		switch value := args[i+1]; {
		case word == "match" && matches:
			p.pattern = value
		case word == "count":
			n, ok := ParseInt(value)
			if !ok || n < 1 || n > PageMax {
				return p, errPageCount
			}
			p.count = n
		case word == "cursor":
			p.cursor = value
			if value == "0" {
				p.cursor = ""
			}
		default:
			return p, errSyntax
		}
	}
	return p, bad
}

// runLockList looks at the records of both kinds of port in the order of their hashes, and lists those of a page by name. A cursor is a
// place in that order, so it is valid on each node and after each change.
func runLockList(c *call) reply.Value {
	p, bad := parsePage(c.args[1:], true)
	if bad.IsError() {
		return bad
	}
	from, valid := c.parseListCursor(p.cursor)
	if !valid {
		return errCursor
	}
	list := []reply.Value{}
	name, ok := c.nextName(from)
	cursor, full := "", c.shown >= PageMax || c.shownBytes >= TextsShown
	for ok && !full && !c.Exhausted() {
		if c.Match(p.pattern, name) && c.mayRead(name) {
			c.Visit(c.ByRule(1, infoVisits))
			if v := c.lockInfo(name); !v.IsNull() {
				list = append(list, v)
			}
		}
		last := name
		name, ok = c.nextName(listPlace{name: last, named: true})
		p.count--
		if ok && (p.count <= 0 || c.shown >= PageMax || c.shownBytes >= TextsShown || c.Exhausted()) {
			cursor, full = c.listCursor(last, name)
		}
	}
	switch {
	case c.OverLimit():
		return errPatternCost
	case !ok:
		cursor = "0"
	}
	slices.SortFunc(list, func(a, b reply.Value) int { return strings.Compare(a.Elems[1].Str, b.Elems[1].Str) })
	return reply.List(reply.String(cursor), reply.List(list...))
}

func runLockInfo(c *call) reply.Value {
	c.Visit(c.ByRule(0, infoVisits))
	return c.lockInfo(c.args[1])
}

// infoVisits is the cost of describing one lock, in visited elements.
const infoVisits = 16

// infoValues is how many values the description of a lock with one holder has, or a few more.
const infoValues = 44

// lockInfo returns all that is known of a lock, null if it is free. A pttl of -1 stands for no deadline, as in Redis.
func (c *call) lockInfo(name string) reply.Value {
	r, seats, token, ok := c.grantOf(name, nil)
	if r == nil {
		return reply.Null
	}
	through, end := "shared port", c.endOf(r)
	if seats {
		through, end = "seat ports", c.s.majorityEnd(r, c.db.num)
	}
	if !ok {
		token = 0
	}
	c.shownBytes += c.ByRule(0, len(r.key))
	info := append(make([]reply.Value, 0, infoValues),
		reply.String("name"), reply.String(r.key),
		reply.String("type"), reply.String(r.kind.Name()),
		reply.String("mode"), modeOf(r),
		reply.String("owner"), c.ownerOf(r),
		reply.String("token"), tokenOrNull(token),
		reply.String("held-ms"), reply.Integer((c.now-r.since)/1000),
		reply.String("pttl"), reply.Integer(c.pttl(end)),
	)
	info = append(info, optionPairs(r.options)...)
	info = append(info, c.clientPairs(r.client)...)
	info = append(info,
		reply.String("through"), reply.String(through),
		reply.String("seats"), c.seatVotes(r.key),
	)
	if h := lockOf(r).holders; h != nil {
		info = append(info,
			reply.String("permits"), reply.Integer(h.permits),
			reply.String("delay-left-ms"), reply.Integer(max(0, (h.delayedUntil-c.now+999)/1000)),
			reply.String("holding"), reply.Integer(int64(h.Len())),
			reply.String("holders"), c.holders(h),
		)
	}
	info = append(info, c.holdPairs(r.options)...)
	info = append(info, c.waitersInfo(r.key)...)
	if c.s.has(rule.NativeLocksMarked) && (r.source == fromAcquire || r.native()) {
		info = append(info, reply.String("native"), reply.Integer(1))
	}
	return reply.Pairs(c.appendMembers(info, r)...)
}

// modeOf returns how a lock is held, null where a library's scripts decide it.
func modeOf(r *record) reply.Value {
	switch l := lockOf(r); {
	case l.state == lockReserved, isString(r):
		return reply.String("exclusive")
	case l.state == lockExclusive:
		return reply.Null
	case l.state == lockDelayed:
		return reply.String("delay")
	case l.holders.permits > 0:
		return reply.String("permits")
	}
	return reply.String("shared")
}

// holders describes the first holders of a lock, in the order of their owners.
func (c *call) holders(h *holders) reply.Value {
	list := []reply.Value{}
	h.byOwner.Scan(func(_ string, x *holder) bool {
		c.Visit(1)
		if end := c.s.endOfHolder(x); end > c.s.clock.now {
			info := []reply.Value{
				reply.String("owner"), c.ownerText(x.owner),
				reply.String("token"), tokenOrNull(x.token),
				reply.String("offered"), reply.Truth(x.reserved),
				reply.String("held-ms"), reply.Integer((c.now - x.since) / 1000),
				reply.String("pttl"), reply.Integer(c.pttl(end)),
			}
			info = append(append(info, optionPairs(x.options)...), c.clientPairs(x.client)...)
			list = append(list, reply.Pairs(append(info, c.holdPairs(x.options)...)...))
		}
		return len(list) < HoldersShown && c.shownBytes < TextsShown && !c.Exhausted()
	})
	c.shown += len(list)
	return reply.List(list...)
}

// tokenOrNull returns null instead of 0: a reservation, or a record without a grant, has no token.
func tokenOrNull(token uint64) reply.Value {
	if token == 0 {
		return reply.Null
	}
	return reply.Integer(int64(token))
}

func optionPairs(t *lockOptions) []reply.Value {
	session := reply.Null
	if id := t.sessionID(); id != 0 {
		session = reply.Integer(int64(id))
	}
	return []reply.Value{
		reply.String("session"), session,
		reply.String("delay-ms"), reply.Integer(t.delayMicros() / 1000),
		reply.String("note"), reply.String(t.noteText()),
	}
}

func (c *call) clientPairs(h *clientInfo) []reply.Value {
	pairs := []reply.Value{
		reply.String("client-name"), reply.String(h.Name),
		reply.String("client-addr"), reply.String(h.Addr),
		reply.String("client-library"), reply.String(h.Library),
		reply.String("node"), reply.String(h.Node),
	}
	if c.s.has(rule.UsersDefined) {
		pairs = append(pairs, reply.String("user"), reply.String(userName(h.User)))
	}
	return c.appendOrigin(pairs, &h.Client)
}

// appendOrigin appends the host and the process of a proxy's client. Replicas may differ in them, so only a Read shows them.
func (c *call) appendOrigin(pairs []reply.Value, client *Client) []reply.Value {
	if c.outsideLog && client.Origin != "" && c.s.Origins != nil {
		for name, value := range c.s.Origins(client.Origin) {
			pairs = append(pairs, reply.String(name), reply.String(value))
		}
	}
	return pairs
}

// appendMembers appends the first members of a small collection with a lease, which name its holders. Only a Read shows them, since an entry
// must reply as on nodes of older releases.
func (c *call) appendMembers(info []reply.Value, r *record) []reply.Value {
	if !c.outsideLog || isString(r) || !r.leased() {
		return info
	}
	var members []reply.Value
	for _, member := range r.owners() {
		if len(members) < membersShown {
			members = append(members, c.ownerText(cutText(member, OwnerShown)))
		}
	}
	if members == nil {
		return info
	}
	return append(info, reply.String("members"), reply.List(members...))
}

// ownerOf returns the owner of a lock: the value of its key. It returns null for a value with elements, which may stand for several owners, and
// for one that is longer than any owner.
func (c *call) ownerOf(r *record) reply.Value {
	if !isString(r) || c.s.noOwner(r) {
		return reply.Null
	}
	return c.ownerText(r.str)
}

func (c *call) ownerText(owner string) reply.Value {
	c.shownBytes += c.ByRule(0, len(owner))
	return reply.String(owner)
}

func (c *call) pttl(end int64) int64 {
	if end == never {
		return -1
	}
	return lease.MillisLeft(end, c.now)
}

// seatVotes returns what the seats have under key: a map for each seat that has a record.
func (c *call) seatVotes(key string) reply.Value {
	votes := []reply.Value{}
	for seat := uint8(1); seat <= c.s.cluster.Seats; seat++ {
		r := c.s.get(c.s.db(seat, c.db.num), key)
		if r == nil {
			continue
		}
		vote := []reply.Value{
			reply.String("seat"), reply.Integer(int64(seat)),
			reply.String("owner"), c.ownerOf(r),
			reply.String("token"), tokenOrNull(r.token),
			reply.String("pttl"), reply.Integer(c.pttl(r.deadline)),
		}
		if c.s.has(rule.CopiesAdopted) {
			vote = append(vote, reply.String("copy"), reply.Truth(r.client.Name == CopierName))
		}
		votes = append(votes, reply.Pairs(vote...))
	}
	return reply.List(votes...)
}
