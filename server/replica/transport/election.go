package transport

import (
	"cmp"
	"strings"
	"time"

	"github.com/hashicorp/raft"

	"github.com/redfence/redfence/internal/sleep"
)

// When the leader crashes or hangs, raft would wait until a quorum has missed the heartbeats. Instead, a voter probes the leader (probe.go)
// if it has lost its connection, or if a command has had no answer for Patience. If the leader is down, or the probe has had no answer
// for as long, the voter polls the other voters, and each of them probes the leader itself. An early election begins if a quorum finds the
// leader down and no voter objects within objectionWait. Whatever fails here is left to raft's timers and to stall.go.
//
// A voter objects if the leader answers it, if it knows a newer term, or if it is the better candidate; then it polls in its turn. A poll
// changes no term, so a single voter behind a firewall can't depose the leader. A live leader whose port refuses a quorum can be deposed,
// but those nodes could not forward commands to it anyway. The simulation and the nemesis inject this fault.
//
// Probes and polls are pre-votes whose ID is pollPrefix and the id of the leader, and whose Term is that leader's. The answer repeats the
// ID. Any other answer is an abstention, such as that of a version without early elections.
//
// A new leader may serve while the old one still runs, and long before its heartbeat timeout. No promise depends on that
// timeout:
//
//   - An early election is an ordinary Raft election, with one vote a term and the comparison of logs. A deposed leader commits nothing,
//     because a quorum refuses its term (promises 1, 3 and 4).
//   - Leases expire by the stamps of committed entries. The new leader's clock starts at the last stamp, after that stamp was made. An
//     early election only reduces the time by which leases are lengthened (promise 2).
//   - Reads use no leader lease. A deposed leader gets no quorum for a message that it sent after the read arrived (promise 5). Raft's
//     LeaderLeaseTimeout only makes a leader without a quorum step down.
//   - For subscriber leases and waits, a leader measures a node's inactivity from the start of its own service at the earliest. An
//     earlier leader renewed a subscriber lease only by a read that a quorum confirmed before this election, and the lease counts from
//     the sending of that read. So the lease expires before the new leader leaves the node out.

const (
	// pollPrefix is part of the protocol. No node id has a space.
	pollPrefix = "is down: "
	// objectionWait is how long a candidate with a majority waits for the other voters, of which one may be the better candidate.
	// Two candidates may split the votes, which costs an election timeout.
	objectionWait = 40 * time.Millisecond
)

// leadership is a term and the node that was elected in it.
type leadership struct {
	leader string
	term   uint64
}

// opinion is the result of a probe, or the answer to a poll.
type opinion int

const (
	abstains opinion = iota // it is not known whether the leader is down
	agrees                  // the leader is down
	objects
)

// CheckLeader has a node probed if it is the leader, and begins an early election if a majority finds it down. It returns at once.
func (t *Transport) CheckLeader(node string) {
	if l, ok := t.leadership(); ok && l.leader == node {
		t.suspect(l)
	}
}

// leadership returns the present leader and its term, and false if none is known.
func (t *Transport) leadership() (leadership, bool) {
	term := t.Raft.Term()
	leader := t.Raft.Leader() // raft forgets it before it takes a newer term
	return leadership{leader, term}, leader != "" && t.Raft.Term() == term
}

func (t *Transport) suspect(l leadership) {
	t.suspected.Store(&l)
	t.checkDue.Notify()
}

// RunElections does the work of CheckLeader until the node stops. timeout limits a probe and a poll. began is called for each early
// election that this node begins, with the leader that is down and its term.
func (t *Transport) RunElections(timeout time.Duration, began func(leader string, term uint64)) {
	for sleep.Until(t.checkDue, t.Stop) {
		l := *t.suspected.Load()
		if voter, _ := t.Raft.Voters(); voter && t.Raft.Term() == l.term && t.poll(l, timeout) && t.elect(l) {
			began(l.leader, l.term)
		}
	}
}

// poll returns true if this node and enough other voters for a majority find the leader down, and no voter objects in time.
func (t *Transport) poll(l leadership, timeout time.Duration) bool {
	own, over := t.startProbe(l), time.After(timeout)
	select {
	case <-own.decided:
		if own.opinion != agrees {
			return false
		}
	case <-time.After(t.Patience()): // the probes of all voters time out side by side
	}
	var last raft.Log
	if t.Log.GetLog(t.Raft.LastIndex(), &last) != nil {
		return false
	}
	opinions, asked := t.askVoters(l, pollPrefix+l.leader, &last)
	select {
	case <-own.decided:
		return own.opinion == agrees && t.staysDown(own, over) && t.tally(opinions, asked, over)
	case <-over:
		return false
	}
}

// staysDown returns true once a leader has been silent for as long as an election takes: a shorter pause costs less than that. Only the
// candidate waits, so that a voter with a slow disk holds up no candidate with a fast one.
func (t *Transport) staysDown(p *probe, over <-chan time.Time) bool {
	left := t.ElectionCost() - time.Since(p.began)
	if p.contacts == 0 || left <= 0 {
		return true
	}
	select {
	case <-time.After(left):
		return t.contacts.Load() == p.contacts
	case <-over:
		return false
	case <-t.Stop:
		return false
	}
}

