package wire

import "encoding/binary"

// ClockQuery asks a follower for its clocks. Times are microseconds.
type ClockQuery struct {
	Sent     int64 // the leader's monotonic time
	Origin   int64 // the cluster time less the follower's monotonic time; 0 if it is unknown
	Error    int64 // by how much Origin may be too low
	Settling int64 // for how much longer the cluster time follows jumps of the wall clocks
}

// ClockAnswer has the clocks of a follower at one moment, in microseconds.
type ClockAnswer struct {
	Sent     int64 // of the query
	Mono     int64
	Wall     int64
	Filtered int64 // the wall clock without its jumps
	Cluster  int64 // the cluster time; 0 if it is unknown
	Age      int64 // since the follower has learned it
}

func (m ClockQuery) appendTo(b []byte, _ Version) []byte {
	return appendInts(b, m.Sent, m.Origin, m.Error, m.Settling)
}

func (m ClockAnswer) appendTo(b []byte, _ Version) []byte {
	return appendInts(b, m.Sent, m.Mono, m.Wall, m.Filtered, m.Cluster, m.Age)
}

func appendInts(b []byte, ints ...int64) []byte {
	for _, t := range ints {
		b = binary.AppendVarint(b, t)
	}
	return b
}
