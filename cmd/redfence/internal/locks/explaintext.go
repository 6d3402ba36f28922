package locks

import (
	"fmt"
	"strings"
	"time"

	"github.com/redfence/redfence/cmd/redfence/internal/terminal"
	"github.com/redfence/redfence/fsm/acl"
	"github.com/redfence/redfence/internal/address"
	"github.com/redfence/redfence/internal/printable"
	"github.com/redfence/redfence/server/model"
)

// clientsShort is the number of holders and of waiters that an explanation in a terminal names.
const clientsShort = 20

// headline returns one sentence about how the name is used.
func (x *explanation) headline() string {
	name, l := printable.Name(x.name), x.lock
	switch x.state() {
	case model.Free:
		if len(x.contention.Waiters) > 0 {
			return fmt.Sprintf("%s is free at this moment, but has waiters.\n", name)
		}
		if n := x.contention.Waiting; n > 0 {
			return fmt.Sprintf("Nobody holds %s, but its queue has %s. The first may wait for other locks too, with LOCK.ACQUIREALL.\n",
				name, terminal.Plural(n, "client"))
		}
		if x.contention.Refusals > 0 {
			return fmt.Sprintf("%s is free at this moment, but was contended.\n", name)
		}
		if len(x.search.matches) > 0 {
			return fmt.Sprintf("%s is free in database %d, but your program may use one of the keys below.\n", name, x.node.DB)
		}
		return fmt.Sprintf("%s is free.\n", name)
	case model.Delayed:
		return fmt.Sprintf("Nobody holds %s, and it can't be acquired for another %s: a lease expired without a release, and its holder's last requests may still arrive.\n",
			name, terminal.Span(l.DelayLeft))
	case model.Reserved:
		return fmt.Sprintf("%s is free and reserved for %s, the first client that waited for it.\n", name, clientName(l.Holders[0].Client))
	case model.Undecided:
		return fmt.Sprintf("%s may be held: it has votes on %s, and no known owner has a majority.\n"+
			"The votes may be stale, or those of a holder that also uses Redis masters or stores a different value on each seat.\n", name, l.seats())
	case model.Value:
		return fmt.Sprintf("%s is a %s. It may be ordinary data, or a lock that a library manages by itself.\n"+
			"While it exists, no other kind of lock can have this name.\n", name, l.typeName())
	}
	switch free := l.Permits - l.Holding; {
	case l.HasMembers() && l.OnSeats():
		return fmt.Sprintf("%s is held on %s: it is a %s with a lease, in which a library stores the holders.\n", name, l.seats(), l.typeName())
	case l.HasMembers():
		return fmt.Sprintf("%s is held: it is a %s with a lease, in which a library stores the holders.\n", name, l.typeName())
	case l.Mode == model.ModePermits && free > 0:
		return fmt.Sprintf("%s is a semaphore: %d of %d permits are taken, %d free.\n", name, l.Holding, l.Permits, free)
	case l.Mode == model.ModePermits:
		return fmt.Sprintf("%s is a semaphore: %d of %d permits are taken.\n", name, l.Holding, l.Permits)
	case l.Mode == model.ModeShared:
		return fmt.Sprintf("%s is read-locked by %s. Others can read-lock it unless a writer waits; nobody can write-lock it.\n", name, terminal.Plural(l.Holding, "client"))
	case l.OnSeats() && l.Token == 0:
		return fmt.Sprintf("%s is held on %s, with a different value on each: by a library that locks this way, or by competing clients.\n", name, l.seats())
	case l.OnSeats():
		return fmt.Sprintf("%s is held by %s, a Redlock client, on %d seats.\n", name, holderName(l.Client), len(l.Votes))
	}
	if l.Left < 0 && l.Session == 0 {
		return fmt.Sprintf("%s has the value %s without a lease. It is a lock that never expires, or an ordinary value.\n", name, printable.Name(l.Owner))
	}
	return fmt.Sprintf("%s is held by %s.\n", name, holderName(l.Client))
}

func (l *lock) seats() string { return terminal.Plural(int64(len(l.Votes)), "seat") }

// typeName returns the type of a key that has no single owner.
func (l *lock) typeName() string {
	switch l.Type {
	case "string":
		return "long value"
	case "zset":
		return "sorted set"
	}
	return terminal.Safe(l.Type)
}

// mayBeHeld reports whether a client may be working under the lock.
func (x *explanation) mayBeHeld() bool {
	return x.state() == model.Held || x.state() == model.Undecided
}