// askVoters polls the other voters, and returns their number. The leader, and a voter that doesn't answer, abstain.
func (t *Transport) askVoters(l leadership, question string, last *raft.Log) (<-chan opinion, int) {
	_, others := t.Raft.Voters()
	opinions := make(chan opinion, len(others))
	for _, id := range others {
		go func() {
			o := abstains
			if id != l.leader {
				o, _ = t.ask(id, question, l.term, last)
			}
			opinions <- o
		}()
	}
	return opinions, len(others)
}

// tally returns true if the voters that agree make a majority with this node, and none objects in time.
func (t *Transport) tally(opinions <-chan opinion, asked int, over <-chan time.Time) bool {
	needed := (asked + 1) / 2
	for range asked {
		select {
		case o := <-opinions:
			if o == objects {
				return false
			}
			if o == agrees {
				if needed--; needed == 0 {
					over = time.After(objectionWait)
				}
			}
		case <-over:
			return needed <= 0
		case <-t.Stop:
			return false
		}
	}
	return needed <= 0
}

// ask sends a probe or a poll to a node. last is the last entry of this node's log.
func (t *Transport) ask(node, question string, term uint64, last *raft.Log) (opinion, error) {
	args := raft.RequestPreVoteRequest{RPCHeader: t.header(), Term: term, LastLogIndex: last.Index, LastLogTerm: last.Term}
	args.ID = []byte(question)
	var resp raft.RequestPreVoteResponse
	err := t.RequestPreVote(raft.ServerID(node), raft.ServerAddress(node), &args, &resp)
	switch {
	case err != nil || string(resp.ID) != string(args.ID):
		return abstains, err
	case resp.Granted:
		return agrees, nil
	}
	return objects, nil
}

// answerPoll answers a pre-vote in the background and returns true, if it is a probe or a poll.
func (t *Transport) answerPoll(rpc raft.RPC, call *raft.RequestPreVoteRequest) bool {
	down, isDown := strings.CutPrefix(string(call.ID), pollPrefix)
	stalled, isStall := strings.CutPrefix(string(call.ID), stallPrefix)
	if !isDown && !isStall {
		return false
	}
	go func() {
		var o opinion
		if isDown {
			o = t.opinionOn(leadership{down, call.Term}, call)
		} else {
			o = t.opinionOnStall(leadership{strings.TrimSpace(stalled), call.Term}, string(call.Addr))
		}
		resp := &raft.RequestPreVoteResponse{RPCHeader: t.header(), Term: t.Raft.Term(), Granted: o == agrees}
		if o != abstains {
			resp.ID = call.ID
		}
		rpc.Respond(resp, nil)
	}()
	return true
}

// opinionOn returns this node's answer to a probe or a poll.
func (t *Transport) opinionOn(l leadership, call *raft.RequestPreVoteRequest) opinion {
	if t.Raft.IsLeader() || t.Raft.Term() > l.term {
		return objects
	}
	if l.leader == t.Node {
		return agrees
	}
	if o := t.probe(l); o != agrees {
		return o
	}
	var last raft.Log
	if t.Log.GetLog(t.Raft.LastIndex(), &last) != nil {
		return abstains
	}
	// Of two equal logs, the higher id wins, in all versions.
	ahead := cmp.Or(cmp.Compare(last.Term, call.LastLogTerm), cmp.Compare(last.Index, call.LastLogIndex))
	voter, _ := t.Raft.Voters()
	switch term := t.Raft.Term(); {
	case term > l.term: // an election has begun during the probe, perhaps this node's own
		return objects
	case voter && term == l.term && cmp.Or(ahead, cmp.Compare(t.Node, string(call.Addr))) > 0:
		t.suspect(l)
		return objects
	case ahead > 0:
		return abstains // it can't be the candidate, and would refuse its vote
	}
	return agrees
}

// candidacy is a poll that this node has won.
type candidacy struct {
	term  uint64    // of the leader that is down
	began chan bool // of capacity 1
}

// elect has Run begin an election against a leader, and returns true if it has.
func (t *Transport) elect(l leadership) bool {
	c := candidacy{l.term, make(chan bool, 1)}
	select {
	case t.candidacies <- c:
		return <-c.began
	case <-t.Stop:
		return false
	}
}

// campaign begins an election and returns true, unless raft has left the term. Run calls it, so that no other call comes in between.
func (t *Transport) campaign(term uint64) bool {
	// Raft may be writing a newer term. It refuses this message once it has done so, and names its term. Otherwise the message, a
	// heartbeat without a leader, makes a candidate a follower: raft asks for votes only when it becomes a candidate.
	r, ok := t.call(leaderlessHeartbeat(term), nil).Response.(*raft.AppendEntriesResponse)
	return ok && r.Term == term && t.call(&raft.TimeoutNowRequest{RPCHeader: t.header()}, nil).Error == nil
}

func (t *Transport) header() raft.RPCHeader {
	return raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax, ID: []byte(t.Node), Addr: []byte(t.Node)}
}
