package settings

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/redfence/redfence/server/replica"
)

// priority is --leader-priority: the node's own number, or a list such as n1=2,n2=1 for nodes that share their settings.
type priority struct {
	own    *int
	byNode map[string]int // nil without a list
}

func (p *priority) Set(text string) (err error) {
	if p.byNode == nil && !strings.Contains(text, "=") {
		*p.own, err = priorityOf(text)
		return err
	}
	if p.byNode == nil {
		p.byNode = map[string]int{}
	}
	for item := range strings.SplitSeq(strings.TrimSuffix(text, ","), ",") {
		id, number, _ := strings.Cut(item, "=")
		id = strings.TrimSpace(id)
		if _, twice := p.byNode[id]; twice {
			return fmt.Errorf("node %q is listed twice", id)
		}
		p.byNode[id], err = priorityOf(number)
		if err != nil || id == "" || p.byNode[id] < 0 || p.byNode[id] > replica.LeaderPriorityMax {
			return fmt.Errorf("%q: expected id=number, with a number from 0 to %d", item, replica.LeaderPriorityMax)
		}
	}
	return nil
}

func priorityOf(written string) (int, error) {
	text, _, _ := readNumber(written)
	n, err := strconv.ParseInt(text, 0, 32)
	if err != nil {
		return 0, errors.New("expected a number, or a list such as n1=2,n2=1")
	}
	return int(n), nil
}

// choose takes the node's own number from the list, 0 if it isn't listed. A name that the --cluster line lacks is a mistake.
func (p *priority) choose(node string, cluster []replica.Peer) error {
	for _, id := range slices.Sorted(maps.Keys(p.byNode)) {
		if len(cluster) > 0 && !slices.ContainsFunc(cluster, func(peer replica.Peer) bool { return peer.ID == id }) {
			return fmt.Errorf("node %q is not in --cluster", id)
		}
	}
	if p.byNode != nil {
		*p.own = p.byNode[node]
	}
	return nil
}

// String returns the node's own number.
func (p *priority) String() string {
	return strconv.Itoa(*p.own)
}

// Type names the kind of value in --help.
func (p *priority) Type() string { return "priority" }