// origin returns the address, library, node and user of a client, as far as they are known. For a client of a proxy it has the process and
// the host instead of the proxy's socket and node, which change with a move.
func origin(c model.Client) string {
	if c.User == acl.Default {
		c.User = ""
	}
	var parts []string
	if process := c.Origin.Describe(); process != "" {
		parts, c.Addr, c.Node = append(parts, process, "proxy "+printable.Name(address.Host(c.Addr))), "", ""
	}
	for _, part := range [][2]string{{"", c.Addr}, {"library ", c.Library}, {"connected to ", c.Node}, {"user ", c.User}} {
		if part[1] != "" {
			parts = append(parts, part[0]+printable.Name(part[1]))
		}
	}
	return strings.Join(parts, ", ")
}

// holders describes each holder: since when, from where, and until when. It lists the votes that make no grant.
func (x *explanation) holders() string {
	if !x.mayBeHeld() {
		return ""
	}
	var b strings.Builder
	shown := x.lock.Holders
	if x.short && len(shown) > clientsShort {
		shown = shown[:clientsShort]
	}
	for _, h := range shown {
		indent := "  "
		if x.lock.Listed {
			fmt.Fprintf(&b, "  %s\n", clientName(h.Client))
			indent = "    "
		}
		x.grant(&b, indent, h)
	}
	for _, member := range x.lock.Members {
		fmt.Fprintf(&b, "  field  %s%s\n", printable.Name(member), model.ThreadOf(member))
	}
	for _, vote := range x.lock.Votes {
		if x.lock.Token == 0 && vote.HasOwner {
			fmt.Fprintf(&b, "  seat %d %s, lease %s\n", vote.Seat, printable.Name(vote.Owner), leftText(vote.Left))
		}
	}
	if more := x.lock.Holding - int64(len(shown)); more > 0 {
		fmt.Fprintf(&b, "  and %s more\n", terminal.Count(more))
	}
	return b.String()
}

// grant describes what one holder has.
func (x *explanation) grant(b *strings.Builder, indent string, h model.Grant) {
	line := func(title, text string) {
		if text != "" {
			fmt.Fprintf(b, "%s%-7s%s\n", indent, title, text)
		}
	}
	line("since", fmt.Sprintf("%s, for %s", x.now.Add(-h.Held).Format(time.DateTime), terminal.Span(h.Held)))
	line("from", origin(h.Client))
	if find := h.Origin.FindCommand(); find != nil {
		line("check", "which processes have that connection to the proxy now, on its host: "+terminal.ShellLine(find))
	}
	if h.Name+h.Origin.PID != "" && h.HasOwner {
		line("owner", printable.Name(h.Owner))
	}
	line("lease", x.lease(h))
	if h.Token != 0 {
		line("token", tokenText(h.Token))
	}
	if h.Note != "" {
		line("note", printable.Name(h.Note))
	}
	if h.Holds > 0 {
		line("holds", fmt.Sprintf("%d: it is re-entrant, and free when each has been released", h.Holds))
	}
	if h.Ephemeral {
		line("ends", "also when the connection that took it closes: it is ephemeral")
	}
}

func (x *explanation) lease(h model.Grant) string {
	if h.Left < 0 {
		return "none: it is held until released"
	}
	text := fmt.Sprintf("until %s, another %s, unless it is renewed", x.now.Add(h.Left).Format(time.DateTime), terminal.Span(h.Left))
	if h.Session != 0 {
		text += fmt.Sprintf(" with session %d", h.Session)
	}
	return text
}

// waiters lists the waiters, in the order in which they get the lock.
func (x *explanation) waiters() string {
	n := x.lock.Waiting
	if n == 0 {
		return ""
	}
	var b strings.Builder
	verb := "waits"
	if n > 1 {
		verb = "wait, in this order"
	}
	fmt.Fprintf(&b, "%s %s:\n", terminal.Plural(n, "client"), verb)
	list := x.lock.Waiters
	if x.short && len(list) > clientsShort {
		list = list[:clientsShort]
	}
	for i, w := range list {
		waited := ""
		if w.HasWaited {
			waited = ", waiting for " + terminal.Span(w.Waited)
		}
		fmt.Fprintf(&b, "  %d. %s, from %s%s\n", i+1, clientName(w), origin(w), waited)
	}
	if more := n - int64(len(list)); more > 0 {
		fmt.Fprintf(&b, "  and %s more\n", terminal.Count(more))
	}
	return b.String()
}

// end returns when the lock is free at the latest.
func (x *explanation) end() string {
	l := x.lock
	if !x.mayBeHeld() {
		return ""
	}
	if l.Left < 0 {
		return "It has no lease, so it is free only when somebody releases or deletes it.\n"
	}
	left, delay := l.Left, time.Duration(0)
	for _, h := range l.Holders {
		delay = max(delay, h.Delay)
	}
	text := fmt.Sprintf("Without a renewal it is free at %s at the latest, in %s", x.now.Add(left+delay).Format(time.DateTime), terminal.Span(left+delay))
	if delay > 0 {
		text += fmt.Sprintf(", of which %s are the delay after expiry", terminal.Span(delay))
	}
	return text + ".\n"
}
