package topology

import "slices"

// substitute returns the node that stands in for the last leader until the next one is elected: the first that is up, the same on all nodes that
// were in touch with the last leader.
func (v *View) substitute(leader string) string {
	for _, up := range []bool{true, false} {
		for i := range v.Nodes {
			if n := &v.Nodes[i]; n.Name != leader && (n.Up || !up) {
				return n.Name
			}
		}
	}
	return v.Self
}

// guess returns the node that a node without a quorum takes for the master, and marks it as up. Any node of the majority will do. The last
// leader comes first, since it may still lead, then the nodes that were up. If there is a majority, one of the first few is in it: each turn
// has the next of these. Among three nodes that is always the first.
func (v *View) guess(leader string, turn int) string {
	var first, up, down []*Node
	for i := range v.Nodes {
		switch n := &v.Nodes[i]; {
		case n.Name == v.Self:
		case n.Name == leader:
			first = append(first, n)
		case n.Up:
			up = append(up, n)
		default:
			down = append(down, n)
		}
	}
	others := slices.Concat(first, up, down)
	if len(others) == 0 {
		return v.Self
	}
	outside := len(others) - (v.Voters/2 + 1) // the most that a majority leaves over
	n := others[turn%(max(0, outside)+1)]
	n.Up = true
	return n.Name
}
