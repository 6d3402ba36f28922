package fsm

import (
	"fmt"
	"strings"

	"github.com/redfence/redfence/fsm/internal/command"
	"github.com/redfence/redfence/fsm/internal/lease"
	"github.com/redfence/redfence/fsm/internal/rule"
	"github.com/redfence/redfence/fsm/reply"
	"github.com/redfence/redfence/internal/bytesize"
)

// The cluster's memory limit and the quota of a user have one rule: a command, script or MULTI that has raised the memory above the limit
// is rolled back and refused. A renewal raises nothing, so it passes whichever commands it uses. Some releases do raise the memory a
// little: see fitsRelease.

// growth describes what the command at hand has done to the memory. A script or a MULTI is one command.
type growth struct {
	user    string   // that sent the command
	before  int64    // State.memory when it began
	ofUser  int64    // bytes by which the user's memory has risen
	account *account // of the user; nil until it has changed
	// The limits that apply. None does to a command that can store nothing new, and only the quota to a script with the flag allow-oom.
	byQuota, byLimit bool
	countsDown       bool // HINCRBY has had a negative increment
}

// note records a command that can store something new.
func (g *growth) note(spec *row, args []string, allowOOM bool) {
	g.byQuota, g.byLimit = true, g.byLimit || !allowOOM
	g.countsDown = g.countsDown || spec.Name == "hincrby" && strings.HasPrefix(args[3], "-")
}

// isFull reports whether the memory limit refuses commands before they run, as it does in entries without rule.GrowthRefused.
func (s *State) isFull() bool {
	return s.memoryMax > 0 && uint64(s.memory) > s.memoryMax && !s.has(rule.GrowthRefused)
}

// checkMemory returns the error for a command that has run since start and must be rolled back, or the zero Value. A command that begins
// to wait is refused above a limit, too, since nothing refuses it when it is served.
func (c *call) checkMemory(start savepoint) reply.Value {
	s, g, waits := c.s, &c.s.growth, c.waiter != nil
	if !g.byQuota || !s.has(rule.GrowthRefused) {
		return reply.Value{}
	}
	if waits {
		g.account = s.clients.accounts[g.user]
	}
	if g.account != nil && (waits || g.ofUser > 0) {
		u := c.user()
		if u != nil && u.MaxMemory() > 0 && g.account.bytes > u.MaxMemory() && (waits || !s.fitsRelease(start, g.ofUser, g.account)) {
			return quotaExceeded(u.Name, g.account.bytes-g.ofUser, g.ofUser, u.MaxMemory())
		}
	}
	if g.byLimit && s.memoryMax > 0 && uint64(s.memory) > s.memoryMax {
		if risen := s.memory - g.before; waits || risen > 0 && !s.fitsRelease(start, risen, nil) {
			return errOutOfMemory
		}
	}
	return reply.Value{}
}

// fitsRelease reports whether the changes since start may raise the memory above a limit by some bytes. of is the account that the limit
// is for, nil for the whole cluster.
//
// A short string may gain digits, as the counter of a semaphore does. And a command that gives something up may store ReleaseRoom bytes
// on the side: redis-py-lock pushes a signal to a list, and Redisson remembers its reply in a key. It must have removed a key or made one
// smaller. Or it has counted down the holds in a hash with a lease; a rate limiter does that without end, so then all that grows must be a
// new key that expires soon.
func (s *State) fitsRelease(start savepoint, risen int64, of *account) bool {
	if risen > ReleaseRoom+KeyMax {
		return false
	}
	var digits, room, briefRoom int64
	brief := true
	seen := map[place]bool{}
	for _, ch := range s.undo[start.changes:] {
		if ch.db == nil || seen[place{ch.db.order, ch.key}] {
			continue
		}
		seen[place{ch.db.order, ch.key}] = true
		old, fresh := s.live(ch.old), ch.db.keys.Get(ch.key)
		side := ReleaseRoom + int64(len(ch.key)) // the name of the key on the side often contains that of the lock
		switch {
		case fresh != nil && grows(old, fresh):
			brief = brief && old == nil && fresh.deadline <= lease.After(s.clock.now, sideLeaseMillisMax)
		case old == nil || of != nil && old.client.payer != of.user:
		case fresh == nil || shrinks(old, fresh):
			room = max(room, side)
		case s.growth.countsDown && old.kind == hashKind && old.leased():
			briefRoom = max(briefRoom, side)
		default:
			digits += max(0, fresh.bytes()-old.bytes())
		}
	}
	if brief {
		room = max(room, briefRoom)
	}
	return risen <= digits+room
}

// shrinks reports whether fresh needs less memory than old, and can't return to the size of old above a limit.
func shrinks(old, fresh *record) bool { return grows(fresh, old) }

func quotaExceeded(user string, used, needed, quota int64) reply.Value {
	return command.ErrorLine(fmt.Sprintf(
		"OOM user '%s' would exceed its memory quota of %s (%d bytes in use, %d more needed): release its locks or delete its keys, or raise the quota by ACL SETUSER %[1]s maxmemory=SIZE",
		user, bytesize.Size(quota), used, max(0, needed)))
}

// refusedForMemory returns the answer to a command that checkMemory has refused.
func refusedForMemory(cmd *Command, why reply.Value, cost int64) Answer {
	if cmd.Exec != nil {
		why = reply.Err(execAborted + why.Str)
	}
	return Answer{Value: why, Cost: cost}
}
