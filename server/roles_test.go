package server

import (
	"errors"
	"io"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/redfence/redfence/server/replica"
	"github.com/redfence/redfence/tests/bubble"
)

const (
	asDotnet    = "CLIENT SETINFO lib-name SE.Redis"
	asOldDotnet = "CONFIG GET slave-read-only"
	subscribes  = "SUBSCRIBE __Booksleeve_MasterChanged"
	reconfigure = "3\r\n$7\r\nmessage\r\n$26\r\n__Booksleeve_MasterChanged\r\n$1\r\n*\r\n"
)

// roleScene is node n1 in virtual time. At first it follows n2.
type roleScene struct {
	*testServer
	t    *testing.T
	ln   *pipeListener
	term uint64
}

func inRoleScene(t *testing.T, mode string, test func(s *roleScene)) {
	t.Run(mode, func(t *testing.T) {
		bubble.Test(t, func(t *testing.T) {
			ts, ln := servePipes(t, Config{RedisMode: mode})
			defer stop(t, ts)
			s := &roleScene{ts, t, ln, 1}
			s.set("n2", -1)
			test(s)
		})
	})
}

// set sets the leader, and the time since n2 has answered n1.
func (s *roleScene) set(leader string, heard time.Duration) {
	s.fake.setStatus(replica.Status{Node: "n1", Leader: leader, Term: s.term, Members: []replica.MemberStatus{
		{Node: "n1", Voter: true, Client: "10.0.0.1:6379"}, {Node: "n2", Voter: true, Client: "10.0.0.2:6379", Heard: heard},
	}})
}

func (s *roleScene) greet(commands ...string) *peer {
	p := pipePeer(s.t, s.ln)
	for _, command := range commands {
		p.do(command)
	}
	return p
}

func (p *peer) wantRole(role string) *peer {
	p.t.Helper()
	if got := p.do("INFO replication"); !strings.Contains(got, "\nrole:"+role) {
		p.t.Fatalf("want the role %s: %q", role, got)
	}
	return p
}

// during checks all that arrives within d. "EOF" stands for the end of the connection.
func (p *peer) during(d time.Duration, want string) {
	p.t.Helper()
	p.c.SetReadDeadline(time.Now().Add(d))
	defer p.c.SetReadDeadline(time.Time{})
	got, err := io.ReadAll(p.br)
	if !errors.Is(err, os.ErrDeadlineExceeded) {
		got = append(got, "EOF"...)
	}
	if string(got) != want {
		p.t.Fatalf("within %v: got %q, want %q", d, got, want)
	}
}

// TestNoMasterWithoutQuorum checks that StackExchange.Redis takes a node for a replica exactly as long as it has no quorum.
func TestNoMasterWithoutQuorum(t *testing.T) {
	for _, mode := range []string{RedisModeAuto, RedisModeStandalone} {
		inRoleScene(t, mode, func(s *roleScene) {
			for _, greeting := range []string{asDotnet, asOldDotnet} {
				s.loseLeader(time.Second, replica.ErrNoLeader) // an election
				early := s.greet(greeting).wantRole("master")
				s.loseLeader(time.Minute, replica.ErrNoLeader)
				s.greet("CLIENT SETINFO lib-name rueidis").wantRole("master")
				s.greet(greeting).wantRole("slave").during(1100*time.Millisecond, "EOF") // for a load balancer
				p := s.greet(greeting).wantRole("slave")
				p.want("GET __Booksleeve_TieBreak", noLeader)
				p.during(500*time.Millisecond, "") // the driver reconnects without a pause
				s.findLeader()
				p.during(60*time.Millisecond, "EOF")
				s.greet(greeting).wantRole("master").during(time.Minute, "")
				early.wantRole("master")
			}
		})
	}
}

// TestSeatsAndSocketStayMasters checks the ports whose clients have no other node to go to.
func TestSeatsAndSocketStayMasters(t *testing.T) {
	ts, _ := serveThree(t, Config{})
	ts.loseLeader(time.Minute, replica.ErrNoLeader)
	for _, p := range []*peer{dial(t, ts.listen(t, 1)), dialUnixSocket(t, ts)} {
		p.do(asDotnet)
		p.wantRole("master")
	}
}

