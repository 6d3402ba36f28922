// Package election decides how long an election may take. It does no I/O and reads no clock.
//
// An election that times out before its votes are on disk is followed by another one that does the same, for as long as the disks stay
// slow. So the timeout follows two measurements. This node's fsync time is known before an election. The time of the slowest vote also
// covers the other nodes' disks, the links, and a disk that became slow while the cluster was idle. It is forgotten when a leader serves.
//
// A timeout that only doubles with each failure would waste several elections, and would then grow too long, because split votes and
// candidates with short logs are failures too. Failures only raise the limit of the timeout, so that a vote that met a stall of the disks
// doesn't delay the next election by as much again.
package election
