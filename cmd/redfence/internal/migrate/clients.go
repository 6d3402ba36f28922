package migrate

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/redfence/redfence/cmd/redfence/internal/operator"
	"github.com/redfence/redfence/cmd/redfence/internal/terminal"
	"github.com/redfence/redfence/fsm"
	"github.com/redfence/redfence/fsm/reply"
	"github.com/redfence/redfence/internal/address"
	"github.com/redfence/redfence/internal/model"
)

// otherClients describes the other connections to a server's keys, or returns "" if there are none.
func (m *migration) otherClients(s *server) (string, error) {
	clients, err := m.clientsOfAllNodes(s)
	if err == nil && len(clients) > 0 && operator.Pause(s.ctx) == nil { // a server lists a closed connection a moment longer
		clients, err = m.clientsOfAllNodes(s)
	}
	if err != nil || len(clients) == 0 {
		return "", err
	}
	return fmt.Sprintf("the %s has %s, such as %s", s.role, terminal.Plural(int64(len(clients)), "other connection"), clients[0]), nil
}

// clientsOfAllNodes is clients for a whole cluster, in which each node serves the same keys. It warns of a node that it can't ask.
func (m *migration) clientsOfAllNodes(s *server) ([]string, error) {
	clients, err := s.clients(m.allowedUsers)
	if err != nil || !s.isRedfence() {
		return clients, err
	}
	status, err := s.do("redfence", "status")
	for _, member := range model.ParseMembers(field(status, "members")) {
		ports := append([]string{member.Client}, member.Seats...)
		if member.Node == s.info["node_id"] || s.seat() >= len(ports) {
			continue
		}
		more, err := s.clientsOfPeer(member.Node, ports[s.seat()], m.allowedUsers)
		if err != nil && s.ctx.Err() == nil {
			m.warn(fmt.Sprintf("the connections of node %s were not checked: %v", member.Node, err))
		}
		clients = append(clients, more...)
	}
	return clients, err
}

func (s *server) clientsOfPeer(node, addr string, allowedUsers []string) ([]string, error) {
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
	return peer.clients(allowedUsers)
}

// clients describes the other connections of one process, except those of allowed users and of users without any command. For a seat it
// looks only at that port.
func (s *server) clients(allowedUsers []string) (clients []string, err error) {
	replies, err := s.doAll([]command{{"client", "id"}, {"client", "list"}})
	if err != nil {
		return nil, err
	}
	var self map[string]string
	var others []map[string]string
	for line := range strings.Lines(replies[1].Str) {
		if c := pairs(strings.TrimSpace(line), " ", "="); c["id"] == strconv.FormatInt(replies[0].Int, 10) {
			self = c
		} else {
			others = append(others, c)
		}
	}
	harmless := map[string]bool{}
	for _, c := range others {
		user := c["user"]
		if _, known := harmless[user]; !known {
			rules, _ := s.do("acl", "getuser", user) // after an error the user counts
			harmless[user] = slices.Contains(allowedUsers, user) || field(rules, "commands").Str == "-@all"
		}
		if !harmless[user] && (s.seat() == 0 || address.Port(c["laddr"]) == address.Port(self["laddr"])) {
			clients = append(clients, fmt.Sprintf("addr=%s laddr=%s name=%s user=%s cmd=%s", c["addr"], c["laddr"], c["name"], user, c["cmd"]))
		}
	}
	return clients, nil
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
