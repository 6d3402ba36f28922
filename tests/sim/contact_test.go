package sim

import (
	"errors"
	"os"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/redfence/redfence/server/replica"
)

// TestSubscribersOutlastStalledFollowers: promise 7. No follower can write the entry of an early commit, but all nodes stay in contact.
func TestSubscribersOutlastStalledFollowers(t *testing.T) {
	inZones(t, 10*time.Millisecond, time.Millisecond, func(s *sweep, nodes []*node) {
		s.answersWithin(time.Second, nodes[0], "warm")
		var subscribers []*redis.PubSub
		for _, n := range nodes {
			sub := s.newVoter(n, n.addr)[0].Subscribe(s.t.Context(), "job")
			defer sub.Close()
			if _, err := sub.Receive(s.t.Context()); err != nil {
				s.t.Fatal(err)
			}
			subscribers = append(subscribers, sub)
		}
		defer s.stall(nodes[1:]...)()
		if s.answersWithin(replica.SubscriberLease+200*time.Millisecond, nodes[1], "door") {
			s.t.Fatal("a write was answered that is on one disk")
		}
		for i, sub := range subscribers {
			if got, err := sub.ReceiveTimeout(s.t.Context(), time.Millisecond); !errors.Is(err, os.ErrDeadlineExceeded) {
				s.t.Errorf("the subscriber of %s got %v, %v; the leader was %s", nodes[i].id, got, err, nodes[0].id)
			}
		}
	})
}
