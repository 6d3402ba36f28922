package transport

import (
	"cmp"
	"errors"
	"io"
	"strings"
	"syscall"
	"time"

	"github.com/hashicorp/raft"

	"github.com/redfence/redfence/internal/sleep"
	"github.com/redfence/redfence/server/replica/internal/health"
	"github.com/redfence/redfence/server/replica/internal/wire"
)

// The probes and polls of package health are pre-votes. Their ID is a prefix and the id of the leader, and their Term is that leader's. The
// answer repeats the ID. Any other answer is an abstention, such as that of a version without early elections.

const (
	// The prefixes are part of the protocol. No node id has a space.
	pollPrefix, stallPrefix = "is down: ", "stalls: "
	// A probe that breaks off, as when the listener of a dying process took the connection, is sent probesMax times. The pause doubles.
	probePause, probesMax = 500 * time.Microsecond, 6
)

// probe asks the leader whether it leads. A closed or reset connection proves nothing: a proxy or a busy port does that, too.
func (t *Transport) probe(a health.Actions) {
	var o health.Opinion
	for try := range probesMax {
		var err error
		o, err = t.ask(a.Leader, pollPrefix+a.Leader, a.Term, new(raft.Log))
		if errors.Is(err, syscall.ECONNREFUSED) {
			o = health.Agrees
		}
		brokeOff := errors.Is(err, io.EOF) || errors.Is(err, syscall.ECONNRESET) || errors.Is(err, syscall.EPIPE)
		if !brokeOff || !sleep.For(probePause<<try, t.Stop) {
			break
		}
	}
	t.detect(func(d *health.Detector) { d.Probed(a, o) })
}

// poll sends a poll to all voters but the leader.
func (t *Transport) poll(p health.Poll, voters []string) {
	question, last := stallPrefix+p.Leader, new(raft.Log)
	if p.Failure == health.Down {
		question = pollPrefix + p.Leader
		if t.Log.GetLog(t.Raft.LastIndex(), last) != nil {
			return
		}
	} else if p.Number != 0 { // the winner must exchange large packets with a quorum, but trials must start on a link that drops them
		question += wire.Padding()
	}
	for _, id := range voters {
		if id != p.Leader {
			go func() {
				o, _ := t.ask(id, question, p.Term, last)
				t.detect(func(d *health.Detector) { d.Count(p, o) })
			}()
		}
	}
}

// ask sends a probe or a poll to a node. last is the last entry of this node's log.
func (t *Transport) ask(node, question string, term uint64, last *raft.Log) (health.Opinion, error) {
	args := raft.RequestPreVoteRequest{RPCHeader: t.header(), Term: term, LastLogIndex: last.Index, LastLogTerm: last.Term}
	args.ID = []byte(question)
	var resp raft.RequestPreVoteResponse
	err := t.RequestPreVote(raft.ServerID(node), raft.ServerAddress(node), &args, &resp)
	switch {
	case err != nil || string(resp.ID) != string(args.ID):
		return health.Abstains, err
	case resp.Granted:
		return health.Agrees, nil
	}
	return health.Objects, nil
}

// answerPoll answers a pre-vote in the background and returns true, if it is a probe or a poll.
func (t *Transport) answerPoll(rpc raft.RPC, call *raft.RequestPreVoteRequest) bool {
	for f, prefix := range [...]string{health.Down: pollPrefix, health.Stalled: stallPrefix} {
		if leader, ok := strings.CutPrefix(string(call.ID), prefix); ok {
			go func() {
				l := health.Leadership{Leader: strings.TrimSpace(leader), Term: call.Term}
				o := t.opinionOn(health.Poll{Leadership: l, Failure: health.Failure(f)}, call)
				resp := &raft.RequestPreVoteResponse{RPCHeader: t.header(), Term: t.Raft.Term(), Granted: o == health.Agrees}
				if o != health.Abstains {
					resp.ID = call.ID
				}
				rpc.Respond(resp, nil)
			}()
			return true
		}
	}
	return false
}

// opinionOn waits for the detector's answer to a probe or a poll.
func (t *Transport) opinionOn(p health.Poll, call *raft.RequestPreVoteRequest) (o health.Opinion) {
	found := make(chan health.Opinion, 1)
	t.detect(func(d *health.Detector) {
		o = d.Examine(p)
		if o == health.Undecided {
			t.detector.waiting = append(t.detector.waiting, found)
		} else {
			found <- o
		}
	})
	select {
	case o = <-found:
	case <-t.Stop:
		return health.Abstains
	}
	if o != health.Agrees || p.Leader == t.Node { // a probe has no candidate
		return o
	}
	var last raft.Log
	if p.Failure == health.Down && t.Log.GetLog(t.Raft.LastIndex(), &last) != nil {
		return health.Abstains
	}
	ahead := cmp.Or(cmp.Compare(last.Term, call.LastLogTerm), cmp.Compare(last.Index, call.LastLogIndex))
	t.detect(func(d *health.Detector) { o = d.Answer(p, string(call.Addr), ahead) })
	return o
}
