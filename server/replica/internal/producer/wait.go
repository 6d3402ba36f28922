package producer

import (
	"context"
	"errors"
	"strconv"
	"time"

	"github.com/redfence/redfence/fsm"
	"github.com/redfence/redfence/server/internal/memory"
)

// Wait is a blocking command that waits in the state machine. Its methods may be called from any goroutine.
//
// It ends with what the state machine says of its request id, whether this node's own one or the leader's says it first. In any
// other case the state machine is told: by an entry, or by the list of acknowledged request ids in the next batch.
type Wait struct {
	p         *Producer
	requestID uint64
	onAnswer  func()        // called once, when there is an answer
	answered  chan struct{} // closed then

	// The producer's lock guards the rest.
	answer   fsm.Answer
	sent     bool   // in a batch; an earlier answer is that of another command: see rollback.go
	id       uint64 // of the producer when the command began to wait, 0 before
	number   uint64 // of its batch
	restores uint64 // see waits.restores
}

// waits are the commands of this start that wait, or are about to.
type waits struct {
	last     uint64 // request id
	open     map[uint64]*Wait
	acked    []uint64 // request ids that are over, for the next batch
	urgent   bool     // one of them may still wait in the state machine: it is worth a batch of its own
	restores uint64   // how often a snapshot has replaced the state machine
}

// Block is Execute for commands of which the last may wait (fsm.Blocking). If it does, its answer is fsm.Waits and the Wait
// brings the one for the client; else the Wait is nil. onAnswer is called once there is an answer, perhaps before Block has
// returned. It must return soon.
func (p *Producer) Block(ctx context.Context, client fsm.Client, cmds []fsm.Command, share *memory.Share, onAnswer func()) ([]fsm.Answer, *Wait, error) {
	last, each := len(cmds)-1, make([]func(), len(cmds))
	each[last] = onAnswer
	answers, waits, err := p.BlockEach(ctx, client, cmds, share, each)
	return answers, waits[last], err
}

// BlockEach is Block for any number of waits: cmds[i] may wait if onAnswer[i] is not nil. It returns a Wait or nil for each command.
func (p *Producer) BlockEach(ctx context.Context, client fsm.Client, cmds []fsm.Command, share *memory.Share, onAnswer []func()) ([]fsm.Answer, []*Wait, error) {
	waits := make([]*Wait, len(cmds))
	for i, f := range onAnswer {
		if f != nil {
			waits[i] = p.openWait(f)
			cmds[i].RequestID = waits[i].requestID
		}
	}
	answers, err := p.Execute(ctx, client, cmds, share)
	for i, w := range waits {
		if w == nil || i < len(answers) && fsm.IsWaiting(&answers[i]) {
			continue
		}
		// If its result is unknown, it may still begin to wait.
		mayWait := errors.Is(err, ErrUnknownOutcome) || err == nil && (i >= len(answers) || answers[i].Value.Str == fsm.ErrUnknownOutcome.Str)
		p.closeWait(w, mayWait)
		waits[i] = nil
	}
	return answers, waits, err
}

// Answer returns the answer of the command, and false while there is none.
func (w *Wait) Answer() (fsm.Answer, bool) {
	select {
	case <-w.answered:
		return w.answer, true
	default:
		return fsm.Answer{}, false
	}
}

// End ends the wait by an entry of the log. It returns true if the command has not been served and never will be, and false
// if it has: then Answer returns the answer. After an error the outcome is unknown.
func (w *Wait) End(ctx context.Context) (unserved bool, err error) {
	share := w.p.Replies.Share()
	defer share.Release()
	answers, err := w.p.Execute(ctx, fsm.Client{Node: w.p.Node}, []fsm.Command{w.EndCommand()}, share)
	if err == nil && answers[0].Value.Int == 1 {
		w.Forget()
		return true, nil
	}
	if err != nil { // without a leader no answer will arrive either
		w.Leave()
		if _, ok := w.Answer(); !ok {
			return false, ErrUnknownOutcome
		}
		return false, nil
	}
	limit := time.NewTimer(w.p.AnswerWait)
	defer limit.Stop()
	select {
	case <-w.answered: // usually by an entry before
		return false, nil
	case <-ctx.Done():
	case <-w.p.Stop:
	case <-limit.C:
	}
	w.Leave()
	return false, ErrUnknownOutcome
}

// EndCommand returns the command of End, for a caller that sends it with others. After its reply of 1 the caller must call Forget, and
// after any other result Leave.
func (w *Wait) EndCommand() fsm.Command {
	return fsm.Command{Args: []string{"_unwait", strconv.FormatUint(w.requestID, 10)}}
}

// Forget frees a wait that the state machine no longer has. Leave then does nothing.
func (w *Wait) Forget() { w.p.closeWait(w, false) }

// Leave gives up the answer, as when the client is gone. It returns at once; an element or a lock that the command gets
// meanwhile is lost.
func (w *Wait) Leave() { w.p.closeWait(w, true) }

