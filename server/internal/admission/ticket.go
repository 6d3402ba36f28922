package admission

import (
	"context"
	"fmt"
	"net"
	"slices"
	"time"

	"github.com/redfence/redfence/fsm"
	"github.com/redfence/redfence/fsm/acl"
	"github.com/redfence/redfence/fsm/reply"
	"github.com/redfence/redfence/internal/sleep"
	"github.com/redfence/redfence/server/internal/catalog"
	"github.com/redfence/redfence/server/internal/closing"
	"github.com/redfence/redfence/server/internal/errs"
)

// Conn is a client connection. Its methods may be called from any goroutine, except Continues.
type Conn interface {
	Close(*closing.Reason, closing.Mode)
	LastCommand() *fsm.Spec // nil before the first
	ActiveAt() time.Time
	// Continues reports whether the current command needs no room, since it continues a connection that has been served before. besideLink
	// says that a proxy's link of the same user takes room.
	Continues(besideLink bool) bool
}

// Ticket is one connection in a Table. Only the connection's goroutine may call its methods.
type Ticket struct {
	table      *Table
	conn       Conn
	id         int64
	addr, host string
	sentinel   bool
	since      time.Time
	left       chan struct{} // closed by Leave
	place      place
	timer      *time.Timer
	link       bool // it is a proxy's
	besideLink bool // at the last try to admit it, its user had an admitted link

	Admitted bool         // a copy of place.admitted that needs no lock
	Refusal  *reply.Value // the error by which the connection was refused, or nil
}

// Enter adds a pending connection. A Sentinel client has no login, so it is admitted or refused at once.
func (t *Table) Enter(conn Conn, id int64, addr string, sentinel bool) *Ticket {
	k := &Ticket{table: t, conn: conn, id: id, addr: addr, sentinel: sentinel, since: time.Now(), left: make(chan struct{}), Admitted: sentinel}
	k.host, _, _ = net.SplitHostPort(addr)
	if !sentinel {
		t.makePending(k)
	} else if t.admit(k, "", 0) != noShortage {
		t.rejected.Add(1)
		t.log.WarnLimited("refusing Sentinel connections: they use half of maxclients, or maxclients is reached", "maxclients", t.maxClients())
		k.Admitted, k.Refusal = false, &errs.MaxClients
	}
	return k
}

// Leave removes a connection that is closed.
func (k *Ticket) Leave() {
	close(k.left)
	k.setTimer(nil)
	k.table.mu.Lock()
	defer k.table.mu.Unlock()
	k.table.removeLocked(k)
}

// SetUser admits the connection as that of u if there is room. Otherwise, or if u is nil, the connection is pending, and Check decides
// about its next command.
func (k *Ticket) SetUser(u *acl.User) { k.admit(u) }

func (k *Ticket) admit(u *acl.User) shortage {
	if k.sentinel {
		return noShortage
	}
	why := nodeFull
	if u != nil {
		why = k.table.admit(k, u.Name, u.MaxClients())
	}
	if k.Admitted && why != noShortage {
		k.table.makePending(k)
	}
	k.Admitted = why == noShortage
	return why
}

// LogIn is SetUser for AUTH. If there is no room and u is not an operator, it refuses the connection and returns the error.
func (k *Ticket) LogIn(u *acl.User) reply.Value {
	if why := k.admit(u); why != noShortage && !isOperator(u) && !k.isTolerated() {
		return k.refuse(u, why)
	}
	return reply.Value{}
}

// Check admits the connection if there is room now. Otherwise it refuses it and returns the error, unless the command is an operator's.
func (k *Ticket) Check(u *acl.User, spec *fsm.Spec) reply.Value {
	switch why := k.admit(u); {
	case why == noShortage, k.isTolerated():
	case !isOperator(u):
		return k.refuse(u, why)
	case isAdministration(spec):
		if evicted := k.table.reserve(k); evicted != nil {
			evicted.closeEvicted()
		}
	case inspections[spec.Name] || catalog.BaseName(spec) == "command":
	case spec.Name == "ping" && why == nodeFull && u.Name != acl.Default:
	case (spec.Name == "ping" || spec.Group == "server" && !spec.Has(fsm.Write) || spec.Group == "cluster") && k.table.isReserved(k):
	default:
		return k.refuse(u, why)
	}
	return reply.Value{}
}

// isTolerated reports whether a connection without room is served while it stays pending. Such connections leave half of PendingMax
// free, so that they cause no eviction: their proxies would only connect again.
func (k *Ticket) isTolerated() bool {
	t := k.table
	t.mu.Lock()
	defer t.mu.Unlock()
	return k.conn.Continues(k.besideLink) && t.pendingCount <= max(0, t.maxClients()-t.admitted)+t.PendingMax/2
}

