// Package raftmetrics exports the metrics of the raft library to Prometheus, under redfence_raft_*.
//
// This package is part of the server's implementation, and is importable only for compatibility. Programs use
// [github.com/redfence/redfence/client], [github.com/redfence/redfence/client/fence],
// [github.com/redfence/redfence/server/redfencetest] or [github.com/redfence/redfence/server/node].
//
// It guarantees the same metrics under the same names whether raft counts with hashicorp/go-metrics
// (build tag hashicorpmetrics) or with armon/go-metrics (the default).
//
// server/node makes the sink with NewSink, and server/replica passes it to SetGlobal before it starts
// raft. Every function may be called from any goroutine.
package raftmetrics
