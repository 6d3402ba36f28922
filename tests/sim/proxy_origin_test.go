package sim

import (
	"net"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/redfence/redfence/internal/origin"
	"github.com/redfence/redfence/internal/testenv/resptest"
)

// lookUpWorker finds the same process for each client.
func lookUpWorker(conns []net.Conn) []origin.Process {
	return slices.Repeat([]origin.Process{{PID: "7", Program: "worker", OSUser: "app"}}, len(conns))
}

// The fields of a reply that name a client of the scene's proxy.
const shownHost, shownProcess = "proxy-host app_10.0.1.1 client-socket 10.0.1.100:", "client-pid 7 client-program worker client-os-user app"

// reportTime is more than a process takes to reach all nodes.
const reportTime = 2500 * time.Millisecond

func TestEachNodeKnowsTheProcessesAfterAMove(t *testing.T) {
	withSubscriptions(t, func(s *scene) {
		sleeper, operator := s.connect(), s.connect()
		sleeper.do("SUBSCRIBE redisson_lock__channel:{door}", "[subscribe")
		time.Sleep(reportTime)
		s.first.crash()
		operator.do("SET door holder NX", "OK")
		s.first.start()
		time.Sleep(2 * reportTime)
		for _, n := range s.nodes {
			w := s.dial("10.0.2.1", n.addr)
			w.contains("LOCK.CONTENTION NAME door", shownHost, shownProcess+" how subscribes")
			w.contains("REDFENCE STATUS", "host app_10.0.1.1 addr 10.0.1.1:", "version test node "+s.proxy.node().id+" clients 2", "last_move_cause down")
		}
		operator.do("LOCK.BREAK door", "1")
		operator.contains("ACL LOG", "lock.break door", shownHost, shownProcess)
		operator.contains("CLIENT LIST", "client-pid=7 client-program=worker")
		operator.send("CLIENT INFO")
		if got := operator.read(); strings.Contains(got, "client-pid") {
			s.t.Errorf("drivers refuse further fields in CLIENT INFO: %s", got)
		}
	})
}

func TestNodesForgetAProxy(t *testing.T) {
	withProxy(t, func(s *scene) {
		time.Sleep(reportTime)
		s.admin.contains("REDFENCE STATUS", "clients 0 last_move_ms nil")
		s.proxy.kill()
		time.Sleep(3 * reportTime)
		s.admin.contains("REDFENCE STATUS", "proxies []")
	})
}

func TestReportsOfAProxyAreText(t *testing.T) {
	withProxy(t, func(s *scene) {
		probe := s.dial("10.0.2.2", s.first.addr)
		about := `PROXY {"ID":"x","Host":"a b\n\u001b[2J` + strings.Repeat("x", 999) + `"}`
		if _, err := probe.Write([]byte(resptest.Command("RELAY", "READY", about))); err != nil {
			s.t.Fatal(err)
		}
		time.Sleep(time.Second)
		s.dial("10.0.2.1", s.first.addr).contains("REDFENCE STATUS", "host a_b__[2J"+strings.Repeat("x", origin.WordMax-8)+" addr 10.0.2.2:")
	})
}
