package fsm

import "slices"

// Lock libraries keep their holders in the fields of a hash (Redisson) or in the members of a sorted set (Symfony, semaphores). Here both
// are called members, and each has a fencing token of its own for as long as it is in its key.
//
// On the seats a member is a vote, and has a token only while it is on a majority of them: the token of the vote that completed the
// majority. A vote that joins a standing majority stores the same token. So fewer votes than a majority are ever below that token, and
// sorting the votes finds it, whichever of them end and are won again. No seat is written for another one's vote.

// keyToken, stored as the token of a member, stands for the token of its key. The members that create a key have it, and so have those of
// entries without the rule membersFenced.
const keyToken = 0

// members is a hash or a sorted set.
type members interface {
	object
	// storedToken returns the token that is stored with a member, and false if there is no such member at now.
	storedToken(name string, now int64) (uint64, bool)
	// eachToken visits the members in the order of a snapshot, also those whose lease has ended, until visit returns false.
	eachToken(visit func(name string, stored uint64) bool)
	// setTokenAt stores the token of the member at a rank of that order.
	setTokenAt(rank int, token uint64)
}

// hasMembers reports whether r, which may be nil, is a hash or a sorted set.
func hasMembers(r *record) bool { return r != nil && (r.kind == hashKind || r.kind == zsetKind) }

// resolve returns the fencing token of a member of r from the stored one. The members of a moved key begin again with the key's token.
func (r *record) resolve(stored uint64) uint64 {
	if stored == keyToken || r.moved && stored < r.token {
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
		if b.records = append(b.records, r); space == SharedSpace {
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
		c.search(name)
		if stored, ok := r.obj.(members).storedToken(name, c.s.clock.now); ok {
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
		r.obj.(members).eachToken(func(name string, stored uint64) bool {
			c.visit(1)
			if r.resolve(stored) == token {
				got, ok := c.memberToken(b, name)
				found = ok && got == token
			}
			return !found && !c.exhausted()
		})
		if found {
			break
		}
	}
	return found
}

// issuer gives tokens to the members that one command adds to one key. They share a token: the floor of a restored cluster relies on a
// bounded number of tokens a second. The zero value gives each the token of the key.
type issuer struct {
	c      *call
	seats  ballot // of the key before the command; empty on the shared port
	exists bool   // the key keeps its token, so new members need one of their own
	issued uint64
}

// issuerFor returns the issuer for a command that adds members to a key.
func (c *call) issuerFor(e edit) issuer {
	if !c.s.has(membersFenced) {
		return issuer{}
	}
	in := issuer{c: c, exists: e.old != nil}
	if c.db.space != SharedSpace {
		in.seats = c.ballotOf(e.key)
	}
	return in
}

// token returns the token to store with a new member.
func (in *issuer) token(name string) uint64 {
	if len(in.seats.records) > 0 {
		if standing, ok := in.c.memberToken(in.seats, name); ok {
			return standing
		}
	}
	if in.exists && in.issued == keyToken {
		in.c.s.tokens++
		in.issued = in.c.s.tokens
	}
	return in.issued
}

// inheritTokens stores tokens with the members of z, which replaces old under key. A member that old has keeps its token: some semaphores
// remove expired holders with ZINTERSTORE onto the same key.
func (c *call) inheritTokens(z *zset, key string, old *record) {
	in := c.issuerFor(edit{key: key})
	before := ballot{quorum: 1}
	if hasMembers(old) {
		before.records = []*record{old}
	}
	if !c.s.has(membersFenced) || len(before.records)+len(in.seats.records) == 0 {
		return
	}
	for rank := 0; rank < z.len() && !c.exhausted(); rank++ {
		name, _, _ := z.scores.GetAt(rank)
		token, kept := c.memberToken(before, name)
		if !kept {
			token = in.token(name)
		}
		z.setTokenAt(rank, token)
	}
}

// writeTokens writes the tokens of r's members, each as its distance from the key's. Snapshots of older feature levels have none.
func (r *record) writeTokens(sw *snapshotWriter) {
	m, ok := r.obj.(members)
	if !ok || sw.format < byte(membersFenced) {
		return
	}
	sw.uint(uint64(flag(r.moved)))
	m.eachToken(func(_ string, stored uint64) bool {
		sw.int(int64(r.resolve(stored) - r.token))
		return sw.err == nil
	})
}

// readTokens reads what writeTokens wrote.
func (s *State) readTokens(sr *snapshotReader, r *record) {
	m, ok := r.obj.(members)
	if !ok || s.format < byte(membersFenced) {
		return
	}
	r.moved = sr.uint() == 1
	for rank := 0; rank < m.len() && sr.err == nil; rank++ {
		switch token := r.token + uint64(sr.int()); {
		case token == keyToken || token > s.tokens:
			sr.fail("a member with a token that was never issued")
		case token != r.token:
			m.setTokenAt(rank, token)
		}
	}
}
