package fsm

import (
	"slices"

	"github.com/redfence/redfence/fsm/internal/rule"
	"github.com/redfence/redfence/fsm/reply"
)

// At is by what a lone read is answered: the leader's running clocks.
type At struct {
	Now    int64 // microseconds on the lease clock
	Wall   int64 // microseconds since 1970
	Agreed bool  // see Stamp
}

// WallAt returns the answer of TIME to a read, in microseconds since 1970.
func (s *State) WallAt(at At) int64 { return s.clockAt(at).wall }

func (s *State) clockAt(at At) clock {
	overtaken := at.Now < s.clock.now // by an entry, while the read waited
	return s.clock.at(at.Now, at.Wall, s.IsEmpty() || at.Agreed, s.has(rule.WallStepsBack) && !overtaken)
}

// Read answers a command of the table that is Read and neither Write nor
// Script. It may run beside other Reads. What is gone is decided by the state machine's
// time as applied, so what was seen as gone can't come back; what a lease has
// left is shown by the running clock.
func (s *State) Read(cmd *Command, client *Client, at At) Answer {
	a, _ := s.ReadWithin(cmd, client, at, KeysStepsMax)
	return a
}

// ReadWithin is Read, but gives up a command that takes steps or more, up to
// KeysStepsMax, which is what a command may take: ok is then false.
func (s *State) ReadWithin(cmd *Command, client *Client, at At, steps int) (a Answer, ok bool) {
	spec := rowOf(cmd.Args)
	if spec == nil || spec.Where != StateMachine || !spec.Has(Read) || spec.Has(Write) || spec.Has(Script) {
		return Answer{Value: reply.Err("ERR internal error: not a read")}, true
	}
	shown := s.clockAt(at)
	var c call
	c.reset(s, s.db(cmd.Space, cmd.DB), client)
	c.spec, c.args, c.now, c.wall, c.StepsMax = spec, cmd.Args, shown.now, shown.wall, min(steps, KeysStepsMax)
	c.outsideLog = true
	if c.db == nil {
		return Answer{Value: errNoSuchSeat}, true
	}
	if !s.has(spec.Added) {
		return Answer{Value: UnknownCommand(cmd.Args)}, true
	}
	if !spec.ArityFits(len(cmd.Args)) {
		return Answer{Value: WrongArity(spec.Name)}, true
	}
	if v := c.refused(spec, cmd.Args); v.IsError() {
		return Answer{Value: v}, true
	}
	v := spec.run(&c)
	switch {
	case c.Steps >= c.StepsMax && c.StepsMax < KeysStepsMax:
		return Answer{}, false
	case c.Steps >= c.StepsMax && !v.IsError():
		v = errTooFar
	case v.Size() > ReplyMax:
		v = errReplyTooLong
	}
	return c.answer(v), true
}

// ReadCopy is the State as it is now, for Reads that take long: they may run
// beside Apply of the original. It takes no time for the records, whose trees are
// shared until one side changes; like Apply it must have s for itself.
func (s *State) ReadCopy() *State {
	out := &State{
		entry: s.entry, format: s.format, applied: s.applied, clock: s.clock, tokens: s.tokens, version: s.version, memory: s.memory,
		cluster: s.cluster, removed: removals{count: s.removed.count, buckets: slices.Clone(s.removed.buckets)},
		clients:   clients{busy: s.clients.busy},
		deadlines: s.deadlines.Copy(), voters: s.voters, memoryMax: s.memoryMax,
		sessions: s.sessions.copy(), released: s.released.copy(), finals: s.finals.copy(), votesLeft: s.votesLeft.copy(), users: s.users,
		Origins: s.Origins,
	}
	out.scripts.Reset()
	out.waiters.queues = s.waiters.lockQueues()
	for _, d := range s.databases {
		c := *d
		c.keys = d.keys.Copy()
		out.databases = append(out.databases, &c)
	}
	return out
}
