package queue

import (
	"slices"
	"strings"
	"testing"

	"github.com/redfence/redfence/fsm"
	"github.com/redfence/redfence/server/internal/memory"
	"github.com/redfence/redfence/server/replica/internal/schedule"
)

func pooledRequest(commands ...string) *Request {
	r := new(Request)
	for _, command := range commands {
		r.Cmds = append(r.Cmds, fsm.Command{Args: strings.Fields(command), Tag: new(fsm.Tag), Senders: make([]fsm.Sender, 3)})
	}
	r.Rest = r.Cmds
	return r
}

func TestPooledRequestWaitsForNoExpensiveOne(t *testing.T) {
	q, o := New(), &Observation{Replies: memory.NewBudget(1 << 30)}
	expensive := push(q, request(0, "eval", "s", "1", "k"))
	q.Gather(o)
	q.Answered(expensive, []fsm.Answer{fsm.DeferredAnswer(1)})
	push(q, expensive)
	_, load := q.Gather(o)
	o.InFlight = []Load{load}

	pooled := pooledRequest("del a", "del k", "del b")
	given := pooled.Cmds
	push(q, pooled)
	if got, _ := q.Gather(o); !slices.Equal(got, []*Request{pooled}) {
		t.Fatalf("the batch has %d other requests", len(got))
	}
	for i, want := range []string{"del", "_recall", "_recall"} {
		if got := pooled.Cmds[i].Args[0]; got != want || given[i].Args[0] != "del" {
			t.Errorf("command %d is sent as %s, and the caller has %s", i, got, given[i].Args[0])
		}
	}
	q.Answered(pooled, make([]fsm.Answer, 3))
	q.Answered(expensive, make([]fsm.Answer, 1))
	if !q.IsIdle() {
		t.Errorf("%+v is left", q.Usage)
	}
}

func TestLongPooledRequestIsLight(t *testing.T) {
	r := push(New(), pooledRequest(slices.Repeat([]string{"eval new 0"}, 10)...))
	if r.weight <= schedule.LightMax || r.flow.flowKey != (flowKey{}) || r.mayReturn() {
		t.Errorf("it weighs %d, and has the flow %+v", r.weight, r.flow.flowKey)
	}
}
