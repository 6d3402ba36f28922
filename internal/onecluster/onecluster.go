// Package onecluster chooses the cluster of a client whose addresses may lead to several. Two clients that use different clusters can hold
// the same lock, so the proxy and the Go client follow one rule:
//
//   - A client takes the cluster that most of its answering addresses report, ready or not. It decides as soon as the answers that can
//     still come can't change the result. After a tie it takes none, and asks again.
//   - A node that is a cluster by itself may just lack its settings. It is taken only if every entry of the list leads to it.
//   - The client keeps its cluster for life, and uses no node of another one.
package onecluster

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"
)

// Timeout is how long an address can take to answer before it counts as silent.
const Timeout = 2 * time.Second

// Answer is what one address has reported.
type Answer struct {
	Addr    string
	Pending bool   // the answer can still come
	Cluster string // "" if the address is silent, or its node has no cluster yet
	Alone   bool   // the node knows no other member
}

// ErrPending is the error of Choose while further answers can change its result.
var ErrPending = errors.New("waiting for more addresses to report their cluster")

// Choose returns the id of the cluster to use, or an error that says why there is none. entries has the answers for each entry of the
// client's list. A name has one for each of its addresses, or one for itself if it is not resolved.
func Choose(entries [][]Answer) (string, error) {
	addrs := map[string][]string{} // by cluster
	seen := map[string]bool{}
	pending := 0
	for _, a := range slices.Concat(entries...) {
		switch {
		case seen[a.Addr]:
		case a.Pending:
			pending++
		case a.Cluster != "":
			addrs[a.Cluster] = append(addrs[a.Cluster], a.Addr)
		}
		seen[a.Addr] = true
	}
	first, lead := mostReported(addrs)
	var err error
	switch {
	case first == "":
		err = errors.New("no address has reported a cluster")
	case lead <= pending || isAlone(first, entries) && len(addrs) > 1:
		err = fmt.Errorf("the addresses lead to different clusters (%s): list only the nodes of one, or make them one cluster", describe(addrs))
	case isAlone(first, entries) && !leadAllTo(first, entries):
		err = fmt.Errorf("%s is a cluster by itself, and other addresses don't confirm it: start their nodes, or remove them from the list",
			addrs[first][0])
	default:
		return first, nil
	}
	if pending > 0 {
		return "", ErrPending
	}
	return "", err
}

// mostReported returns a cluster with the most addresses, and how many more it has than any other.
func mostReported(addrs map[string][]string) (first string, lead int) {
	most, second := 0, 0
	for cluster, list := range addrs {
		second = max(second, min(most, len(list)))
		if len(list) > most {
			first, most = cluster, len(list)
		}
	}
	return first, most - second
}

// isAlone reports whether no node of a cluster knows another member.
func isAlone(cluster string, entries [][]Answer) bool {
	return !slices.ContainsFunc(slices.Concat(entries...), func(a Answer) bool { return a.Cluster == cluster && !a.Alone })
}

// leadAllTo reports whether each entry has an address that reports a cluster.
func leadAllTo(cluster string, entries [][]Answer) bool {
	for _, answers := range entries {
		if !slices.ContainsFunc(answers, func(a Answer) bool { return a.Cluster == cluster }) {
			return false
		}
	}
	return true
}

func describe(addrs map[string][]string) string {
	var parts []string
	for _, cluster := range slices.Sorted(maps.Keys(addrs)) {
		parts = append(parts, cluster+" at "+strings.Join(addrs[cluster], " and "))
	}
	return strings.Join(parts, ", ")
}
