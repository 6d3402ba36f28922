package fsm

import (
	"math"

	"github.com/redfence/redfence/fsm/reply"
)

// A proxy sends the short writes of many clients as one round, and equal ones for several seats as one command. Such a pooled command
// runs once for each of its senders, as that client and in that keyspace. Its answer is the list of their replies.
//
// All clients of a round wait for its end, so a pooled command never holds it up. One that needs more than PooledStepsMax, has more than
// a SmallReply, or would have to wait for another command, is left out. So is the rest of its round, which may write the same keys. Their
// lists are short or empty, and the proxy sends each again for its own client.

// roundStopped is the next command of a lane whose round has left one out.
const roundStopped = math.MaxUint64

// Withdrawn returns what to send in place of a pooled command that must not wait. It names no key. It gets the command's answer if an
// earlier attempt has run, and is left out otherwise.
func Withdrawn(cmd *Command) Command {
	withdrawn := *cmd
	withdrawn.Args = []string{"_recall"}
	return withdrawn
}

// runPooled runs the command l.next for its senders, and caches the answer.
func (s *State) runPooled(c *call, cmd *Command, client *Client, l *lane) Answer {
	all := Answer{Value: reply.List(make([]reply.Value, 0, len(cmd.Senders))...)}
	s.onAllSeats = len(cmd.Senders) >= int(s.cluster.Seats)
	for i := 0; i < len(cmd.Senders) && cmd.Args[0] != "_recall"; i++ {
		a := s.runFor(c, *cmd, *client, &cmd.Senders[i])
		if Deferred(&a) {
			break
		}
		addAnswer(&all, &a)
	}
	s.onAllSeats = false
	s.keepAnswer(l, all)
	if len(all.Value.Elems) < len(cmd.Senders) {
		l.next = roundStopped
	}
	return all
}

// runFor runs a pooled command for one sender.
func (s *State) runFor(c *call, cmd Command, client Client, sender *Sender) Answer {
	cmd.Space = sender.Space
	sender.Describe(&client)
	overruns := s.budget.overruns
	a := s.runCommand(c, &cmd, &client, nil, nil)
	s.budget.overruns = overruns // a script that is stopped so early has taken no time from the entry's other commands
	s.commit()
	return a
}

// addAnswer adds the answer for one sender to that of a pooled command.
func addAnswer(all, a *Answer) {
	all.Value.Elems = append(all.Value.Elems, a.Value)
	all.Cost += a.Cost
	all.Hits += a.Hits
	all.Misses += a.Misses
	if a.Grant > 0 && (all.Grant == 0 || a.Grant < all.Grant) {
		all.Grant = a.Grant
	}
}
