package fsm

import "strings"

// tell adds an event for LOCK.WATCH: what has happened to a lock, by any command and through either kind of port.
func (s *State) tell(num uint8, what, key, owner string, token uint64) {
	s.events = append(twice(s.events), Event{
		Kind: LockChanged, Space: SharedSpace, DB: num, Name: what, Key: key, Owner: cutText(owner, OwnerShown), Token: token,
	})
}

// tellHolder is tell for the beginning or the end of the grant of x. It returns the event, which is valid until the next one is added.
func (s *State) tellHolder(num uint8, what, key string, x *holder) *Event {
	s.tell(num, what, key, x.owner, x.token)
	e := &s.events[len(s.events)-1]
	e.Holder, e.Held = &x.client.Client, s.clock.now-x.since
	return e
}

// tellRecord is tellHolder for a record with one owner, whose grant has the given token.
func (s *State) tellRecord(num uint8, what string, r *record, token uint64) {
	s.tellHolder(num, what, r.key, &holder{owner: r.str, token: token, since: r.since, client: r.client})
	if what == "expire" {
		s.observeExpiredRecord(num, r, token)
	}
}

// grantEvent tells of the grant that comes with a new record, if any. On the shared port each record is one. On a seat it may be the vote
// that completes a majority.
func (s *State) grantEvent(d *database, r *record) {
	if d.space == SharedSpace || r.grant == r.token {
		s.tellRecord(d.num, "grant", r, r.token)
	}
}

// endEvent tells of the end of r, which has been removed.
func (s *State) endEvent(d *database, r *record, what string) {
	if d.space == SharedSpace {
		s.tellRecord(d.num, what, r, r.token)
		return
	}
	s.voteLost(d, r, what)
	if what == ended(false) {
		s.releaseVote(d, r)
	}
}

// voteLost tells of the end of a grant of the seats if r, which d no longer has, was the vote that its majority needed. Votes that have
// passed their end still count until an entry ends them: of several with the same end, one loses the majority.
func (s *State) voteLost(d *database, r *record, what string) {
	if r == nil || r.grant == 0 {
		return
	}
	left := 0
	for seat := uint8(1); seat <= s.cluster.Seats; seat++ {
		if x := s.db(seat, d.num).keys.Get(r.key); x != nil && x.grant == r.grant {
			left++
		}
	}
	if left == s.majority()-1 {
		s.tellRecord(d.num, what, r, r.grant)
	}
}

// nativeEvent tells of a change that only LOCK commands make: for LOCK.WATCH, and as a keyspace notification.
func (s *State) nativeEvent(d *database, what, key, owner string, token uint64) {
	s.tell(d.num, what, key, owner, token)
	s.keyEvent(d, lockClass, "lock."+what, key)
}

// tellOf tells, in both ways, of a command that a client without the lock has sent.
func (s *State) tellOf(d *database, e Event) {
	e.Kind, e.Space, e.DB = LockChanged, d.space, d.num
	s.events = append(s.events, e)
	s.keyEvent(d, lockClass, "lock."+e.Name, e.Key)
}

// cutText returns the first n bytes of a text. A longer text is copied: otherwise the event would keep the whole value in memory for as
// long as clients may ask for it.
func cutText(s string, n int) string {
	if len(s) <= n {
		return s
	}
	return strings.Clone(s[:n])
}
