package server

import (
	"context"
	"net"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redfence/redfence/fsm"
	"github.com/redfence/redfence/server/replica"
	"github.com/redfence/redfence/server/replica/storage"
	"github.com/redfence/redfence/tests/bubble"
)

// member is a node of a real cluster in virtual time.
type member struct {
	node     *replica.Node
	front    atomic.Pointer[Server]
	clients  *pipeListener
	raft     *pipeListener
	isolated atomic.Bool  // it reaches no other node
	paused   atomic.Int64 // time that has passed for its front end alone
}

// memberConn is a connection between nodes that breaks when one of them is isolated.
type memberConn struct {
	net.Conn
	from, to *member
}

func (c memberConn) Write(b []byte) (int, error) {
	if c.from.isolated.Load() || c.to.isolated.Load() {
		c.Close()
	}
	return c.Conn.Write(b)
}

// withMembers runs f with the leader and the followers of a cluster.
func withMembers(t *testing.T, size int, f func(t *testing.T, leader *member, followers []*member)) {
	bubble.Test(t, func(t *testing.T) {
		all, line := map[string]*member{}, []replica.Peer{}
		for _, id := range []string{"n1", "n2", "n3"}[:size] {
			all[id] = &member{clients: newPipeListener(), raft: newPipeListener()}
			line = append(line, replica.Peer{ID: id, Addr: id})
		}
		for id, m := range all {
			m.start(t, id, line, all)
			defer m.node.Close()
			defer stop(t, &testServer{Server: m.front.Load()})
		}
		var leader *member
		var followers []*member
		for id, m := range all {
			eventually(t, func() bool { return m.node.Ready() == nil })
			if node, _ := m.node.Leader(); node == id {
				leader = m
			} else {
				followers = append(followers, m)
			}
		}
		f(t, leader, followers)
	})
}

func (m *member) start(t *testing.T, id string, line []replica.Peer, all map[string]*member) {
	born := time.Now()
	var err error
	m.node, err = replica.Start(t.Context(), replica.Config{
		NodeID: id, Cluster: line, RaftListen: id, RaftAdvertise: id, Held: storage.NewMemory(),
		Mono: func() time.Duration { return time.Since(born) }, Wall: func() int64 { return time.Now().AddDate(30, 0, 0).UnixMicro() },
		Listen: func(string) (net.Listener, error) { return m.raft, nil },
		Dial: func(ctx context.Context, addr string) (net.Conn, error) {
			here, there := net.Pipe()
			select {
			case all[addr].raft.conns <- memberConn{there, all[addr], m}:
				return memberConn{here, m, all[addr]}, nil
			case <-ctx.Done():
				return nil, ctx.Err()
			}
		},
		CountsSubscribers: CountsSubscribers,
		OnSurvey: func(question string) string {
			if s := m.front.Load(); s != nil {
				return s.Surveyed(question)
			}
			return ""
		},
	})
	if err != nil {
		t.Fatal(err)
	}
	s, err := New(m.node, Config{NodeID: id, Elapsed: func() time.Duration { return time.Since(born) + time.Duration(m.paused.Load()) }})
	if err != nil {
		t.Fatal(err)
	}
	m.front.Store(s)
	go s.serveTest(m.clients, fsm.SharedSpace)
}

// subscriber returns a connection with a subscription of each kind.
func (m *member) subscriber(t *testing.T) *peer {
	p := pipePeer(t, m.clients)
	for _, command := range []string{"SUBSCRIBE door", "PSUBSCRIBE d*", "SSUBSCRIBE door"} {
		if got := p.do(command); !strings.Contains(got, "subscribe") {
			t.Fatalf("%s: %q", command, got)
		}
	}
	return p
}

// emptyCounts are the commands that count subscribers, and their replies if there is none.
var emptyCounts = map[string]string{
	"PUBSUB NUMSUB door": "*2\r\n$4\r\ndoor\r\n:0\r\n", "PUBSUB SHARDNUMSUB door": "*2\r\n$4\r\ndoor\r\n:0\r\n",
	"PUBSUB NUMPAT": ":0\r\n", "PUBSUB CHANNELS": "*0\r\n", "PUBSUB SHARDCHANNELS": "*0\r\n",
}

const subscriberPong = "*2\r\n$4\r\npong\r\n$0\r\n\r\n"

