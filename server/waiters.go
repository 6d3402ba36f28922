package server

import (
	"github.com/redfence/redfence/fsm"
	"github.com/redfence/redfence/server/internal/incident"
	"github.com/redfence/redfence/server/pubsub"
)

// subscriptions implements incident.Waits.Subscriptions.
func (s *Server) subscriptions(wanted func(channel string) bool) (subs []incident.Subscription) {
	for _, c := range s.conns.matching(isSubscriber) {
		client, db, space := c.identity()
		for kind, publish := range map[pubsub.Kind]string{pubsub.Channel: "PUBLISH", pubsub.Shard: "SPUBLISH", pubsub.Pattern: ""} {
			if space != fsm.SharedSpace {
				publish = ""
			}
			for _, name := range c.subs.Current(kind) {
				if wanted(name) {
					subs = append(subs, incident.Subscription{Channel: name, Publish: publish, Client: client, DB: db})
				}
			}
		}
	}
	return subs
}

// hasSubscriber reports whether a client of this node has subscribed to the channel of a message.
func (s *Server) hasSubscriber(e *fsm.Event) bool {
	kind := pubsub.Channel
	if e.Name == "spublish" {
		kind = pubsub.Shard
	}
	return s.notifier.Broker.Subscribers(kind, e.Space, []string{e.Key})[0] > 0
}
