package compat_test

import (
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/redfence/redfence/internal/testenv"
)

// masterList is a list of masters as the guide writes it: "A B C R".
type masterList string

func (l masterList) masters() []string { return strings.Fields(string(l)) }

func (l masterList) quorum() int { return len(l.masters())/2 + 1 }

// majorities returns the smallest sets of masters that grant a lock.
func (l masterList) majorities() [][]string {
	sets := [][]string{nil}
	for _, m := range l.masters() {
		for _, set := range sets {
			sets = append(sets, append(slices.Clone(set), m))
		}
	}
	return slices.DeleteFunc(sets, func(set []string) bool { return len(set) != l.quorum() })
}

// excludes reports whether each majority of l leaves the other list without one. A vote on R blocks every seat, and the reverse.
func (l masterList) excludes(other masterList) bool {
	return !slices.ContainsFunc(l.majorities(), func(held []string) bool {
		free := other.masters()
		for _, h := range held {
			free = slices.DeleteFunc(free, func(m string) bool { return m == h || m == "R" && h[0] == 'S' || h == "R" && m[0] == 'S' })
		}
		return len(free) >= other.quorum()
	})
}

// route is a row of the guide's table. Each deployment has a choice of lists, with the seats last.
type route [][]masterList

func guideRoutes(t *testing.T) (routes []route) {
	_, table, _ := strings.Cut(testenv.ReadFile(t, movingGuide), "| from | deployment 1 |")
	table, _, _ = strings.Cut(table, "\n\n")
	quoted := regexp.MustCompile("`(.+?)`")
	for row := range strings.Lines(table) {
		var r route
		for cell := range strings.SplitSeq(row, "|") {
			var choice []masterList
			for _, m := range quoted.FindAllStringSubmatch(cell, -1) {
				choice = append(choice, masterList(m[1]))
			}
			if choice != nil {
				r = append(r, choice)
			}
		}
		if r != nil {
			routes = append(routes, r)
		}
	}
	if len(routes) != 3 {
		t.Fatalf("the guide has the routes %q, want those from one, three and five masters", routes)
	}
	return routes
}

// adjacentLists returns the pairs of lists that the guide lets run side by side, each in both orders.
func adjacentLists(t *testing.T) (pairs [][2]masterList) {
	for _, r := range guideRoutes(t) {
		for i, next := range r[1:] {
			for _, a := range r[i] {
				for _, b := range next {
					if pair := [2]masterList{a, b}; !slices.Contains(pairs, pair) {
						pairs = append(pairs, pair, [2]masterList{b, a})
					}
				}
			}
		}
	}
	return pairs
}

// TestListsIntersect checks the quorums of the guide's adjacent lists. The controls replace a master, or skip a deployment.
func TestListsIntersect(t *testing.T) {
	for _, p := range adjacentLists(t) {
		if !p[0].excludes(p[1]) {
			t.Errorf("%q can both grant a lock", p)
		}
	}
	for _, p := range [][2]masterList{{"A B C", "A B R"}, {"A B C", "A R"}, {"A B C R", "S1 S2 S3"}, {"A B C D E R", "A R"}} {
		if p[0].excludes(p[1]) {
			t.Errorf("the control %q passes", p)
		}
	}
}

// TestListsCode checks that the guide prints the code that the Node program runs.
func TestListsCode(t *testing.T) {
	if !strings.Contains(testenv.ReadFile(t, movingGuide), "```js\n"+testenv.ReadFile(t, "node/ties.mjs")+"```") {
		t.Error("the guide's code differs from node/ties.mjs")
	}
}
