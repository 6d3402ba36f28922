package server

import (
	"cmp"
	"slices"
	"time"

	"github.com/redfence/redfence/fsm/reply"
	"github.com/redfence/redfence/internal/sleep"
	"github.com/redfence/redfence/redlockcompat"
	"github.com/redfence/redfence/server/internal/closing"
	"github.com/redfence/redfence/server/internal/resp"
	"github.com/redfence/redfence/server/internal/topology"
	"github.com/redfence/redfence/server/replica"
)

// Failover of StackExchange.Redis. The driver connects to all nodes that it knows, and chooses the first master that answers within 5 s.
// It chooses again only if a connection closes, a role changes or a message arrives on reconfigureChannel, and ignores these events while it
// is choosing. Without a master its writes fail at once, and DistributedLock gives up a lock after one failed renewal.

// reconfigureChannel is where any message makes the driver ask all nodes for their roles.
const reconfigureChannel = "__Booksleeve_MasterChanged"

// remembersRoles reports whether the client is StackExchange.Redis on a port that it can fail over from.
func (c *connection) remembersRoles() bool {
	return c.hasOtherNodes() && (c.driver.asksSettings || redlockcompat.RemembersRoles(c.libName))
}

// roleForDriver returns the role for a connection that remembersRoles, and records it. A node without a quorum is a replica in every mode.
func (c *connection) roleForDriver() (r topology.Replication) {
	s, oneMaster := c.server, hasRoles(c.redisMode())
	s.watchesRoles.Do(func() {
		if leader, _ := s.backend.Leader(); oneMaster {
			go s.watchLeader(leader, s.backend.Status().Term)
		}
		go s.watchQuorum(oneMaster)
	})
	if oneMaster && (knowsReplica(c) || knewMaster(c)) {
		s.awaitElection() // the nodes' answers would add up to no master, or to two
	}
	if oneMaster || s.directory.HasLostQuorum() {
		r = c.view().Replication(c.tls)
	}
	knew := c.driver.knowsReplica.Swap(r.IsReplica)
	if !r.IsReplica {
		c.driver.knewMaster.Store(true)
	} else if r.Linked && !knew && c.driver.knewMaster.Load() {
		sleep.For(demotionDelay, s.ctx.Done())
	}
	return r
}

// awaitElection returns when the node has a leader, has lost its quorum or shuts down.
func (s *Server) awaitElection() {
	for {
		if leader, _ := s.backend.Leader(); leader != "" || s.directory.HasLostQuorum() || !sleep.For(rolePoll, s.ctx.Done()) {
			return
		}
	}
}

func knowsReplica(c *connection) bool { return c.driver.knowsReplica.Load() }
func knewMaster(c *connection) bool   { return c.driver.knewMaster.Load() }

// watchQuorum runs until shutdown. Without a quorum it makes drivers reconnect regularly, since a load balancer may have a better node.
// If all nodes are masters, it also does so when the quorum is back, and reports silent members: a silent host closes no connection.
func (s *Server) watchQuorum(oneMaster bool) {
	isNewlySilent := func(m replica.MemberStatus) bool {
		over := m.Heard - max(reconfigureEvery, s.cfg.Heartbeat)
		return over > 0 && over < reconfigureFor
	}
	for wasLost, last := true, time.Now(); sleep.For(rolePoll, s.ctx.Done()); {
		lost, due := s.directory.HasLostQuorum(), time.Since(last) >= reconfigureEvery
		if lost && due || !lost && !oneMaster && (wasLost || due) {
			s.closeForRole(knowsReplica)
		}
		wasLost = lost
		if due {
			last = time.Now()
			if !oneMaster && slices.ContainsFunc(s.backend.Status().Members, isNewlySilent) {
				s.askToReconfigure()
			}
		}
	}
}

// watchLeader runs until shutdown in the modes in which the leader is the master. A node whose role has changed closes connections, as
// Redis Sentinel does. The former master closes first: once versions 2.8.58 to 2.9.17 have chosen between two masters, they don't use the
// other while it is a master. In a transfer the new leader first asks the drivers to reconfigure, so the closing interrupts only those that
// miss the message or come through a load balancer. After a fault it doesn't ask: a driver skips a node that closes during its choice.
func (s *Server) watchLeader(leader string, term uint64) {
	var (
		former  string        // the leader before the present one, or before the election
		changed time.Time     // zero once the connections are closed
		nextAsk time.Duration // since changed
	)
	follows := func(m replica.MemberStatus) bool {
		return m.Node == former && !m.Leader && m.Lag >= 0 && m.Heard < max(promotionDelay, s.cfg.Heartbeat)
	}
	for self := s.cfg.NodeID; sleep.For(rolePoll, s.ctx.Done()); {
		if now, _ := s.backend.Leader(); now != leader {
			former, leader, changed, nextAsk = cmp.Or(leader, former), now, time.Now(), 0
		}
		if changed.IsZero() {
			continue
		}
		outdated, delay := knewMaster, time.Duration(0)
		if st := s.backend.Status(); leader == self {
			outdated, delay, term = knowsReplica, promotionDelay, st.Term
			if slices.ContainsFunc(st.Members, follows) { // so it no longer answers as a master
				delay += transferGrace
				if nextAsk < transferGrace && time.Since(changed) >= nextAsk {
					nextAsk += reconfigureEvery
					s.askToReconfigure()
				}
			}
		} else if former == self && st.Term > term { // a leader that is cut off stays in its term
			delay = transferGrace
		} else if former == self { // raft steps down one fsync before it shows the new term
			delay = promotionDelay / 2
		}
		if time.Since(changed) >= delay {
			changed = time.Time{}
			s.closeForRole(outdated)
		}
	}
}

// closeForRole closes connections once the requests that were read are answered. Their ephemeral locks keep their leases.
func (s *Server) closeForRole(outdated func(*connection) bool) {
	for _, c := range s.conns.matching(outdated) {
		c.Close(closing.RoleChanged, closing.AfterPipeline)
	}
}

// askToReconfigure sends the message of reconfigureChannel to this node's drivers. It bypasses the broker, since the driver obeys it without
// a subscription: it makes none in RESP3, and its user may lack the channel. The message carries no data.
func (s *Server) askToReconfigure() {
	message := reply.Strings([]string{"message", reconfigureChannel, "*"})
	message.Kind = reply.Push
	for _, c := range s.conns.matching((*connection).hasOtherNodes) {
		c.mu.Lock()
		named, protocol := redlockcompat.RemembersRoles(c.libName), c.conn.Protocol()
		c.mu.Unlock()
		if named && protocol == 3 || c.driver.asksChannel.Load() && (named || c.subs.Active()) {
			c.conn.StartPushes()
			c.conn.Push(resp.Append(nil, protocol, message))
		}
	}
}
