// Package disks tells which disk stands behind each member's name, according to this node's raft log.
//
// Raft counts names, and assumes that a voter never forgets. A node that was wiped or replaced has the same name and has forgotten
// everything. This invariant makes a voter a pair of name and disk, so that raft's argument for single membership changes applies
// (promises 1 and 4 of package fsm; tests/model/membership.pml checks it):
//
//	A vote or an acknowledgement counts only if it comes from the disk that the counting node's own log records for that name.
//	That includes its own vote. The log changes a name's disk only while the name has no vote.
//
// Like a configuration, a record counts from when it is appended. members.json can't serve instead: gossip puts it ahead of the log, and a
// crash leaves it behind. It only admits connections, so any node of the cluster may update it.
//
// hashicorp/raft is unchanged. Each part of the invariant has one guard, which asks a [Log]:
//
//   - Raft counts only the answers to its own calls. The connections of a leader or a candidate fail unless [Log.Has] the disk at their
//     other end (package connect). That includes writes, since a follower acts on an early commit before it answers.
//   - A single voter makes no call. So a node that [Log.Abstains] has no election timeout (package consensus), and refuses to take over
//     (package transport). It also refuses its vote.
//   - A leader demotes a member before it records another disk, and makes one change at a time (package membership).
//
// A leader promotes a member only once that has its own record. So no voter of the newest configuration abstains.
//
// # Initial members
//
// An initial member knows the disks of the bootstrap from its node.json, and needs no record of them. A node that joined has no such
// list, and needs none: in every release a leader records the initial members before it promotes a node, and a node that joined counts
// nothing until its log has its promotion.
package disks
