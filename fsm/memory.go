package fsm

import (
	"cmp"
	"slices"
	"strings"

	"github.com/redfence/redfence/fsm/internal/rule"
)

// Memory is counted in total and by user. A key is charged to the user that created it or last made it larger; a session and each holder
// of a shared lock are charged to their own user. So a command raises no other user's memory, and only its own user's quota can refuse it.
// memory_limit.go enforces the limits.

// account has the memory that is charged to one user. It is derived from records and sessions, and outlives a deleted user with them.
type account struct {
	user    string // as in Client.User
	bytes   int64
	clients int // number of known clientInfos that refer to it
}

// charge adds bytes, which may be negative, to the account of a record, holder or session with the client info.
func (s *State) charge(info *clientInfo, bytes int64) {
	a := s.clients.shared(info).account
	a.bytes += bytes
	s.memory += bytes
	if g := &s.growth; a.user == g.user {
		g.account = a
		g.ofUser += bytes
	}
}

// ownBytes returns the memory of a record without that of its holders.
func (r *record) ownBytes() int64 {
	if r.kind == lockKind {
		return r.bytes() - r.obj.Bytes()
	}
	return r.bytes()
}

// grows reports whether fresh needs more memory than old, which may be nil. All short strings count as equal: a counter or a timestamp may
// gain a digit.
func grows(old, fresh *record) bool {
	if old == nil {
		return true
	}
	if isString(old) && isString(fresh) && len(fresh.str) <= ShortValueMax {
		return fresh.options.bytes() > old.options.bytes()
	}
	return fresh.bytes() > old.bytes()
}

// chargedTo returns the clientInfo for the same client whose memory is charged to a user.
func (s *State) chargedTo(info *clientInfo, user string) *clientInfo {
	if info.payer == user || !s.has(rule.MemoryCharged) {
		return info
	}
	if known := s.clients.byClient[clientKey{info.Client, user}]; known != nil {
		return known
	}
	return &clientInfo{clientKey: clientKey{info.Client, strings.Clone(user)}}
}

// takeOver returns the clientInfo for a record or holder that the command has made larger. Commands that no limit refuses, such as
// HPEXPIRE, take nothing over: a large key could put their user far above its quota.
func (c *call) takeOver(info *clientInfo) *clientInfo {
	if !c.spec.Has(DenyOOM) {
		return info
	}
	return c.s.chargedTo(info, c.client.User)
}

// grantee returns the clientInfo for rec, a new grant to the command's client in the place of old, which may be nil. If rec has a client
// already, it is a copy of another key's record.
func (c *call) grantee(old, rec *record) *clientInfo {
	info := c.s.clientInfo(c.client)
	switch {
	case rec.client != nil && !c.spec.Has(DenyOOM): // RENAME and MOVE
		return c.s.chargedTo(info, rec.client.payer)
	case !grows(old, rec):
		return c.s.chargedTo(info, old.client.payer)
	}
	return info
}

// UserMemory is the memory that is charged to a user.
type UserMemory struct {
	User  string // the name; the user may have been deleted
	Bytes int64  // as State.Memory counts them
}

// MemoryByUser returns the memory of the users that have any, sorted by name. It may run beside Read.
func (s *State) MemoryByUser() []UserMemory {
	var all []UserMemory
	for _, a := range s.clients.accounts {
		if a.bytes > 0 {
			all = append(all, UserMemory{userName(a.user), a.bytes})
		}
	}
	slices.SortFunc(all, func(a, b UserMemory) int { return cmp.Compare(a.User, b.User) })
	return all
}
