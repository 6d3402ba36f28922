package wire

import "encoding/binary"

// ClockQuery asks a follower for its clocks. Times are microseconds.
type ClockQuery struct {
	Sent   int64 // the leader's monotonic time
	Origin int64 // the cluster time less the follower's monotonic time; 0 if it is unknown
}

// ClockAnswer has the clocks of a follower at one moment, in microseconds.
type ClockAnswer struct {
	Sent     int64 // of the query
	Mono     int64
	Wall     int64
	Filtered int64 // the wall clock without its jumps
	Cluster  int64 // the cluster time; 0 if it is unknown
}

func (m ClockQuery) appendTo(b []byte, _ Version) []byte {
	return binary.AppendVarint(binary.AppendVarint(b, m.Sent), m.Origin)
}

func (m ClockAnswer) appendTo(b []byte, _ Version) []byte {
	for _, t := range [...]int64{m.Sent, m.Mono, m.Wall, m.Filtered, m.Cluster} {
		b = binary.AppendVarint(b, t)
	}
	return b
}
