package replica

import (
	"testing"
	"time"

	"github.com/redfence/redfence/fsm"
	"github.com/redfence/redfence/server/replica/peers"
)

// learnOtherDisk makes the members.json of some nodes name another disk for a member, as gossip from a newer leader's side does.
func learnOtherDisk(t *testing.T, member *Node, nodes ...*Node) fsm.Member {
	r := member.members.OwnRecord()
	r.Disk = "other"
	for _, n := range nodes {
		changed, err := n.peers.Merge(map[string]peers.Record{r.Node: {Disk: r.Disk, Raft: r.Raft, Index: 1000}}, nil)
		if err != nil {
			t.Fatal(err)
		}
		n.port.Disconnect(changed)
	}
	return r
}

// TestLeaderCommitsNothingWithAnotherDisk checks a leader that was deposed and has only heard of a replacement. The new disk knows no
// newer term, and would acknowledge its entries.
func TestLeaderCommitsNothingWithAnotherDisk(t *testing.T) {
	inBubble(t, 3, nil, func(t *testing.T, nodes []*Node) {
		leader, others := roles(t, nodes)
		if err := others[0].self.Update(func(id *peers.Identity) { id.Disk = "other" }); err != nil {
			t.Fatal(err)
		}
		learnOtherDisk(t, others[0], nodes...)
		do(t, leader, "set", "k", "v")
		if err := others[1].Close(); err != nil {
			t.Fatal(err)
		}
		if _, err := leader.Do(t.Context(), client("x"), cmds("set", "l", "v", "nx")); err == nil {
			t.Error("the leader has granted a lock with the acknowledgement of a disk that its log doesn't record")
		}
	})
}

// TestMemberCannotAnnounceAnotherDisk checks that only a join, which demotes the member first, changes its disk in the log.
func TestMemberCannotAnnounceAnotherDisk(t *testing.T) {
	inBubble(t, 3, nil, func(t *testing.T, nodes []*Node) {
		leader, others := roles(t, nodes)
		r := learnOtherDisk(t, others[0], leader)
		leader.members.MemberInfo(r)
		for _, version := range []string{"1", "2"} { // the second one is handled after all that came with the first
			own := leader.members.OwnRecord()
			own.Version = version
			before := leader.disks.Index(own.Node)
			leader.members.MemberInfo(own)
			eventually(t, 10*time.Second, "the leader's record is new", func() bool { return leader.disks.Index(own.Node) > before })
		}
		if leader.disks.Has(r.Node, r.Disk) {
			t.Error("the log has changed the disk of a voter")
		}
	})
}
