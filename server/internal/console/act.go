package console

import (
	"context"
	"errors"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"github.com/redfence/redfence/fsm"
	"github.com/redfence/redfence/fsm/reply"
)

// actions has the commands that a page offers for a lock, by the value of "do".
var actions = map[string]string{"ask": "lock.ask", "break": "lock.break"}

var (
	errOtherHolder = errors.New("the holder has changed since the confirmation page was loaded")
	errValue       = errors.New("this key doesn't look like a lock, and a break would delete all of its data")
	errUnknown     = errors.New("the command was sent, but its reply is missing")
)

// act executes what a form on the page of a lock asks for. The form has the tokens of the grants that its user has seen, and the digests
// of a collection's members: another holder must not lose the lock.
func (c *Console) act(w http.ResponseWriter, r *http.Request, q *query) {
	r.Body = http.MaxBytesReader(w, r.Body, formMax)
	if err := r.ParseForm(); err != nil {
		writeText(w, http.StatusBadRequest, "the form can't be read")
		return
	}
	command, known := actions[q.Doing]
	if !known || !q.OneLock {
		writeText(w, http.StatusBadRequest, "no such action")
		return
	}
	asked, refusedPage := *q, lockPage
	refusedPage.still = true // its address is that of the question
	asked.view, asked.Done = &refusedPage, ""
	if c.refuses(q.DB, command, q.Lock) {
		c.write(r.Context(), w, http.StatusForbidden, &asked, "Nothing was done: your user needs permission for "+strings.ToUpper(command)+" on this key.")
		return
	}
	// The second click of a double click cancels the first request, whose outcome would then be lost.
	ctx, cancel := context.WithTimeout(context.WithoutCancel(r.Context()), actTimeout)
	defer cancel()
	done, err := c.executeOnce(ctx, q, command, strings.Fields(r.PostForm.Get("tokens")))
	switch {
	case errors.Is(err, errOtherHolder), errors.Is(err, errValue):
		c.write(r.Context(), w, http.StatusConflict, &asked, "Nothing was done: "+err.Error()+".")
		return
	case errors.Is(err, errUnknown):
		c.write(r.Context(), w, http.StatusServiceUnavailable, &asked, "The outcome is unknown: "+err.Error()+".")
		return
	case err != nil:
		c.write(r.Context(), w, http.StatusServiceUnavailable, &asked, "Nothing was done: "+err.Error()+".")
		return
	}
	// http.Redirect would make the link absolute, which loses the path prefix of a reverse proxy.
	w.Header().Set("Location", q.Self+"&done="+done+"&token="+strconv.FormatUint(q.Token, 10))
	w.WriteHeader(http.StatusSeeOther)
}

// executeOnce executes a form and records its outcome. A form that has already broken its holder gets the outcome "break" again.
func (c *Console) executeOnce(ctx context.Context, q *query, command string, tokens []string) (done string, err error) {
	select {
	case c.outcomes.turn <- struct{}{}:
		defer func() { <-c.outcomes.turn }()
	case <-ctx.Done():
		return "", errTimeout
	}
	l, err := c.execute(ctx, q, command, tokens)
	isGone := l == nil && err == nil || errors.Is(err, errOtherHolder)
	switch {
	case isGone && q.Doing == "break" && q.Token != 0 && c.recall(q, "break") != "":
		return "break", nil
	case err != nil:
		return "", err
	case l == nil:
		done = "free"
	default:
		done = q.Doing
	}
	c.remember(q, done, l)
	return done, nil
}

// execute runs a command about a lock, if one of the holders with these tokens still has it, and returns the lock as it was, or nil
// if it was free. A break also requires that no holder is newer than these. If the lock changes meanwhile, as by a renewal, execute tries
// again until ctx ends. After any error but errUnknown, the command has had no effect.
func (c *Console) execute(ctx context.Context, q *query, command string, tokens []string) (*lockView, error) {
	for ctx.Err() == nil {
		version := uint64(0)
		err := c.do(ctx, q.DB, func(v *reply.Value) { version, _ = strconv.ParseUint(v.Elems[0].Str, 10, 64) }, "_watch", q.Lock)
		if err != nil {
			return nil, err
		}
		l, err := c.findTarget(ctx, q)
		switch {
		case err != nil:
			return nil, err
		case l == nil:
			return nil, nil
		case q.Doing == "break" && l.Value:
			return nil, errValue
		case !l.heldBy(tokens), q.Doing == "break" && l.joinedAfter(tokens), l.hasMemberBeyond(tokens):
			return nil, errOtherHolder
		}
		// The version guards the moment since it was read. A lock that Redlock clients hold on the seats has none on the shared port.
		var result reply.Value
		err = c.doCommand(ctx, fsm.Command{DB: q.DB, Args: []string{"exec"}, Exec: &fsm.Exec{
			Watched: []fsm.Watched{{DB: q.DB, Key: q.Lock, Version: version}}, Commands: []fsm.Queued{{DB: q.DB, Args: []string{command, q.Lock}}},
		}}, func(v *reply.Value) {
			if len(v.Elems) == 1 {
				result = reply.Value{Kind: v.Elems[0].Kind, Int: v.Elems[0].Int, Str: strings.Clone(v.Elems[0].Str)}
			}
		})
		switch {
		case err != nil && (errors.Is(err, errTimeout) || err.Error() == fsm.ErrUnknownOutcome.Str):
			return nil, errUnknown
		case err != nil:
			return nil, err
		case result.IsError():
			return nil, errorOf(result.Str, command)
		case result.Kind != reply.Int: // it has changed
			continue
		case result.Int == 0:
			return nil, nil
		}
		if q.Doing == "ask" { // the state machine's event has a break audited
			c.cfg.Audit.Done(c.source(), command, "lock", q.Lock, q.DB)
		}
		return l, nil
	}
	return nil, errTimeout
}

