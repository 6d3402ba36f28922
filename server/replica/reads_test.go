package replica

import (
	"testing"
	"time"

	"github.com/redfence/redfence/fsm/reply"
	"github.com/redfence/redfence/internal/testenv/simnet"
)

// TestOldAnswersDoNotConfirmReads checks that a leader that was stopped and continued doesn't confirm a read by the answers
// to older heartbeats, which are still in its sockets.
func TestOldAnswersDoNotConfirmReads(t *testing.T) { inVirtualTime(t, testOldAnswersDoNotConfirmReads) }

func testOldAnswersDoNotConfirmReads(t *testing.T) {
	// With this timeout no other node is elected while the leader is paused. Its pipelines are full after two messages.
	c := newCluster(t, 3, onOwnHost(t), func(cfg *Config) { cfg.Heartbeat, cfg.EntriesInFlight = 3*time.Second, 1 })
	leader := c.nodes[c.leader()]
	do(t, leader, "set", "k", "v")
	defer c.hold(0, c.nodes...)

	c.hold(simnet.Replies, c.nodes...) // answers stay in the sockets
	eventually(t, 5*time.Second, "heartbeats were sent and not answered", func() bool {
		before := leader.reads.Next()
		<-time.After(700 * time.Millisecond)
		return leader.reads.Next() == before+1
	})
	c.hold(simnet.Requests|simnet.Replies, c.nodes...)
	got := make(chan reply.Value, 1)
	go func() {
		answers, err := leader.Do(t.Context(), client("x"), cmds("get", "k"))
		if err != nil {
			t.Error(err)
			got <- reply.Value{}
			return
		}
		got <- answers[0].Value
	}()
	eventually(t, 5*time.Second, "the read waits", func() bool {
		return leader.reads.Waiting() == 1
	})
	c.hold(simnet.Requests, c.nodes...) // the old answers arrive, and no new heartbeat is sent
	select {
	case v := <-got:
		t.Fatalf("the read returned %v after answers to older heartbeats", v)
	case <-time.After(500 * time.Millisecond):
	}
	c.hold(0, c.nodes...)
	wantReply(t, <-got, reply.String("v"))
}