// TestSilentMemberIsReported checks which connections are asked to reconfigure, and for how long.
func TestSilentMemberIsReported(t *testing.T) {
	inRoleScene(t, RedisModeAuto, func(s *roleScene) {
		commands := s.greet(asDotnet, "ACL SETUSER team on >pw +@lock ~team:*").wantRole("master")
		wanted := map[*peer]string{
			s.greet("HELLO 3", asDotnet):                   ">" + reconfigure,
			s.greet(subscribes):                            "*" + reconfigure,
			s.greet("AUTH team pw", asDotnet, subscribes):  "*" + reconfigure,
			s.greet("AUTH team pw", subscribes):            "",
			s.greet(subscribes, "UNSUBSCRIBE"):             "",
			s.greet("HELLO 3", asOldDotnet):                "",
			s.greet(asDotnet, subscribes, "UNSUBSCRIBE"):   "",
			s.greet(asDotnet, subscribes, "RESET"):         "",
			s.greet("SUBSCRIBE app:" + reconfigureChannel): "",
			s.greet(asDotnet, subscribes, "UNSUBSCRIBE x"): "*" + reconfigure,
			s.greet("PSUBSCRIBE *"):                        "",
		}
		for heard, messages := range map[time.Duration]int{0: 0, 2 * time.Second: 2, 7 * time.Second: 2, time.Minute: 0} {
			s.set("n1", heard)
			commands.during(2010*time.Millisecond, "")
			for p, want := range wanted {
				p.during(time.Millisecond, strings.Repeat(want, messages))
			}
		}
	})
}

// TestTransferLeavesDriverAMaster checks both sides of a transfer: the driver learns of the new master first, and loses no connection
// that it still writes to. A driver that doesn't ask loses the former master first.
func TestTransferLeavesDriverAMaster(t *testing.T) {
	for _, mode := range []string{RedisModeReplicated, RedisModeCluster} {
		inRoleScene(t, mode, func(s *roleScene) {
			p, deaf := s.greet("HELLO 3", asDotnet).wantRole("slave"), s.greet(asOldDotnet).wantRole("slave")
			other := s.greet("CLIENT SETINFO lib-name redis-py").wantRole("slave")
			s.LeaderChanged()
			s.loseLeader(time.Millisecond, replica.ErrNoLeader)
			other.wantRole("master") // the substitute
			s.set("n1", time.Second)
			time.AfterFunc(110*time.Millisecond, s.findLeader)
			p.write("ROLE\r\n")
			p.during(100*time.Millisecond, "")
			p.begins("", "*3\r\n$6\r\nmaster")
			p.during(60*time.Millisecond, "") // n2 may still answer as a master
			s.set("n1", 0)
			p.during(60*time.Millisecond, ">"+reconfigure)
			p.wantRole("master")
			deaf.during(2100*time.Millisecond, "")
			deaf.during(300*time.Millisecond, "EOF")
			p.during(time.Minute, ">"+reconfigure)

			deaf = s.greet(asOldDotnet).wantRole("master")
			other.wantRole("master")
			s.loseLeader(time.Millisecond, replica.ErrNoLeader)
			p.during(100*time.Millisecond, "")
			s.term++
			s.set("", -1)
			p.during(time.Second, "")
			s.set("n2", -1)
			s.findLeader()
			p.during(time.Second, "")
			asked := time.Now()
			p.wantRole("slave")
			if time.Since(asked) < 100*time.Millisecond {
				s.t.Error("the former master's role can overtake the new master's")
			}
			deaf.during(900*time.Millisecond, "EOF")
			p.during(time.Millisecond, "EOF") // for a load balancer
			other.wantRole("slave")
		})
	}
}

// TestRoleChangeEndsConnections checks that drivers reconnect without the delay of a transfer if the former leader is dead or cut off.
func TestRoleChangeEndsConnections(t *testing.T) {
	inRoleScene(t, RedisModeReplicated, func(s *roleScene) {
		p := s.greet("HELLO 3", asDotnet).wantRole("slave")
		s.set("n1", time.Second)
		p.during(400*time.Millisecond, "EOF")
		p = s.greet(asDotnet).wantRole("master")
		s.loseLeader(time.Second, replica.ErrNoLeader)
		p.during(250*time.Millisecond, "EOF")
	})
}
