package compat_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/redfence/redfence/internal/testenv"
	"github.com/redfence/redfence/internal/testenv/redisserver"
	"github.com/redfence/redfence/tests/internal/process"
	"github.com/redfence/redfence/tests/internal/relay"
)

// redisDownAfter is the time in milliseconds after which Redis takes a server for failed. It is far below Redis's defaults, so that a
// client that misses a bound does so by its own fault.
const redisDownAfter = 1000

// redisServers are real Redis on three machines. The master is on machine 0, and its replica on machine 1.
type redisServers struct {
	t       *testing.T
	fronts  []*relay.Machine
	procs   [3][]*redisProcess
	locking []*redisProcess // the master and its replica
}

// redisProcess is a redis-server or a Sentinel.
type redisProcess struct {
	*redisserver.Server
	client *redis.Client
}

// sourceOf returns the IP address that the connections of a machine's servers come from.
func sourceOf(machine int) string { return fmt.Sprintf("127.0.1.%d", machine+1) }

func startRedisFor(t *testing.T, mode string, mapped bool) servers {
	s := &redisServers{t: t}
	t.Cleanup(func() { killAll(s, 0) })
	if mode == bySentinels {
		s.startSentinels(mapped)
	} else {
		s.startCluster(mapped)
	}
	process.Until(t, "the replica follows the master", func() bool {
		return strings.Contains(s.locking[1].client.Info(t.Context(), "replication").Val(), "master_link_status:up")
	})
	return s
}

// add prepares a process on a machine. config has lines of redis.conf.
func (s *redisServers) add(machine int, port relay.Port, config string, args ...string) *redisProcess {
	config = fmt.Sprintf("bind-source-addr %s\nprotected-mode no\n%s", sourceOf(machine), config)
	for _, l := range failoverLibraries() {
		config += fmt.Sprintf("user %s on >%s ~* &* +@all\n", l.slug(), l.password())
	}
	args = append([]string{testenv.WriteFile(s.t, s.t.TempDir(), "redis.conf", config)}, args...)
	p := &redisProcess{redisserver.New(s.t, "redis-server", port.Inner, args...), process.NewClient(port.Inner)}
	s.t.Cleanup(func() { p.client.Close() })
	s.procs[machine] = append(s.procs[machine], p)
	return p
}

// dataConfig is for a server that keeps its keys over a restart, and that replicas and Sentinels know by its outer port.
func dataConfig(port relay.Port) string {
	return "appendonly yes\nrepl-diskless-sync-delay 0\nreplica-announce-ip 127.0.0.1\nreplica-announce-port " + portOf(port.Outer) + "\n"
}

// startSentinels starts a Sentinel on each machine, the master and the replica.
func (s *redisServers) startSentinels(mapped bool) {
	data := []relay.Port{newPort(s.t, mapped), newPort(s.t, mapped)}
	master := "127.0.0.1 " + portOf(data[0].Outer)
	s.locking = []*redisProcess{s.add(0, data[0], dataConfig(data[0])), s.add(1, data[1], dataConfig(data[1])+"replicaof "+master+"\n")}
	var sentinels []*redisProcess
	for i := range s.procs {
		port := newPort(s.t, mapped)
		sentinels = append(sentinels, s.add(i, port, fmt.Sprintf(`sentinel monitor mymaster %s 2
sentinel known-replica mymaster 127.0.0.1 %s
sentinel down-after-milliseconds mymaster %d
sentinel failover-timeout mymaster %d
sentinel announce-ip 127.0.0.1
sentinel announce-port %s
`, master, portOf(data[1].Outer), redisDownAfter, 3*redisDownAfter, portOf(port.Outer)), "--sentinel"))
		s.fronts = append(s.fronts, relay.New(append([]relay.Port{port}, data[min(i, 2):min(i+1, 2)]...)...))
	}
	s.restart(0, 1, 2)
	for _, p := range sentinels {
		process.Until(s.t, "the Sentinels know one another", func() bool {
			return strings.Contains(p.client.Info(s.t.Context(), "sentinel").Val(), "status=ok,address="+data[0].Outer+",slaves=1,sentinels=3")
		})
	}
}

