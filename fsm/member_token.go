package fsm

import (
	"slices"

	"github.com/redfence/redfence/fsm/internal/collection"
	"github.com/redfence/redfence/fsm/internal/rule"
)

// Lock libraries keep their holders in the fields of a hash (Redisson) or in the members of a sorted set (Symfony, semaphores). Here both
// are called members, and each has a fencing token of its own for as long as it is in its key.
//
// On the seats a member is a vote, and has a token only while it is on a majority of them: the token of the vote that completed the
// majority. A vote that joins a standing majority stores the same token. So fewer votes than a majority are ever below that token, and
// sorting the votes finds it, whichever of them end and are won again. No seat is written for another one's vote.
//
// The members that create a key store collection.KeyToken, and so do those of entries without rule.MembersFenced.

// hasMembers reports whether r, which may be nil, is a hash or a sorted set.
func hasMembers(r *record) bool { return r != nil && (r.kind == hashKind || r.kind == zsetKind) }

// resolve returns the fencing token of a member of r from the stored one. The members of a moved key begin again with the key's token.
func (r *record) resolve(stored uint64) uint64 {
	if stored == collection.KeyToken || r.source == fromMove && stored < r.token {
		return r.token
	}
	return stored
}

// ballot has the records in which a member of one name can be, and the number of them that it needs for a token.
type ballot struct {
	records []*record // hashes and sorted sets
	quorum  int
}

// ballotOf returns the ballot of a name: its record on the shared port, else those of the seats.
func (c *call) ballotOf(key string) ballot {
	b := ballot{quorum: c.s.majority()}
	for space := range c.s.cluster.Seats + 1 {
		r := c.s.get(c.s.db(space, c.db.num), key)
		if !hasMembers(r) {
			continue
		}
		b.records = append(b.records, r)
		if space == SharedSpace {
			return ballot{b.records, 1}
		}
	}
	return b
}

// memberToken returns the fencing token of a member, and false if it has none.
func (c *call) memberToken(b ballot, name string) (uint64, bool) {
	if len(b.records) < b.quorum {
		return 0, false
	}
	tokens := make([]uint64, 0, SeatsMax)
	for _, r := range b.records {
		c.Search(name)
		if stored, ok := r.obj.(collection.Fenced).Token(name, c.s.clock.now); ok {
			tokens = append(tokens, r.resolve(stored))
		}
	}
	if len(tokens) < b.quorum {
		return 0, false
	}
	slices.Sort(tokens)
	return tokens[b.quorum-1], true
}

// hasMemberWith reports whether some member has a token. It visits the members one by one: an index would cost every hash and sorted set
// memory.
func (c *call) hasMemberWith(b ballot, token uint64) (found bool) {
	for _, r := range b.records {
		r.obj.(collection.Fenced).EachToken(func(name string, stored uint64) bool {
			c.Visit(1)
			if r.resolve(stored) == token {
				got, ok := c.memberToken(b, name)
				found = ok && got == token
			}
			return !found && !c.Exhausted()
		})
		if found {
			break
		}
	}
	return found
}

// membersScannedMax is how many members of one record NewestMemberToken visits. Entries wait meanwhile.
const membersScannedMax = 100_000

// NewestMemberToken returns the highest fencing token among the members of a hash or a sorted set, through either kind of port, or 0 if
// no member has one. It returns false if the key has too many members to visit. It may run beside Read.
func (s *State) NewestMemberToken(db uint8, name string) (newest uint64, ok bool) {
	var c call
	c.reset(s, s.db(SharedSpace, db), &Client{})
	b := c.ballotOf(name)
	for _, r := range b.records {
		members := r.obj.(collection.Fenced)
		if members.Len() > membersScannedMax {
			return 0, false
		}
		members.EachToken(func(member string, stored uint64) bool {
			if r.resolve(stored) > newest {
				token, _ := c.memberToken(b, member)
				newest = max(newest, token)
			}
			return true
		})
	}
	return newest, true
}

// issuer gives tokens to the members that one command adds to one key. They share a token: the floor of a restored cluster relies on a
// bounded number of tokens a second.
type issuer struct {
	c      *call
	key    string
	seats  ballot // see onSeats
	exists bool   // the key keeps its token, so new members need one of their own
	issued uint64
}

// onSeats returns the ballot of the key before the command, an empty one on the shared port. Most commands add no member and never need it.
func (in *issuer) onSeats() ballot {
	if in.seats.quorum == 0 && in.c.db.space != SharedSpace {
		in.seats = in.c.ballotOf(in.key)
	}
	return in.seats
}

// Token returns the token to store with a new member.
func (in *issuer) Token(name string) uint64 {
	if seats := in.onSeats(); len(seats.records) > 0 {
		if standing, ok := in.c.memberToken(seats, name); ok {
			return standing
		}
	}
	if in.exists && in.issued == collection.KeyToken {
		in.c.s.tokens++
		in.issued = in.c.s.tokens
	}
	return in.issued
}

// inheritTokens stores tokens with the members of z, which replaces old under key. A member that old has keeps its token: some semaphores
// remove expired holders with ZINTERSTORE onto the same key.
func (c *call) inheritTokens(z *collection.SortedSet, key string, old *record) {
	in := issuer{c: c, key: key}
	before := ballot{quorum: 1}
	if hasMembers(old) {
		before.records = []*record{old}
	}
	if !c.s.has(rule.MembersFenced) || len(before.records)+len(in.onSeats().records) == 0 {
		return
	}
	for rank := 0; rank < z.Len() && !c.Exhausted(); rank++ {
		name := z.NameAt(rank)
		token, kept := c.memberToken(before, name)
		if !kept {
			token = in.Token(name)
		}
		z.SetTokenAt(rank, token)
	}
}

// writeTokens writes the tokens of r's members, each as its distance from the key's. Snapshots of older feature levels have none.
func (r *record) writeTokens(sw *snapshotWriter) {
	m, ok := r.obj.(collection.Fenced)
	if !ok || sw.format < byte(rule.MembersFenced) {
		return
	}
	sw.flag(r.source == fromMove)
	m.EachToken(func(_ string, stored uint64) bool {
		sw.int(int64(r.resolve(stored) - r.token))
		return sw.err == nil
	})
}

// readTokens reads what writeTokens wrote.
func (s *State) readTokens(sr *snapshotReader, r *record, members uint64) {
	m, ok := r.obj.(collection.Fenced)
	if !ok || s.format < byte(rule.MembersFenced) {
		return
	}
	if sr.uint() == 1 {
		r.source = fromMove
	}
	for rank := 0; uint64(rank) < members && sr.err == nil; rank++ {
		switch token := r.token + uint64(sr.int()); {
		case token == collection.KeyToken || token > s.tokens:
			sr.reject("a member has a fencing token that was never issued")
		case token != r.token && sr.stores():
			m.SetTokenAt(rank, token)
		}
	}
}
