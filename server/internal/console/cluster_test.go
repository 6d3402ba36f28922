package console

import (
	"testing"

	"github.com/redfence/redfence/server/model"
	"github.com/redfence/redfence/server/replica"
)

// TestRolesOfMembers checks that the table has the same role for the page's own node as its heading.
func TestRolesOfMembers(t *testing.T) {
	for own, want := range map[string]string{replica.RoleCandidate: "candidate", replica.RoleFollower: "follower"} {
		views := viewMembers(&replica.Status{Node: "n1", Role: own, Members: []replica.MemberStatus{{Node: "n1", Voter: true}, {Node: "n2", Voter: true}}}, false)
		if views[0].Role != want || views[1].Role != "role unknown" {
			t.Errorf("%s: the table says %s and %s", own, views[0].Role, views[1].Role)
		}
	}
}

// TestFaultsOfMembers checks that a follower shows its own fault, and those that the leader knows.
func TestFaultsOfMembers(t *testing.T) {
	st := &replica.Status{Node: "n1", Members: []replica.MemberStatus{{Node: "n1", Fault: "disk"}, {Node: "n2"}}}
	mergeMembers(st.Members, []model.Member{{Node: "n1"}, {Node: "n2", Fault: "link", Heard: 2 * model.MemberSilence}})
	for i, want := range []string{"disk", "link"} {
		if v := viewMembers(st, false)[i]; !v.Bad || v.Fault != want {
			t.Errorf("want the fault %q in %+v", want, v)
		}
	}
}