func (p *Producer) openWait(onAnswer func()) *Wait {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.waits.last++
	w := &Wait{p: p, requestID: p.waits.last, onAnswer: onAnswer, answered: make(chan struct{}), restores: p.waits.restores}
	p.waits.open[w.requestID] = w
	return w
}

// closeWait forgets a wait. If the command may still wait in the state machine, the next batch ends that.
func (p *Producer) closeWait(w *Wait, mayWait bool) {
	p.mu.Lock()
	_, open := p.waits.open[w.requestID]
	delete(p.waits.open, w.requestID)
	mayWait = mayWait && open
	if mayWait {
		p.waits.acked = append(p.waits.acked, w.requestID)
		p.waits.urgent = true
	}
	p.mu.Unlock()
	if mayWait {
		p.notify()
	}
}

// Woken takes the answer of a command that waited. It may come more than once, from this node's state machine and from the
// leader.
func (p *Producer) Woken(x *fsm.Woken) { p.woken(x) }

// woken is Woken, and returns true if the command was still waiting for the answer.
func (p *Producer) woken(x *fsm.Woken) bool {
	p.mu.Lock()
	if x.Producer != p.id || p.id == 0 {
		p.mu.Unlock()
		return false
	}
	w := p.waits.finish(x.RequestID, x.Answer)
	if w != nil {
		p.waits.acked = append(p.waits.acked, x.RequestID)
	}
	p.mu.Unlock()
	if w != nil {
		w.onAnswer()
	}
	return w != nil
}

// noteSent records that a command is in a batch. requestID is 0 if it can't wait.
func (ws *waits) noteSent(requestID uint64) {
	if w := ws.open[requestID]; w != nil {
		w.sent = true
	}
}

// finish gives a wait its answer. It returns the wait, whose onAnswer is to be called without the lock, or nil.
func (ws *waits) finish(requestID uint64, a fsm.Answer) *Wait {
	w := ws.open[requestID]
	if w == nil || !w.sent {
		return nil
	}
	delete(ws.open, requestID)
	w.answer = a
	close(w.answered)
	return w
}

// noteWaits records which commands of a request wait now, under the id and the number of their batch. If a snapshot has
// replaced the state machine since they were sent, they may have been served in one of the entries that it covers.
func (p *Producer) noteWaits(r *request, answers []fsm.Answer, id, number uint64) {
	for i := range r.Cmds {
		if r.Cmds[i].RequestID == 0 || !fsm.IsWaiting(&answers[i]) {
			continue
		}
		p.mu.Lock()
		w := p.waits.open[r.Cmds[i].RequestID]
		check := false
		if w != nil {
			w.id, w.number = id, number
			check = w.restores != p.waits.restores
			if p.id != id {
				w = p.waits.finish(w.requestID, fsm.Answer{Value: fsm.ErrUnknownOutcome})
			}
		}
		closed := p.id != id
		p.mu.Unlock()
		switch {
		case w == nil:
		case closed:
			w.onAnswer()
		case check:
			p.checkFate(w)
		}
	}
}

// lose ends the waits under an id that is closed, with an unknown outcome. It returns them: their onAnswer is to be called
// without the lock.
func (ws *waits) lose(id uint64) (lost []*Wait) {
	for requestID, w := range ws.open {
		if w.id == id {
			lost = append(lost, ws.finish(requestID, fsm.Answer{Value: fsm.ErrUnknownOutcome}))
		}
	}
	ws.acked, ws.urgent = nil, false
	return lost
}

// takeAcked returns the acknowledged request ids for the next batch.
func (ws *waits) takeAcked() []uint64 {
	out := ws.acked
	if len(out) > ackedMax {
		out = out[:ackedMax:ackedMax]
	}
	ws.acked = ws.acked[len(out):]
	ws.urgent = ws.urgent && len(ws.acked) > 0
	return out
}

// Restored is called after a snapshot has replaced the state machine. The entries that served waiting commands may be covered
// by it, so every wait is looked up.
func (p *Producer) Restored() {
	p.mu.Lock()
	p.waits.restores++
	var open []*Wait
	for _, w := range p.waits.open {
		if w.id != 0 {
			open = append(open, w)
		}
	}
	p.mu.Unlock()
	for _, w := range open {
		p.checkFate(w)
	}
}

// checkFate ends a wait that is over in the state machine.
func (p *Producer) checkFate(w *Wait) {
	p.mu.Lock()
	id, number := w.id, w.number
	p.mu.Unlock()
	fate, a := p.Fate(id, number, w.requestID)
	switch fate {
	case fsm.FateWaits, fsm.FateAhead:
		return
	case fsm.FateUnknown:
		a = fsm.Answer{Value: fsm.ErrUnknownOutcome}
	}
	p.Woken(&fsm.Woken{Producer: id, RequestID: w.requestID, Answer: a})
}