// SetLink marks the connection as a proxy's link.
func (k *Ticket) SetLink() {
	t := k.table
	t.mu.Lock()
	defer t.mu.Unlock()
	k.link = true
	if k.place.admitted {
		t.links[k.place.user]++
	}
}

// operatorCommands make a user an operator if it may run any of them.
var operatorCommands = [][]string{{"client", "list"}, {"client", "kill", "user"}, {"acl", "setuser", "user"}, {"config", "set", "name", "value"}}

func isOperator(u *acl.User) bool {
	return slices.ContainsFunc(operatorCommands, func(args []string) bool {
		reason, _ := fsm.Find(args[0]+"|"+args[1]).Permits(u, args)
		return reason == acl.Permitted
	})
}

// inspections are the commands that operators need and that drivers and applications send, too. They move no connection into the reserve.
var inspections = map[string]bool{
	"hello": true, "select": true, "client|setname": true, "client|setinfo": true, "client|id": true, "client|info": true, "acl|whoami": true,
	"info": true, "role": true, "config|get": true, "lock.list": true, "lock.info": true, "session.list": true, "session.info": true,
}

// isAdministration reports whether a command is one that only operators and their tools send.
func isAdministration(spec *fsm.Spec) bool {
	return !inspections[spec.Name] && spec.Group != "cluster" && (spec.Has(fsm.Admin) || catalog.BaseName(spec) == "redfence" || spec.Name == "lock.break")
}

// refuse closes the connection and returns its error. After HELLO it stays open for one more command, which gets the same error: drivers
// take any error of HELLO for an old server, and report that of the AUTH which they send next.
func (k *Ticket) refuse(u *acl.User, why shortage) reply.Value {
	k.table.rejected.Add(1)
	v := errs.MaxClients
	if why == userFull {
		v.Str += fmt.Sprintf(" for user '%s': its quota is %d on each node; close some of its connections, or raise the quota by ACL SETUSER %s maxclients=N",
			u.Name, u.MaxClients(), u.Name)
		k.table.log.WarnLimited("connections are refused: a user has reached its quota", "user", u.Name, "maxclients", u.MaxClients(), "client", k.addr)
	} else {
		k.table.warnFull()
	}
	k.Refusal = &v
	if k.conn.LastCommand().Name == "hello" {
		k.setTimer(func() { k.conn.Close(closing.MaxClients, closing.Now) })
	} else {
		k.conn.Close(closing.MaxClients, closing.AfterCommand)
	}
	return v
}

// warnFull logs that maxclients is reached, with the user that has the most connections.
func (t *Table) warnFull() {
	const msg = "connections are refused: maxclients is reached"
	if !t.log.Due(msg) {
		return
	}
	top, most := "", 0
	for user, n := range t.ByUser() {
		if n > most || n == most && user < top {
			top, most = user, n
		}
	}
	t.log.Warn(msg, "maxclients", t.maxClients(), "top_user", top, "top_user_connections", most)
}

// EvictIfSilent evicts a connection to a full node that sends no command within silenceMax.
func (k *Ticket) EvictIfSilent() {
	if t := k.table; !k.Admitted && t.IsFull() {
		k.setTimer(func() {
			if k.conn.LastCommand() == nil && t.IsFull() && t.evict(k) {
				k.closeEvicted()
			}
		})
	}
}

// Spare cancels EvictIfSilent.
func (k *Ticket) Spare() { k.setTimer(nil) }

// setTimer calls f after silenceMax, in place of an earlier function. nil only cancels that, which frees the connection's memory.
func (k *Ticket) setTimer(f func()) {
	if k.timer != nil {
		k.timer.Stop()
	}
	if f != nil {
		k.timer = time.AfterFunc(silenceMax, f)
	}
}

// EvictSurplus evicts pending connections until they fit, or ctx ends. Each has loginGrace first, so a client that connects very fast is
// slowed down and can't evict an operator who is about to log in.
func (t *Table) EvictSurplus(ctx context.Context) {
	for k := t.surplus(); k != nil && ctx.Err() == nil; k = t.surplus() {
		if time.Since(k.since) < loginGrace {
			time.Sleep(loginGrace / 20)
		} else if t.evict(k) {
			k.closeEvicted()
		}
	}
}

// closeEvicted closes an evicted connection from another goroutine, and waits for that. The connection has loginGrace to write the error.
func (k *Ticket) closeEvicted() {
	k.table.rejected.Add(1)
	if k.table.IsFull() {
		k.table.warnFull()
	} else {
		k.table.log.WarnLimited("too many connections are unauthenticated or over their user's maxclients, closing the oldest; see CLIENT LIST", "client", k.addr)
	}
	k.conn.Close(closing.Evicted, closing.AfterPipeline)
	if sleep.For(loginGrace, k.left) {
		k.conn.Close(closing.Evicted, closing.Now)
	}
}
