package fsm

import (
	"strconv"
	"strings"

	"github.com/redfence/redfence/fsm/internal/ascii"
	"github.com/redfence/redfence/fsm/internal/lease"
	"github.com/redfence/redfence/fsm/internal/rule"
	"github.com/redfence/redfence/fsm/reply"
)

// Sessions: one lease over many locks, renewed by one command.

var sessionRows = []row{
	{run: runSessionOpen, Spec: &Spec{
		Name: "session.open", Arity: -2, Flags: Write | DenyOOM | Fast,
		Group: "lock", Since: "redfence", Args: "ttl-ms [NAME name] [EPHEMERAL]",
		Summary: "Opens a session, which is one lease for many locks, and returns its id",
	}},
	{run: runSessionKeepAlive, Spec: &Spec{
		Name: "session.keepalive", Arity: -2, Widened: rule.SessionLocksListed, Flags: Write | Fast,
		Group: "lock", Since: "redfence", Args: "id [TOKENS]",
		Summary: "Renews a session's lease for its ttl-ms from now. Returns 1, or 0 if the session has ended; with TOKENS the fencing tokens of its locks, or null",
	}},
	{run: runSessionClose, Spec: &Spec{
		Name: "session.close", Arity: 2, Flags: Write,
		Group: "lock", Since: "redfence", Args: "id",
		Summary: "Ends a session and releases its locks in one step. Returns 1, or 0 if the session had ended",
	}},
	{run: runSessionList, Spec: &Spec{
		Name: "session.list", Arity: -1, Flags: Read,
		Group: "lock", Since: "redfence", Args: "[COUNT n] [CURSOR c]",
		Summary: "Lists the open sessions: a cursor, \"0\" at the end, and a map for each",
	}},
}

// session finds a session that a client names, if its lease runs.
func (c *call) session(text string) (*session, reply.Value) {
	id, ok := ParseInt(text)
	if !ok || id < 0 {
		return nil, errNotInteger
	}
	x := c.s.sessions.live(uint64(id), c.s.clock.now)
	if x == nil {
		return nil, errNoSession
	}
	if !c.ownsSession(x) {
		return nil, errOtherUser
	}
	return x, reply.Value{}
}

// parseSession reads the options of SESSION.OPEN, each once. With plain the entry at hand is older than EPHEMERAL.
func parseSession(args []string, plain bool) (name string, connection uint64, bad reply.Value) {
	for named := false; len(args) > 1; args = args[2:] {
		switch {
		case ascii.Is(args[0], "name") && !named:
			name, named = args[1], true
		case ascii.Is(args[0], "ephemeral") && connection == 0 && !plain:
			connection, bad = parseConnection(args[1])
			if bad.IsError() {
				return "", 0, bad
			}
		default:
			return "", 0, errSyntax
		}
	}
	if len(args) > 0 {
		return "", 0, errSyntax
	}
	return name, connection, bad
}

func runSessionOpen(c *call) reply.Value {
	if c.db.space != SharedSpace {
		return ErrLockOnSeat
	}
	name, connection, bad := parseSession(c.args[2:], !c.s.has(rule.HoldsNamed))
	if bad.IsError() {
		return bad
	}
	ttl, bad := c.lockMillis(c.args[1])
	if !bad.IsError() {
		bad = c.checkConnection(connection, "")
	}
	switch {
	case bad.IsError():
		return bad
	case len(name) > NoteMax:
		return errSessionName
	case c.s.sessions.byID.Len() >= SessionsMax:
		return errSessionsMax
	}
	c.s.tokens++
	c.s.putSession(nil, &session{
		id: c.s.tokens, name: strings.Clone(name), ttl: ttl * 1000, deadline: c.s.clock.deadlineAfter(ttl),
		since: c.s.clock.now, client: c.s.clientInfo(c.client), connection: connection,
	})
	return reply.Integer(int64(c.s.tokens))
}

// runSessionKeepAlive renews a session. With TOKENS the reply lets the client find the locks that it has lost, and those that it didn't
// know it had. Tokens are unique among all names, so they identify a grant in a reply of bounded size.
func runSessionKeepAlive(c *call) reply.Value {
	x, bad := c.session(c.args[1])
	list := len(c.args) > 2
	switch {
	case c.db.space != SharedSpace:
		return ErrLockOnSeat
	case len(c.args) > 3, list && !ascii.Is(c.args[2], "tokens"):
		return errSyntax
	case list && bad.Str == errNoSession.Str:
		return reply.NullArray
	case bad.IsError():
		return noSession(bad)
	}
	fresh := *x
	fresh.deadline = c.s.clock.deadlineAfter(x.ttl / 1000)
	c.s.putSession(x, &fresh)
	if !list {
		return reply.Integer(1)
	}
	c.Visit(x.locks)
	tokens := make([]reply.Value, 0, x.locks)
	for _, token := range c.s.sessions.tokensOf(x.id) {
		tokens = append(tokens, reply.Integer(int64(token)))
	}
	return reply.List(tokens...)
}

func runSessionClose(c *call) reply.Value {
	x, bad := c.session(c.args[1])
	switch {
	case c.db.space != SharedSpace:
		return ErrLockOnSeat
	case bad.IsError():
		return noSession(bad)
	}
	c.Visit(c.s.endSession(x, false))
	return reply.Integer(1)
}

// noSession is the answer for a session that has ended: 0, where a word that is
// no id is an error.
func noSession(bad reply.Value) reply.Value {
	if bad.Str == errNoSession.Str {
		return reply.Integer(0)
	}
	return bad
}

func runSessionList(c *call) reply.Value {
	p, bad := parsePage(c.args[1:], false)
	if bad.IsError() {
		return bad
	}
	after := int64(0)
	if p.cursor != "" {
		var ok bool
		after, ok = ParseInt(p.cursor)
		if !ok || after < 0 {
			return errCursor
		}
	}
	next, list, seen := "0", []reply.Value{}, int64(0)
	c.s.sessions.byID.Ascend(uint64(after)+1, func(id uint64, x *session) bool {
		if seen == p.count {
			next = strconv.FormatUint(id-1, 10)
			return false
		}
		seen++
		c.Visit(1)
		if x.deadline > c.s.clock.now {
			list = append(list, c.sessionInfo(x))
		}
		return !c.Exhausted()
	})
	return reply.List(reply.String(next), reply.List(list...))
}

func (c *call) sessionInfo(x *session) reply.Value {
	info := []reply.Value{
		reply.String("id"), reply.Integer(int64(x.id)),
		reply.String("name"), reply.String(x.name),
		reply.String("ttl-ms"), reply.Integer(x.ttl / 1000),
		reply.String("pttl"), reply.Integer(lease.MillisLeft(x.deadline, c.now)),
		reply.String("open-ms"), reply.Integer((c.now - x.since) / 1000),
		reply.String("locks"), reply.Integer(int64(x.locks)),
	}
	if x.connection != 0 {
		info = append(info, reply.String("ephemeral"), reply.Integer(1))
	}
	return reply.Pairs(append(info, c.clientPairs(x.client)...)...)
}
