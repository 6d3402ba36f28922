package cluster

import (
	"cmp"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/redfence/redfence/cmd/redfence/internal/settings"
	"github.com/redfence/redfence/cmd/redfence/internal/terminal"
	"github.com/redfence/redfence/internal/address"
)

// The settings file that cluster add and cluster replace print for --print-config.

// writeConfig writes the settings file of a node without data. s has the settings of a member.
func writeConfig(w io.Writer, st *Status, m *Member, s *settings.Join) error {
	from := st.Member(s.Node)
	if from == nil {
		return fmt.Errorf("%s is not a member of the cluster: set --addr to a member's address", terminal.Safe(s.Node))
	}
	values := addressesFor(m, from, s)
	for name, value := range s.Flags {
		if slices.Contains(settings.OwnFileFlags, name) {
			value = renamed(value, s.Node, m.Node)
		}
		values[name] = value
	}
	if m.Priority > 0 {
		values[settings.PriorityFlag] = fmt.Sprint(m.Priority)
	}
	values["cluster"] = clusterList(st, m)
	doc := &yaml.Node{Kind: yaml.MappingNode, HeadComment: configNote(m, s)}
	values["node-id"] = m.Node
	for _, name := range slices.Concat([]string{"node-id", "cluster"}, settings.AddressFlags, slices.Sorted(maps.Keys(values))) {
		if value, has := values[name]; has {
			doc.Content = append(doc.Content, &yaml.Node{Kind: yaml.ScalarNode, Value: name}, &yaml.Node{Kind: yaml.ScalarNode, Tag: "!!str", Value: value})
			delete(values, name)
		}
	}
	return yaml.NewEncoder(w).Encode(doc)
}

// addressesFor returns the address settings of m by flag. They have the form of those of the member from, whose settings are s, and the
// addresses that the cluster knows of m.
func addressesFor(m, from *Member, s *settings.Join) map[string]string {
	values := map[string]string{}
	for _, name := range settings.AddressFlags {
		if own, given := s.Own[name]; given && name == "unix-socket" {
			values[name] = renamed(own, s.Node, m.Node)
		} else if given {
			values[name] = movedList(own, from, m)
		}
	}
	for _, port := range []struct{ listen, advertise, known string }{
		{"listen", "advertise", address.List(strings.Fields(m.Client))},
		{"seats", "seats-advertise", address.List(m.Seats)},
		{"http-listen", "http-advertise", address.List(strings.Fields(m.HTTP))},
		{"raft-listen", "raft-advertise", m.Raft},
	} {
		name := port.listen
		if values[port.advertise] != "" {
			name = port.advertise
		}
		// The cluster knows only the first address of a port, and no wildcard.
		if value, given := values[name]; !given || servesAlike(value, port.known) {
			values[name] = port.known
		}
	}
	return values
}

// movedList is moved for a flag's list of addresses. A wildcard stays one, and an address on the clients' network stays there.
func movedList(list string, old, m *Member) string {
	addrs := strings.Split(list, ",")
	for i, addr := range addrs {
		from, to := old.Raft, m.Raft
		if old.Client != "" && m.Client != "" && address.Host(addr) == address.Host(old.Client) {
			from, to = old.Client, m.Client
		}
		addrs[i] = moved(addr, from, to)
		if address.IsWildcard(addr) {
			addrs[i] = address.With(addr, address.Host(addr), address.Port(addrs[i]))
		}
	}
	return strings.Join(addrs, ",")
}

// clusterList returns the value of --cluster for the members and m.
func clusterList(st *Status, m *Member) string {
	list := []string{m.Node + "=" + m.Raft}
	for _, other := range st.Members {
		if other.Node != m.Node {
			list = append(list, other.Node+"="+other.Raft)
		}
	}
	slices.Sort(list)
	return strings.Join(list, ",")
}

// configNote returns the comment at the top of the file.
func configNote(m *Member, s *settings.Join) string {
	note := fmt.Sprintf("The settings of %s, adapted to %s. Check the addresses. The files must exist, and a certificate must name the host.\n"+
		"A new or replaced node needs an empty data directory. Add data-dir unless the node uses the default one.", terminal.Safe(s.Node), terminal.Safe(m.Node))
	if len(s.Environment) > 0 {
		note += fmt.Sprintf("\nAlso set %s as on %s.", terminal.Safe(strings.Join(s.Environment, " and ")), terminal.Safe(s.Node))
	}
	if priority := s.Own[settings.PriorityFlag]; m.Priority < 0 || m.Priority == 0 && priority != "" {
		note += fmt.Sprintf("\nAdd %s if the node needs one: %s has %s.", settings.PriorityFlag, terminal.Safe(s.Node), terminal.Safe(cmp.Or(priority, "0")))
	}
	return note
}
