package redlockcompat

import (
	"fmt"
	"strings"
)

// Hint is the text for a client that asked one port of several nodes, the shared
// one (space 0) or the same seat, for one lock as if they were masters of their own:
// safe, but its quorum can't form. It says what to list instead: seat i on the i-th
// node, by turns. nodes has the addresses of each member's seat ports, seat 1 first, and none
// if they are closed.
func Hint(client string, space uint8, nodes [][]string) string {
	var list []string
	seats := 0
	for _, n := range nodes {
		seats = max(seats, len(n))
	}
	for i := range seats {
		if n := nodes[i%len(nodes)]; i < len(n) {
			list = append(list, n[i])
		}
	}
	instead := "or open seat ports (--seats)"
	if len(list) > 0 {
		instead = "or the seat ports as its masters: " + strings.Join(list, ", ")
	}
	port := "the shared port"
	if space > 0 {
		port = PortName(space)
	}
	return fmt.Sprintf("client %q asks %s of several nodes for one lock, as if they were independent masters: "+
		"its quorum can't form. List the shared port of one node (others as alternatives), %s", client, port, instead)
}
