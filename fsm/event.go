package fsm

// EventKind is the kind of an Event.
type EventKind uint8

const (
	// Published: a message, Payload, for the subscribers of a channel, Key. Name is the
	// command: those of PUBLISH and of SPUBLISH have different channels.
	Published EventKind = iota + 1
	// KeyChanged: a keyspace event Name ("set", "del", "expired", ...) of Key.
	KeyChanged
	// Flushed: all keys of a database were removed at once, without an event for each. Like KeyChanged, it exists only if State.KeyEvents is
	// set.
	Flushed
	// QuorumAsked: a client asked one node for a lock that the same port (see Space) of another node has granted to the same value. Name
	// describes the client, Payload is the node asked now, Key the lock. A client that takes several nodes for masters of their own does
	// that.
	QuorumAsked
	// LockChanged: a lock has changed, by any command, on the shared port or on a majority of the seats. Name is the change: "grant",
	// "release", "expire", "break", "ask", "free", or "flush" of all locks. Key is the lock; Owner and Token are those of the grant. Payload
	// describes the client that asked for the lock, broke it, or removed all of them, and Node is the node that it used. Then Owner is the
	// client's user, address and origin (see sourceOf), except of an "ask".
	LockChanged
	// AccessDenied: a script called a command that its user may not run, Name, or not on Key, a key or channel. Class is the acl.Reason, Owner
	// the client as for a break, and Node the node that it used.
	AccessDenied
)

// lockClass is the class of the keyspace events "lock.grant" and so on, the one
// that Redis has for types of modules.
const lockClass = 'd'

// Event is a message for subscribers. Every replica makes the same events. They are not part of the state.
type Event struct {
	Kind    EventKind
	Space   uint8
	DB      uint8
	Class   byte // of a KeyChanged: the letter of notify-keyspace-events (g, $, x, n, ...)
	Shared  bool // of a "grant" with a Holder: the lock may have other holders
	Name    string
	Key     string
	Payload string
	Owner   string // of a LockChanged, at most OwnerShown bytes of it; of a KeyChanged the address of the client that changed it, if one did
	Token   uint64 // of a LockChanged
	Held    int64  // of an event with a Holder: microseconds of lease time since the grant
	Node    string // of a LockChanged: where an ask or a break came from; of a KeyChanged that client's
	Place   Place  // of a LockChanged and a Published; of a QuorumAsked and an AccessDenied its Index alone
	// Holder is the client that got the grant, for a "grant", "release" or "expire", and for the "break" of an exclusive lock. It is
	// read-only. The node protocol doesn't carry it, so events from another node lack it, and Held and Shared.
	Holder *Client
	// By is the client that sent a "break" or a "flush". A "release" has it only if a stranger deleted the key: another user or client name
	// than the holder's, or another host if neither has a name. Like Holder, it is read-only.
	By *Client
	// Wall is the wall time in the stamp of a LockChanged's entry, in microseconds since 1970. It is 0 if the entry has none, and
	// in events from another node.
	Wall int64
}

// Place is the place of a LockChanged or Published event in the log: the index of its entry, and its number among the entry's events of
// that kind. It is the same on every node, and rises.
type Place struct {
	Index  uint64
	Number uint64
}

// Before reports whether p comes before q.
func (p Place) Before(q Place) bool {
	return p.Index < q.Index || p.Index == q.Index && p.Number < q.Number
}

// SetPlaces sets the places of one entry's events. A node that gets the events from another one sets them again.
func SetPlaces(events []Event, index uint64) {
	var n, published uint64
	for i := range events {
		switch events[i].Kind {
		case LockChanged:
			n++
			events[i].Place = Place{index, n}
		case Published:
			published++
			events[i].Place = Place{index, published}
		case QuorumAsked, AccessDenied:
			events[i].Place.Index = index
		}
	}
}

// setWall sets the time of one entry's events about locks. It takes the stamp, since the state machine's wall clock may lag.
func setWall(events []Event, wall int64) {
	for i := range events {
		if events[i].Kind == LockChanged {
			events[i].Wall = wall
		}
	}
}

// keyEvent tells the subscribers of this node that a key has changed, if there are any.
func (s *State) keyEvent(d *database, class byte, name, key string) {
	if s.KeyEvents {
		s.events = append(s.events, Event{Kind: KeyChanged, Space: d.space, DB: d.num, Class: class, Name: name, Key: key})
	}
}