// startCluster starts a master on each machine, and the replica. The masters of machines 1 and 2 have one slot each, which lets them vote.
func (s *redisServers) startCluster(mapped bool) {
	var ports [3][]relay.Port
	var nodes []*redisProcess
	for _, machine := range []int{0, 1, 2, 1} {
		port, bus := newPort(s.t, mapped), newPort(s.t, mapped)
		ports[machine] = append(ports[machine], port, bus)
		nodes = append(nodes, s.add(machine, port, dataConfig(port)+fmt.Sprintf(`cluster-enabled yes
cluster-node-timeout %d
cluster-replica-validity-factor 0
cluster-port %s
cluster-announce-ip 127.0.0.1
cluster-announce-port %s
cluster-announce-bus-port %s
`, redisDownAfter, portOf(bus.Inner), portOf(port.Outer), portOf(bus.Outer))))
	}
	for _, p := range ports {
		s.fronts = append(s.fronts, relay.New(p...))
	}
	s.restart(0, 1, 2)
	s.locking = []*redisProcess{nodes[0], nodes[3]}
	for i, slots := range [][2]int{{2, 16383}, {1, 1}, {0, 0}} {
		s.until(nodes[i], "CLUSTER", "SET-CONFIG-EPOCH", i+1)
		s.until(nodes[i], "CLUSTER", "ADDSLOTSRANGE", slots[0], slots[1])
	}
	for _, p := range nodes[1:] {
		s.until(p, "CLUSTER", "MEET", "127.0.0.1", portOf(ports[0][0].Outer), portOf(ports[0][1].Outer))
	}
	s.until(nodes[3], "CLUSTER", "REPLICATE", s.until(nodes[0], "CLUSTER", "MYID"))
	for _, p := range nodes {
		process.Until(s.t, "the cluster has formed", func() bool {
			return strings.Contains(p.client.ClusterInfo(s.t.Context()).Val(), "cluster_state:ok") &&
				strings.Contains(p.client.ClusterNodes(s.t.Context()).Val(), "slave")
		})
	}
}

// until repeats a command until it succeeds, and returns its reply.
func (s *redisServers) until(p *redisProcess, command ...any) (reply any) {
	process.Until(s.t, fmt.Sprintf("Redis accepts %v", command), func() bool {
		var err error
		reply, err = p.client.Do(s.t.Context(), command...).Result()
		return err == nil
	})
	return reply
}

func (s *redisServers) machines() []*relay.Machine { return s.fronts }

func (s *redisServers) master() int { return 0 }

// demote does nothing: Redis keeps no client on a replica, so the death of a client's node is always that of the master.
func (s *redisServers) demote(int) {}

func (s *redisServers) kill(machine int) {
	if machine < len(s.fronts) {
		s.fronts[machine].Close()
	}
	for _, p := range s.procs[machine] {
		p.Kill()
	}
}

func (s *redisServers) restart(machines ...int) {
	for _, i := range machines {
		for _, p := range s.procs[i] {
			p.Start()
		}
		openPorts(s.t, s.fronts[i])
	}
}

func (s *redisServers) isolate(machine int) {
	// Replication is asynchronous, and the comparison is about clients: the replica gets the holders' locks first.
	const mark = namePrefix + "replicated"
	s.until(s.locking[0], "SET", mark, 1)
	process.Until(s.t, "the replica has all locks", func() bool { return len(s.locking[1].client.Keys(s.t.Context(), mark).Val()) > 0 })
	for _, other := range others(machine) {
		s.fronts[machine].Refuse(sourceOf(other))
		s.fronts[other].Refuse(sourceOf(machine))
	}
}

func (s *redisServers) silence(machine int) {
	for _, p := range s.procs[machine] {
		p.Stop()
	}
	if err := s.fronts[machine].Silence(); err != nil {
		s.t.Fatal(err)
	}
}

func (s *redisServers) set(machine int, name string, lease time.Duration) bool {
	return s.locking[machine].client.Set(s.t.Context(), name, "control", lease).Err() == nil
}

func (s *redisServers) holder(machine int, name string) string {
	return ownerOf(s.t, s.locking[machine].client, name)
}
