package consensus

import (
	"errors"
	"reflect"
	"sync"
	"time"

	"github.com/hashicorp/raft"
)

// changeTimeout is how long a change of the membership may wait until raft takes it up. Raft may write several batches of entries
// first.
const changeTimeout = 30 * time.Second

// Apply proposes an entry. Its future has the result once this node's state machine has applied the entry.
func (r *Raft) Apply(data []byte) raft.ApplyFuture {
	return withStop(r, r.running.Load().Apply(data, 0))
}

// AddVoter gives a member, or a new node, a vote.
func (r *Raft) AddVoter(id string) error {
	return withStop(r, r.running.Load().AddVoter(raft.ServerID(id), raft.ServerAddress(id), 0, changeTimeout)).Error()
}

// AddLearner adds a member without a vote.
func (r *Raft) AddLearner(id string) error {
	return withStop(r, r.running.Load().AddNonvoter(raft.ServerID(id), raft.ServerAddress(id), 0, changeTimeout)).Error()
}

// DemoteVoter takes a member's vote away.
func (r *Raft) DemoteVoter(id string) error {
	return withStop(r, r.running.Load().DemoteVoter(raft.ServerID(id), 0, changeTimeout)).Error()
}

// RemoveMember removes a member.
func (r *Raft) RemoveMember(id string) error {
	return withStop(r, r.running.Load().RemoveServer(raft.ServerID(id), 0, changeTimeout)).Error()
}

// TransferLeadership hands leadership to a member. While it lasts raft takes no entries.
func (r *Raft) TransferLeadership(id string) error {
	return withStop(r, r.running.Load().LeadershipTransferToServer(raft.ServerID(id), raft.ServerAddress(id))).Error()
}

// shutdownFields has the index of the field ShutdownCh in each type of raft's futures.
var shutdownFields sync.Map // of []int, by reflect.Type

// withStop makes a future end when the node stops, and returns it. Raft leaves a future without a result if it shuts down
// between the commit of its entry and the state machine (hashicorp/raft#498), or while a transfer is queued. The futures
// have a channel for that, which raft doesn't set.
func withStop[F raft.Future](r *Raft, f F) F {
	v := reflect.ValueOf(f)
	if v.Kind() != reflect.Pointer {
		return f // it has its result
	}
	at, ok := shutdownFields.Load(v.Type())
	if !ok {
		field, _ := v.Type().Elem().FieldByName("ShutdownCh")
		at = field.Index
		shutdownFields.Store(v.Type(), at)
	}
	v.Elem().FieldByIndex(at.([]int)).Set(reflect.ValueOf(r.stop))
	return f
}

// IsNotProposed returns true if an error of Apply or of a change of the membership means that the entry is in no log, and
// never will be. Any other error leaves that open.
func IsNotProposed(err error) bool {
	return errors.Is(err, raft.ErrNotLeader) || errors.Is(err, raft.ErrEnqueueTimeout) ||
		errors.Is(err, raft.ErrLeadershipTransferInProgress)
}