// findTarget returns the lock that a query is about, nil if it is free. For a break it also reads the members and their tokens, which LOCK.INFO
// doesn't report.
func (c *Console) findTarget(ctx context.Context, q *query) (*lockView, error) {
	l, err := c.findLock(ctx, q.DB, q.Lock, holdersMax)
	if l == nil || memberCommands[l.valueType] == nil || q.Doing != "break" || !c.may("lock.break", q.Lock) {
		return l, err
	}
	l.Members, err = c.readMembers(ctx, q, l)
	if err != nil {
		return nil, err
	}
	token, err := c.cfg.NewestMemberToken(ctx, q.DB, q.Lock)
	if err != nil {
		return nil, err
	}
	l.newest = max(l.newest, token)
	return l, nil
}

// Tokens returns the fencing tokens of the listed holders and of the newest one, for a form.
func (l *lockView) Tokens() string {
	var tokens []string
	for i := range l.Grants {
		if l.Grants[i].Token != "" {
			tokens = append(tokens, l.Grants[i].Token)
		}
	}
	if newest := tokenText(l.newest); newest != "" && !slices.Contains(tokens, newest) {
		tokens = append(tokens, newest)
	}
	return strings.Join(tokens, " ")
}

// heldBy reports whether a holder has one of these tokens. Without any token the lock must have none.
func (l *lockView) heldBy(tokens []string) bool {
	held := strings.Fields(l.Tokens())
	return len(held)+len(tokens) == 0 || slices.ContainsFunc(held, func(t string) bool { return slices.Contains(tokens, t) })
}

// HolderIsGone reports whether the holder has left that the link to a confirmation page was made for, as after going back to that page.
func (p *page) HolderIsGone() bool {
	return p.Token != 0 && p.Token != p.Held.Token && !p.Held.heldBy([]string{tokenText(p.Token)})
}

// joinedAfter reports whether a holder is newer than all those with these tokens. Tokens rise, and a renewal keeps its token.
func (l *lockView) joinedAfter(tokens []string) bool {
	return l.newest > 0 && !slices.ContainsFunc(tokens, func(text string) bool {
		token, err := strconv.ParseUint(text, 10, 64)
		return err == nil && token >= l.newest
	})
}

// advice returns the command of redfence that a page suggests. A break without a token shows the holders and asks first. l may be nil.
func (l *lockView) advice() string {
	switch {
	case l != nil && l.Value:
		return "explain"
	case l != nil && l.breakToken != 0:
		return "break --token " + tokenText(l.breakToken)
	}
	return "break"
}

// readLock fills in one lock.
func (c *Console) readLock(ctx context.Context, p *page) {
	type result struct {
		lock *lockView
		err  error
	}
	contended := c.contention(ctx, p.DB, p.selection())
	c, p.Contended, p.SeesWaiters = c.withWaiters(contended), viewContention(contended, p.DB), c.may("lock.contention")
	asked := c.cfg.Clock()
	got, ok := within(ctx, c.clusterQueries, func() result {
		l, err := c.findTarget(ctx, p.query)
		return result{l, err}
	})
	if !ok {
		got.err = errTimeout
	}
	if got.err != nil {
		p.Problem = got.err.Error()
	}
	p.Name, p.Held = lockName(p.Lock, cursorMax), got.lock
	if len(p.Lock) <= commandNameMax {
		p.Command = shellCommand(p.Held.advice(), p.Lock) + p.cliFlags
	}
	p.MayAsk, p.MayBreak = c.may("lock.ask", p.Lock), c.may("lock.break", p.Lock)
	events, covered := c.recentEvents(p, timelineEventsMax, func(e *lockEvent) bool { return e.DB == p.DB && (e.Key == p.Lock || e.Name == "flush") })
	p.Events, p.Covered = c.viewEvents(events[:min(len(events), eventsMax)], p.clock), covered
	p.NoEvents = c.unavailable("LOCK.WATCH on this key", c.mayWatch(p.DB) && c.mayWatchKey(p.Lock))
	if p.NoEvents == "" {
		p.Timeline = viewTimeline(findTenures(c.viewHolder, events, p.Held, asked, p.clock), p.clock)
	}
}
