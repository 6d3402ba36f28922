package waits

import (
	"time"

	"github.com/redfence/redfence/fsm"
)

const (
	// UserMax and UserBytesMax bound the waits of one user on one node. Five times as much stays below fsm.WaitersMax and
	// fsm.WaitersBytesMax, which leaves room for other users on other names.
	UserMax      = 20_000
	UserBytesMax = 48 << 20
	// noticeBytes is what an ended wait counts for until its notice is taken. Every wait counts for more.
	noticeBytes = 600
	// IDMax is the maximum length of a wait's id in bytes.
	IDMax = 64
	// NoticesMax is the maximum number of notices in one reply.
	NoticesMax = 1024
	// PollTimeout is how soon a client must poll after a reservation. The rest of the reservation is for the entry that removes a paused
	// client's other waits, before the lock is reserved for the next of them.
	PollTimeout = fsm.ReservationKept * time.Microsecond * 3 / 4
)
