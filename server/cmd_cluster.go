package server

import (
	"strings"

	"github.com/redfence/redfence/fsm"
	"github.com/redfence/redfence/fsm/reply"
	"github.com/redfence/redfence/server/internal/errs"
	"github.com/redfence/redfence/server/internal/topology"
)

// Clients in cluster mode see one shard with all slots, whose master is the leader. Only a node without a quorum redirects commands.

// inCluster returns the handler of a CLUSTER command. Where answersCluster is false it replies as a Redis without cluster support.
func inCluster(run func(c *connection, args []string) reply.Value) handler {
	return func(c *connection, args []string) reply.Value {
		if !c.answersCluster() {
			return errs.Cluster
		}
		return run(c, args)
	}
}

// slotMap returns the handler of a command by which drivers learn the master. A node that has lost its quorum can only guess it, so it
// refuses a driver, which then asks the next node. Operators, and drivers that don't give their name, get the guess.
func slotMap(write func(v *topology.View, tls bool) reply.Value) handler {
	return func(c *connection, _ []string) reply.Value {
		if c.libName != "" && c.hasOtherNodes() && c.server.directory.HasLostQuorum() {
			return errs.NoLeader
		}
		return write(c.view(), c.tls)
	}
}

func clusterInfo(c *connection, _ []string) reply.Value { return verbatim(c.view().Info()) }

func clusterKeyslot(_ *connection, args []string) reply.Value {
	return reply.Integer(int64(fsm.Slot(args[2])))
}

func clusterNodes(v *topology.View, tls bool) reply.Value {
	return verbatim(strings.Join(v.NodeLines(tls), "\n") + "\n")
}

func clusterReplicas(c *connection, args []string) reply.Value {
	lines, ok := c.view().ReplicaLines(args[2], c.tls)
	if !ok {
		return reply.Err("ERR Unknown node " + args[2][:min(len(args[2]), 128)])
	}
	return reply.Strings(lines)
}

func clusterMyID(c *connection, _ []string) reply.Value {
	st := c.server.backend.Status()
	return reply.String(topology.NodeID(st.Cluster, st.Node, c.space))
}

// clusterMyShardID returns the id of the only shard.
func clusterMyShardID(c *connection, _ []string) reply.Value {
	return reply.String(topology.NodeID(c.server.backend.Status().Cluster, "", 0))
}
