package replica

import (
	"context"
	"errors"

	"github.com/redfence/redfence/fsm"
	"github.com/redfence/redfence/server/internal/memory"
	"github.com/redfence/redfence/server/replica/internal/producer"
	"github.com/redfence/redfence/server/replica/internal/statemachine"
)

// Errors of a command. Only after ErrUnknownOutcome may it have been executed.
var (
	ErrNoLeader       = producer.ErrNoLeader
	ErrUnknownOutcome = producer.ErrUnknownOutcome
	ErrTooBusy        = producer.ErrTooBusy
	ErrTooLarge       = producer.ErrTooLarge
	ErrClosed         = producer.ErrClosed
)

// Do is DoSome until all commands are answered, for small answers: the budget of replies holds nothing of them when it returns.
func (n *Node) Do(ctx context.Context, client fsm.Client, cmds []fsm.Command) ([]fsm.Answer, error) {
	var all []fsm.Answer
	share := n.replies.Share()
	defer share.Release()
	for len(all) < len(cmds) {
		share.Release()
		answers, err := n.DoSome(ctx, client, cmds[len(all):], share)
		if err != nil && len(all) == 0 {
			return nil, err
		}
		if err != nil { // the commands before were executed, so the error can't stand for all
			return producer.Fill(all, len(cmds), fsm.ErrUnknownOutcome), nil
		}
		all = append(all, answers...)
	}
	return all, nil
}

// DoSome executes commands of one client in their order, and returns the answers of the first of them, at least one: as many as
// the budget of replies has room for. The others were not executed; the caller sends them again once it has written the answers
// and released the share, which must be empty before and has the answers afterwards.
//
// Reads without a write beside them are answered by the leader, from the state after every write that was acknowledged before
// the call. All other commands go through the log. Commands of one connection take effect in their order if the caller waits for
// each call. The texts of cmds must not change any more, even after DoSome has returned. If ctx ends first, the error is that of
// ctx if nothing was executed, else ErrUnknownOutcome.
func (n *Node) DoSome(ctx context.Context, client fsm.Client, cmds []fsm.Command, share *memory.Share) ([]fsm.Answer, error) {
	if len(cmds) == 0 {
		return nil, nil
	}
	if err := n.refusal(); err != nil {
		return nil, n.countError(err, len(cmds))
	}
	n.limitTexts(&client)
	if statemachine.OnlyReads(cmds, n.state.EntryVersion()) {
		reader := client
		return n.read(ctx, &reader, cmds, share)
	}
	return n.producer.Execute(ctx, client, cmds, share)
}

// Waiting is a command that waits in the state machine. Its methods may be called from any goroutine.
type Waiting interface {
	// Answer returns the command's answer, and false while there is none.
	Answer() (a fsm.Answer, ok bool)
	// End ends the wait by an entry of the log. It returns true if the command has not been served and never will be, and false if
	// it has: then Answer returns the answer. After an error the outcome is unknown.
	End(ctx context.Context) (unserved bool, err error)
	// Leave gives up the answer, as when the client is gone. It returns at once; an element or a lock that the command gets
	// meanwhile is lost.
	Leave()
}

// Block is DoSome for commands of which the last may wait (fsm.Blocking). If it does, its answer is fsm.Waits and the Waiting
// brings the one for the client; else the Waiting is nil. onAnswer is called once there is an answer, perhaps before Block has
// returned. It must return soon.
func (n *Node) Block(ctx context.Context, client fsm.Client, cmds []fsm.Command, share *memory.Share, onAnswer func()) ([]fsm.Answer, Waiting, error) {
	if err := n.refusal(); err != nil {
		return nil, nil, n.countError(err, len(cmds))
	}
	n.limitTexts(&client)
	answers, wait, err := n.producer.Block(ctx, client, cmds, share, onAnswer)
	if wait == nil {
		return answers, nil, err // a nil *producer.Wait would be no nil Waiting
	}
	return answers, wait, err
}

// AsyncWaiting is a Waiting that can also be ended as part of a pipeline.
type AsyncWaiting interface {
	Waiting
	// EndCommand returns the command of End. After its reply of 1 the caller must call Forget, and after any other result Leave.
	EndCommand() fsm.Command
	// Forget frees a wait that the state machine no longer has. Leave then does nothing.
	Forget()
}

// BlockEach is Block for any number of waits: cmds[i] may wait if onAnswer[i] is not nil. It returns a wait or nil for each command,
// also after an error.
func (n *Node) BlockEach(ctx context.Context, client fsm.Client, cmds []fsm.Command, share *memory.Share, onAnswer []func()) ([]fsm.Answer, []AsyncWaiting, error) {
	waiting := make([]AsyncWaiting, len(cmds))
	if err := n.refusal(); err != nil {
		return nil, waiting, n.countError(err, len(cmds))
	}
	n.limitTexts(&client)
	answers, waits, err := n.producer.BlockEach(ctx, client, cmds, share, onAnswer)
	for i, w := range waits {
		if w != nil {
			waiting[i] = w
		}
	}
	return answers, waiting, err
}

// Replies returns the budget of replies, which the node shares with its front end.
func (n *Node) Replies() *memory.Budget { return n.replies }

// limitTexts cuts the texts of a client to the length that the log stores.
func (n *Node) limitTexts(c *fsm.Client) {
	if c.Node == "" {
		c.Node = n.cfg.NodeID
	}
	for _, s := range []*string{&c.Name, &c.Addr, &c.Library, &c.Node, &c.Origin} {
		*s = (*s)[:min(len(*s), fsm.ClientTextMax)]
	}
}

// countError counts the commands that end with an error, and returns it.
func (n *Node) countError(err error, cmds int) error {
	switch {
	case errors.Is(err, ErrNoLeader):
		n.counters.NoLeader.Add(uint64(cmds))
	case errors.Is(err, memory.ErrFull):
		n.counters.TooBusy.Add(uint64(cmds))
	}
	return err
}
