// Package onecluster chooses the cluster of a client whose addresses may lead to several. Two clients that use different clusters can hold
// the same lock, so the proxy and the Go client follow one rule:
//
// A client takes a cluster only if more than half of its addresses lead to it or are its members. It keeps that cluster for life, and uses
// no node of another one.
//
// The rule needs no wait: an address that has not answered yet counts like one that never will. Only a node that has a leader names its
// members, so a node that is left over from before a restore can't claim the addresses of the new cluster.
package onecluster

import (
	"cmp"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strings"
)

// Entry is an entry of the client's list.
type Entry struct {
	Name    string   // host:port, as listed
	Answers []Answer // one for each address of Name; none if it is not resolved
}

// Answer is what one address has reported.
type Answer struct {
	Addr    string
	Cluster string   // "" if the address is silent, or its node has no cluster yet
	Members []string // the addresses that the cluster's members advertise, if the node has named them
}

// Choose returns the id of the cluster to use, or an error that names the cluster of each address.
func Choose(entries []Entry) (string, error) {
	// A name may have IPv4 and IPv6 addresses for the same node, which may listen on only one of them. So they are counted separately.
	for _, ipv6 := range []bool{false, true} {
		if cluster := majority(entries, ipv6); cluster != "" {
			return cluster, nil
		}
	}
	var found []string
	for _, e := range entries {
		for _, a := range e.answers() {
			found = append(found, cmp.Or(a.Cluster, "none")+" at "+a.Addr)
		}
	}
	const text = "no cluster has most of the addresses (%s): start their nodes, or correct the list"
	return "", fmt.Errorf(text, strings.Join(found, ", "))
}

// majority returns the cluster that has more than half of the addresses of one IP version, or "".
func majority(entries []Entry, ipv6 bool) string {
	clusters := map[string]string{} // by address
	for _, e := range entries {
		for _, a := range e.ofVersion(ipv6) {
			clusters[a.Addr] = cmp.Or(a.Cluster, clusters[a.Addr], claimant(entries, a.Addr, e.Name))
		}
	}
	votes := map[string]int{}
	for cluster := range maps.Values(clusters) {
		votes[cluster]++
		if cluster != "" && 2*votes[cluster] > len(clusters) {
			return cluster
		}
	}
	return ""
}

// claimant returns the cluster that has a member with an address or its name, or "" unless there is exactly one.
func claimant(entries []Entry, addr, name string) (cluster string) {
	for _, e := range entries {
		for _, a := range e.Answers {
			if !slices.Contains(a.Members, addr) && !slices.Contains(a.Members, name) {
				continue
			}
			if cluster != "" && cluster != a.Cluster {
				return ""
			}
			cluster = a.Cluster
		}
	}
	return cluster
}

// answers returns the entry's answers. A name that is not resolved counts as one silent address.
func (e Entry) answers() []Answer {
	if len(e.Answers) == 0 {
		return []Answer{{Addr: e.Name}}
	}
	return e.Answers
}

// ofVersion returns the answers of the entry's addresses of one IP version, or all if it has none of that version.
func (e Entry) ofVersion(ipv6 bool) []Answer {
	same := slices.DeleteFunc(slices.Clone(e.Answers), func(a Answer) bool {
		addr, _ := netip.ParseAddrPort(a.Addr)
		return addr.Addr().Is6() != ipv6
	})
	if len(same) == 0 {
		return e.answers()
	}
	return same
}
