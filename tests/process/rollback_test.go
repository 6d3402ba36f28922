package process_test

import (
	"context"
	"math/rand/v2"
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/redfence/redfence/tests/internal/linear"
	"github.com/redfence/redfence/tests/internal/process"
)

// TestRolledBackDiskUnderNemesis follows docs/recovery.md after a rollback, between other faults. Grants are lost, so only the replicas
// are compared.
func TestRolledBackDiskUnderNemesis(t *testing.T) {
	t.Parallel()
	var h linear.History
	grants := func() int { n, _ := h.Counts(); return n }
	underNemesis(t, ordeal{faults: 1}, grants, func(ctx context.Context, id int, c *process.Cluster, rng *rand.Rand) {
		conn := process.NewClient(c.Nodes[id%len(c.Nodes)].Client)
		defer conn.Close()
		linear.PlainClient(ctx, id, conn, rng, 40*time.Millisecond, &h)
	}, func(n *nemesis) {
		replaceDiverged(t, n.c, n.rollBack())
		// The rollback also loses releases. An operator waits for those leases to expire, which would take an hour here.
		process.Until(t, "the locks are deleted", func() bool { return n.c.Leader().Redis().Del(t.Context(), linear.PlainKeys...).Err() == nil })
	})
}

// rollBack makes a quorum forget that alice holds "job". It returns the node that has applied the grant.
func (n *nemesis) rollBack() (witness *process.Node) {
	t, order := n.t, n.rng.Perm(3)
	witness, victim, lagging := n.c.Nodes[order[0]], n.c.Nodes[order[1]], n.c.Nodes[order[2]]
	witness.MayDiverge = true
	lagging.Kill()
	image := t.TempDir()
	process.Until(t, "the image and the grant are of one term", func() bool { // the simulation has the other cases
		term := victim.Info("term")
		victim.Stop()
		err := os.RemoveAll(image)
		if err == nil {
			err = os.CopyFS(image, os.DirFS(victim.Dir))
		}
		victim.Continue()
		if err != nil || witness.Redis().Set(t.Context(), "job", "alice", time.Hour).Err() != nil ||
			witness.Redis().Do(t.Context(), "REDFENCE", "VERIFY").Err() != nil { // returns once the grant is applied there
			return false
		}
		return term != "" && witness.Info("term") == term
	})
	witness.Stop()
	victim.Kill()
	victim.Dir = image
	victim.Start()
	lagging.Start()
	process.Until(t, "the other two serve", func() bool { return lagging.Redis().Set(t.Context(), "job", "bob", time.Hour).Err() == nil })
	witness.Continue()
	n.log = append(n.log, "roll back "+victim.ID+" while "+witness.ID+" is stopped")
	return witness
}

// replaceDiverged checks what an operator sees of a node that has diverged, reads its data, and replaces it.
func replaceDiverged(t *testing.T, c *process.Cluster, bad *process.Node) {
	good := c.Others(bad)[0]
	awaitOutput(t, good, true, "warning: "+bad.ID+" has diverged and halted", "status")
	awaitOutput(t, good, true, "conflicts at entry", "cluster", "status")
	awaitOutput(t, good, false, "diverged: "+bad.ID, "cluster", "verify")
	bad.Kill()
	bad.Start()
	awaitOutput(t, bad, true, "is halted: this node has diverged", "status")
	awaitOutput(t, bad, true, "has not loaded its data", "cluster", "status")
	bad.Kill()

	reader := process.New(t, 1).Nodes[0]
	reader.ID, reader.Dir, bad.Dir = bad.ID, bad.Dir, t.TempDir()
	if out, err := exec.Command(process.Binary(t), "recover", "--data-dir", reader.Dir, "--wait", "0s").CombinedOutput(); err != nil {
		t.Fatalf("recover: %v: %s", err, out)
	}
	reader.Start()
	awaitOutput(t, reader, true, "alice", "locks")
	reader.Kill()

	bad.Start()
	c.Ready()
}

// awaitOutput repeats a command against a node until it prints a text, and succeeds or fails as wanted.
func awaitOutput(t *testing.T, n *process.Node, succeeds bool, want string, args ...string) {
	t.Helper()
	process.Until(t, strings.Join(args, " ")+" prints "+want, func() bool {
		out, err := exec.Command(process.Binary(t), append(args, "--addr", n.Client)...).CombinedOutput()
		return (err == nil) == succeeds && strings.Contains(string(out), want)
	})
}
