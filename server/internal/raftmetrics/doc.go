// Package raftmetrics exports the metrics of the raft library to Prometheus, under redfence_raft_*.
//
// It guarantees the same metrics under the same names whether raft counts with hashicorp/go-metrics
// (build tag hashicorpmetrics) or with armon/go-metrics (the default).
//
// server/node makes the sink with NewSink, and server/replica passes it to SetGlobal before it starts
// raft. Every function may be called from any goroutine.
package raftmetrics
