package server

import (
	"time"

	"github.com/redfence/redfence/fsm"
	"github.com/redfence/redfence/server/internal/incident"
	"github.com/redfence/redfence/server/internal/pubsub"
)

// subscriptions implements incident.Waits.Subscriptions.
func (s *Server) subscriptions(wanted func(channel string) bool) (subs []incident.Subscription) {
	for _, c := range s.conns.matching(isSubscriber) {
		client, db, space := c.identity()
		for kind, publish := range map[pubsub.Kind]string{pubsub.Channel: "PUBLISH", pubsub.Shard: "SPUBLISH", pubsub.Pattern: ""} {
			if space != fsm.SharedSpace {
				publish = ""
			}
			for name, since := range c.subs.Current(kind) {
				if wanted(name) {
					subs = append(subs, incident.Subscription{Channel: name, Publish: publish, Client: client, DB: db, Age: time.Since(since)})
				}
			}
		}
	}
	return subs
}

// longestSubscribed returns the age of the oldest subscription on this node to the channel of a message, or 0.
func (s *Server) longestSubscribed(e *fsm.Event) time.Duration {
	kind := pubsub.Channel
	if e.Name == "spublish" {
		kind = pubsub.Shard
	}
	return s.notifier.Broker.LongestSubscribed(kind, e.Space, e.Key)
}
