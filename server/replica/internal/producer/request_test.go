package producer

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"

	"github.com/redfence/redfence/fsm"
	"github.com/redfence/redfence/fsm/reply"
	"github.com/redfence/redfence/tests/bubble"
)

// TestLateResultReachesNoOtherCaller checks that the late grant for a caller that has given up doesn't become the
// answer of the next caller (promise 1).
func TestLateResultReachesNoOtherCaller(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		p := newTestProducer(t)
		send := func(ctx context.Context, key string, want error) *fsm.Batch {
			go func() {
				answers, err := p.Execute(ctx, fsm.Client{}, cmds("set", key, "v"), p.Replies.Share())
				if !errors.Is(err, want) || err == nil && answers[0].Value.Str != key {
					t.Errorf("%s: %+v, %v", key, answers, err)
				}
			}()
			synctest.Wait()
			return p.NextBatch(toLeader)
		}
		for range 20 {
			ctx, cancel := context.WithCancel(t.Context())
			late := send(ctx, "late", ErrUnknownOutcome)
			cancel()
			p.Check()
			synctest.Wait()
			for _, b := range []*fsm.Batch{late, send(t.Context(), "next", nil)} {
				answers := []fsm.Answer{{Value: reply.String(b.Commands[0].Args[1])}}
				p.Resolve(&fsm.BatchResult{Producer: 9, Sequence: b.Sequence, Status: fsm.Done, Answers: answers})
			}
			synctest.Wait()
		}
	})
}
