package sim

import (
	"fmt"
	"testing"
	"time"

	"github.com/redfence/redfence/internal/testenv/simnet"
)

// leave runs a pipeline on a connection of its own, and returns the socket that it leaves.
func (s *scene) leave(pipeline, want string) *nodeConn {
	time.Sleep(time.Second) // earlier spares end
	w := s.connect()
	w.do(pipeline, want)
	w.Close()
	time.Sleep(10 * time.Millisecond)
	return s.proxy.lastLink.Load()
}

func (s *scene) expectSocket(socket *nodeConn, reused bool) {
	s.t.Helper()
	if (s.proxy.lastLink.Load() == socket) != reused {
		s.t.Errorf("the socket is reused: %t", !reused)
	}
}

func TestSparePassesNothingOn(t *testing.T) {
	withPools(t, map[string]func(s *scene){
		"settings": func(s *scene) {
			spare := s.leave("HELLO 3 SETNAME old; SELECT 1; SET k v", "[; OK; OK")
			w := s.connect()
			w.do("CLIENT GETNAME; EXISTS k", "nil; 0")
			w.contains("CLIENT INFO", " db=0 ", " resp=2")
			s.expectSocket(spare, true)
		},
		"login": func(s *scene) {
			s.admin.do("ACL SETUSER default resetpass >secret", "OK")
			spare := s.leave("AUTH secret; SET k v", "OK; OK")
			s.connect().do("GET k; AUTH wrong; GET k; AUTH secret; GET k", "-NOAUTH; -WRONGPASS; -NOAUTH; OK; v")
			s.expectSocket(spare, true)
		},
		"seat": func(s *scene) {
			spare := s.leave("SET k v; DEL k", "OK; 1")
			s.dial("10.0.1.100", s.proxy.host+":6381").do("SET k v", "OK")
			s.expectSocket(spare, true)
			s.dial("10.0.1.100", s.proxy.host+":6382").do("SET k w NX", "OK")
		},
		"id": func(s *scene) {
			old, w := s.connect(), s.connect()
			old.send("CLIENT ID")
			id := old.read()
			old.Close()
			time.Sleep(10 * time.Millisecond)
			w.do("PING", "PONG")
			w.do("CLIENT KILL ID "+id+" SKIPME no; PING", "0; PONG")
		},
		"transaction": func(s *scene) {
			spare := s.leave("MULTI; SET k v", "OK; QUEUED")
			s.connect().do("EXEC; EXISTS k", "-ERR EXEC without MULTI; 0")
			s.expectSocket(spare, false)
		},
	})
}

func TestSpareEnds(t *testing.T) {
	withPools(t, map[string]func(s *scene){
		"without a client": func(s *scene) {
			spare := s.leave("INCR n", "1")
			time.Sleep(time.Second)
			if _, err := spare.Conn.Write(nil); err == nil {
				s.t.Error("the socket is open")
			}
		},
		"of age": func(s *scene) {
			sockets := map[*nodeConn]bool{}
			for n := range 300 {
				w := s.connect()
				w.do("INCR n", fmt.Sprint(n+1))
				w.Close()
				sockets[s.proxy.lastLink.Load()] = true
				time.Sleep(300 * time.Millisecond)
			}
			if len(sockets) != 2 {
				s.t.Errorf("%d sockets in 90 s", len(sockets))
			}
		},
		"by its node": func(s *scene) {
			operator := s.dial("10.0.2.1", s.first.addr)
			s.leave("INCR n", "1")
			operator.do("CLIENT KILL TYPE normal", "")
			s.within(100*time.Millisecond, func() { s.connect().do("INCR n", "2") })
		},
		"with its route": func(s *scene) {
			s.leave("INCR n", "1")
			s.hold(simnet.Requests | simnet.Replies)
			s.within(200*time.Millisecond, func() { s.connect().do("INCR n", "2") })
		},
	})
}
