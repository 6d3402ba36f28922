package sim

import (
	"bufio"
	"net"
	"testing"
	"time"
)

// unbuffered connects a client to which the proxy can write only while it reads.
func (s *scene) unbuffered() *wire {
	near, far := net.Pipe()
	s.t.Cleanup(func() { near.Close() })
	go s.proxy.Serve(listenerOf(far), 0, nil)
	w := &wire{near, s.t, bufio.NewReader(near)}
	w.do("PING", "PONG")
	return w
}

// TestUnreadRepliesHoldUpNoWrite: a client writes a shared key and doesn't read. The cases name the source of its reply.
func TestUnreadRepliesHoldUpNoWrite(t *testing.T) {
	behindOthers := func(pipeline, want string) func(s *scene) {
		return func(s *scene) {
			others, idle := []*wire{s.unbuffered(), s.unbuffered()}, s.unbuffered()
			sendAll(others, "SET other# 1")
			idle.send(pipeline)
			expectAll(others, "OK")
			s.within(100*time.Millisecond, func() { others[0].do("INCR n", "2") })
			idle.expect(want)
		}
	}
	withPools(t, map[string]func(s *scene){
		"the node":            behindOthers("GET n; INCR n", "nil; 1"),
		"a pool":              behindOthers("SET k v; INCR n", "OK; 1"),
		"a pool and the node": behindOthers("SET k v; "+longReply+" 0; INCR n", "OK; xxx; 1"),
		"the proxy": func(s *scene) {
			other, idle := s.connect(), s.unbuffered()
			for _, n := range s.nodes {
				s.net.Cut(s.proxy.host, n.host)
			}
			time.Sleep(time.Second)
			idle.send("SET n 1")
			time.Sleep(10 * time.Second)
			for _, n := range s.nodes {
				s.net.Mend(s.proxy.host, n.host)
			}
			time.Sleep(10 * time.Second)
			s.within(100*time.Millisecond, func() { other.do("SET n 2", "OK") })
			idle.expect("-ERR outcome unknown")
		},
	})
}
