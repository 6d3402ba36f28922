package migrate

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"math"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/redfence/redfence/cmd/redfence/internal/operator"
	"github.com/redfence/redfence/cmd/redfence/internal/terminal"
	"github.com/redfence/redfence/fsm"
	"github.com/redfence/redfence/fsm/reply"
	"github.com/redfence/redfence/internal/address"
	"github.com/redfence/redfence/server/model"
)

// connection has the fields of a line of CLIENT LIST.
type connection map[string]string

var sentinelName = regexp.MustCompile(`^sentinel-[0-9a-f]{8}-(cmd|pubsub)$`)

// isForFailover reports whether the connection is that of a replica or a Sentinel, which take no locks.
func (c connection) isForFailover() bool {
	return strings.Contains(c["flags"], "S") || sentinelName.MatchString(c["name"])
}

// user returns the connection's user. Redis 5 names none.
func (c connection) user() string { return cmp.Or(c["user"], defaultUser) }

// String returns the fields that identify the client.
func (c connection) String() string {
	return fmt.Sprintf("addr=%s laddr=%s name=%s user=%s cmd=%s", c["addr"], c["laddr"], c["name"], c.user(), c["cmd"])
}

// otherClients describes the other connections to a server's keys, or returns "" if there are none. After an error there may be more.
func (m *migration) otherClients(s *server) (string, error) {
	clients, err := m.clientsOfAllNodes(s)
	if len(clients) > 0 && operator.Pause(s.ctx) == nil { // a server lists a closed connection a moment longer
		clients, err = m.clientsOfAllNodes(s)
	}
	if len(clients) == 0 {
		return "", err
	}
	return fmt.Sprintf("the %s has %s, such as %s", s.role, terminal.Plural(int64(len(clients)), "other connection"), clients[0]), err
}

// clientsOfAllNodes is clients for a whole cluster, in which each node serves the same keys. It warns of a node that it can't ask.
func (m *migration) clientsOfAllNodes(s *server) ([]connection, error) {
	clients, err := m.clients(s)
	if err != nil || !s.isRedfence() {
		return clients, err
	}
	status, err := s.do("redfence", "status")
	for _, member := range model.ParseMembers(field(status, "members")) {
		ports := append([]string{member.Client}, member.Seats...)
		if member.Node == s.info["node_id"] || s.seat() >= len(ports) {
			continue
		}
		more, err := m.clientsOfPeer(s, member.Node, ports[s.seat()])
		if err != nil && s.ctx.Err() == nil {
			m.warn(fmt.Sprintf("the connections of node %s were not checked: %v", member.Node, err))
		}
		clients = append(clients, more...)
	}
	return clients, err
}

func (m *migration) clientsOfPeer(s *server, node, addr string) ([]connection, error) {
	ctx, cancel := context.WithTimeout(s.ctx, peerTimeout)
	defer cancel()
	e := s.endpoint
	e.addr = address.Plain(addr)
	peer, err := dial(ctx, e)
	if err != nil {
		return nil, err
	}
	if peer.id() != s.id() || peer.info["node_id"] != node || peer.seat() != s.seat() {
		return nil, peer.explain(errors.New("another server answers at its advertised address"))
	}
	return m.clients(peer)
}

// clients returns the other connections of one process, except those of replicas, Sentinels, allowed users and users without any command.
// For a seat it looks only at that port.
func (m *migration) clients(s *server) (clients []connection, err error) {
	self, others, err := s.connections()
	harmless := map[string]bool{}
	for _, c := range others {
		user := c.user()
		if _, known := harmless[user]; !known {
			rules, _ := s.do("acl", "getuser", user) // after an error the user counts
			harmless[user] = slices.Contains(m.allowedUsers, user) || hasNoCommand(rules)
		}
		if !c.isForFailover() && !harmless[user] && (s.seat() == 0 || address.Port(c["laddr"]) == address.Port(self["laddr"])) {
			clients = append(clients, c)
		}
	}
	return clients, err
}

// connections returns the lines of CLIENT LIST: the command's own connection, and the other connections.
func (s *server) connections() (self connection, others []connection, err error) {
	id, _ := s.do("client", "id")
	list, err := s.do("client", "list")
	self, others = parseConnections(list.Str, id.Int)
	return self, others, err
}

// parseConnections finds the own connection in a list by its id. The id is 0 if CLIENT ID is denied: then it takes the one that
// sent CLIENT LIST last. That one's idle time can be 1, since Redis counts whole seconds.
func parseConnections(list string, id int64) (self connection, others []connection) {
	leastIdle := math.MaxInt
	for line := range strings.Lines(list) {
		c := pairs(strings.TrimSpace(line), " ", "=")
		idle, _ := strconv.Atoi(c["idle"])
		hasListed := c["cmd"] == "client|list" || c["cmd"] == "client" // Redis 6 names no subcommand
		if c["id"] == strconv.FormatInt(id, 10) || id == 0 && hasListed && idle <= leastIdle {
			self, leastIdle = c, idle
		}
		others = append(others, c)
	}
	return self, slices.DeleteFunc(others, func(c connection) bool { return maps.Equal(c, self) })
}

// hasNoCommand reports whether a reply of ACL GETUSER permits no command, not even in a selector.
func hasNoCommand(rules reply.Value) bool {
	hasSome := func(v reply.Value) bool { return field(v, "commands").Str != "-@all" }
	return !hasSome(rules) && !slices.ContainsFunc(field(rules, "selectors").Elems, hasSome)
}

// sourceWrites returns how many writes and scripts the source has executed. That reveals clients which connect for each request.
// It returns 0 if the count would include permitted clients: those of allowed users, or of the node's other seats.
func (m *migration) sourceWrites() (n int, err error) {
	if len(m.allowedUsers) > 0 || m.from.seat() != 0 {
		return 0, nil
	}
	stats, err := m.from.readInfo("commandstats")
	for _, spec := range fsm.Table() {
		if spec.Has(fsm.Write) || spec.Has(fsm.Script) {
			calls, _ := strconv.Atoi(pairs(stats["cmdstat_"+spec.Name], ",", "=")["calls"])
			n += calls
		}
	}
	return n, err
}

// field returns the value of a name in a flat list of pairs, or null.
func field(v reply.Value, name string) reply.Value {
	for pair := range slices.Chunk(v.Elems, 2) {
		if pair[0].Str == name {
			return pair[1]
		}
	}
	return reply.Null
}