// TestUncountedSubscriberIsClosed isolates the node of a subscriber. Each count waits until that node has closed the subscriber, and
// no longer than 5 s. Later counts don't wait.
func TestUncountedSubscriberIsClosed(t *testing.T) {
	for name, ends := range map[string][2]int{"follower, asked at the leader": {1, 0}, "follower, asked at a follower": {1, 2}, "leader": {0, 1}} {
		t.Run(name, func(t *testing.T) {
			withMembers(t, 3, func(t *testing.T, leader *member, followers []*member) {
				all := append([]*member{leader}, followers...)
				away, asked := all[ends[0]], all[ends[1]]
				holder := away.subscriber(t)
				<-time.After(5 * time.Second)
				holder.want("PING", subscriberPong)
				away.isolated.Store(true)
				began, done := time.Now(), make(chan bool)
				for command, empty := range emptyCounts {
					p := pipePeer(t, asked.clients)
					go func() {
						defer func() { done <- true }()
						got := p.do(command)
						if left := len(away.front.Load().conns.matching(isSubscriber)); got != empty || left > 0 || time.Since(began) > 5*time.Second {
							t.Errorf("%s: %q after %v, with %d subscribers on the isolated node", command, got, time.Since(began), left)
						}
					}()
				}
				for range emptyCounts {
					<-done
				}
				holder.closed()
				began = time.Now()
				pipePeer(t, asked.clients).want("PUBSUB NUMPAT", ":0\r\n")
				if time.Since(began) > 100*time.Millisecond {
					t.Errorf("a later count took %v", time.Since(began))
				}
				if got := pipePeer(t, away.clients).do("PUBSUB NUMPAT"); !strings.HasPrefix(got, "-CLUSTERDOWN") {
					t.Errorf("the isolated node counts %q", got)
				}
				away.isolated.Store(false)
				eventually(t, func() bool { return away.node.Ready() == nil })
				away.subscriber(t)
				pipePeer(t, asked.clients).want("PUBSUB NUMPAT", ":1\r\n")
			})
		})
	}
}

// TestSubscriberOutlastsShortFaults checks that an election and a partition of 2.5 s close no subscriber, and hide none from a count.
func TestSubscriberOutlastsShortFaults(t *testing.T) {
	withMembers(t, 3, func(t *testing.T, leader *member, followers []*member) {
		holder, rival := followers[0].subscriber(t), pipePeer(t, followers[1].clients)
		for _, away := range []*member{followers[0], leader} {
			away.isolated.Store(true)
			time.AfterFunc(2500*time.Millisecond, func() { away.isolated.Store(false) })
			rival.want("PUBSUB NUMPAT", ":1\r\n")
			<-time.After(6 * time.Second)
			holder.want("PING", subscriberPong)
		}
	})
}

// TestPausedNodeClosesSubscribersFirst lets the clock of a node jump, as after a pause. Whatever runs first afterwards, the subscriber
// receives nothing more.
func TestPausedNodeClosesSubscribersFirst(t *testing.T) {
	for name, first := range map[string]func(*testing.T, *member, *peer){
		"the renewal": func(*testing.T, *member, *peer) {},
		"a command":   func(_ *testing.T, _ *member, holder *peer) { holder.write("PING\r\n") },
		"a message": func(_ *testing.T, m *member, _ *peer) {
			m.front.Load().Events([]fsm.Event{{Kind: fsm.Published, Key: "door", Payload: "hello"}})
		},
		"another subscriber": func(t *testing.T, m *member, _ *peer) { m.subscriber(t).want("PING", subscriberPong) },
	} {
		t.Run(name, func(t *testing.T) {
			withMembers(t, 3, func(t *testing.T, leader *member, followers []*member) {
				for _, m := range []*member{leader, followers[0]} {
					holder := m.subscriber(t)
					m.paused.Add(int64(4 * time.Second))
					first(t, m, holder)
					holder.c.SetDeadline(time.Now().Add(time.Second))
					if got := holder.closed(); got != "" {
						t.Errorf("the subscriber received %q", got)
					}
				}
			})
		})
	}
}

func TestSingleNodeKeepsSubscribersAfterAPause(t *testing.T) {
	withMembers(t, 1, func(t *testing.T, m *member, _ []*member) {
		holder := m.subscriber(t)
		m.paused.Add(int64(time.Hour))
		holder.want("PING", subscriberPong)
		<-time.After(5 * time.Second)
		holder.want("PING", subscriberPong)
	})
}
