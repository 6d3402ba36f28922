// Package node runs a node of Redfence inside a Go program: the replica, the server in front of it, and their ports. `redfence serve` is
// a thin layer over it. For tests, [github.com/redfence/redfence/server/redfencetest] is shorter.
//
// Pass a [Config] from [DefaultConfig] to [Start], then call [Node.WaitReady], and finally [Node.Stop]:
//
//	cfg := node.DefaultConfig()
//	cfg.DataDir = "/var/lib/locks"
//	n, err := node.Start(ctx, cfg)
//	if err != nil {
//		return err
//	}
//	defer n.Stop()
//	err = n.WaitReady(ctx)
//
// Any number of nodes can run in one process. The package reads no environment variable, handles no signal, changes neither GOMAXPROCS
// nor the garbage collector, and never exits the process: a node that fails stops, and [Node.Err] returns the cause. As with any import
// of net/http/pprof and expvar, http.DefaultServeMux gets handlers under /debug; a node never serves that mux. The import resets
// the standard logger to its defaults, so configure that in package main.
package node
