package process_test

import (
	"strings"
	"testing"

	"github.com/redfence/redfence/tests/internal/process"
)

const earlyElection = "a quorum reports the leader down"

// TestEarlyElectionOverTLS checks that the refusal of a real port is recognized with TLS and a cluster secret. It kills again
// if a busy machine lets the heartbeat timeout come first.
func TestEarlyElectionOverTLS(t *testing.T) {
	t.Parallel()
	_, files := certified(t)
	c := process.New(t, 3, "--raft-tls-cert-file", files.Cert, "--raft-tls-key-file", files.Key, "--raft-tls-ca-file", files.CA)
	for _, n := range c.Nodes {
		n.Env = append(n.Env, "REDFENCE_CLUSTER_SECRET="+strings.Repeat("0123456789abcdef", 4))
		n.Start()
	}
	process.Until(t, "a kill leads to an early election", func() bool {
		c.Ready()
		leader := c.Leader()
		leader.Kill()
		defer leader.Start()
		return strings.Contains(c.Leader().Log(), earlyElection)
	})
}
