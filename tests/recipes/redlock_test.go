package recipes_test

import (
	"bytes"
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/redfence/redfence/internal/testenv"
	"github.com/redfence/redfence/tests/internal/drivers"
	"github.com/redfence/redfence/tests/internal/process"
)

// splitVote gives a rival the lock "report" on the master contested, and starts a program that gets only the vote of free. Once the
// program has tried, the rival must get that vote too, within the program's lease of 30 s. It then leaves, and the program must lock.
func splitVote(t *testing.T, free, contested string, program func(free string) (interpreter, file string)) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 25*time.Second)
	defer cancel()
	masters := []*redis.Client{process.NewClient(free), process.NewClient(contested)}
	vote := func(master *redis.Client) bool { return master.SetNX(t.Context(), "report", "rival", time.Hour).Val() }
	process.Until(t, "the rival has a vote", func() bool { return vote(masters[1]) })
	var scripts atomic.Int64
	var out bytes.Buffer
	interpreter, file := program(intercept(t, free, "evalsha", func() { scripts.Add(1) }))
	cmd := exec.CommandContext(ctx, interpreter, file)
	cmd.Stdout, cmd.Stderr, cmd.SysProcAttr = &out, &out, testenv.ChildAttr()
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	process.Until(t, "the program has tried, and released its vote", func() bool { return scripts.Load() > 1 && vote(masters[0]) })
	for _, master := range masters {
		process.Until(t, "the rival has left", func() bool { return master.Del(t.Context(), "report").Err() == nil })
		master.Close()
	}
	if err := cmd.Wait(); err != nil || !well.Match(out.Bytes()) {
		t.Errorf("%v\n%s", err, &out)
	}
}

// directRedlock writes the program of docs/connecting.md for the nodes' seats.
func directRedlock(t *testing.T, seats ...string) (interpreter, file string) {
	code := eachBlock(t, "docs/connecting.md", "js")
	return redlockProgram(t, code[len(code)-1], seats)
}

// TestDirectRedlockSurvivesANode runs that program after each node was killed.
func TestDirectRedlockSurvivesANode(t *testing.T) {
	t.Parallel()
	c := process.Start(t, 3)
	interpreter, file := directRedlock(t, c.Nodes[0].Seats[0], c.Nodes[1].Seats[1], c.Nodes[2].Seats[2])
	for _, node := range c.Nodes {
		node.Kill()
		run(t, "", "", interpreter, file)
		node.Start()
		c.Ready()
	}
}

// TestDirectRedlockUnderContention runs that program while a node is dead, so that one rival's vote is a tie.
func TestDirectRedlockUnderContention(t *testing.T) {
	t.Parallel()
	c := process.Start(t, 3)
	seats := []string{c.Nodes[0].Seats[0], c.Nodes[1].Seats[1], c.Nodes[2].Seats[2]}
	c.Nodes[1].Kill()
	splitVote(t, seats[0], seats[2], func(free string) (string, string) { return directRedlock(t, free, seats[1], seats[2]) })

	interpreter, file := directRedlock(t, seats...)
	var copies sync.WaitGroup
	for range 4 {
		copies.Go(func() { run(t, "", "", interpreter, file) })
	}
	copies.Wait()
}

// TestMoveByListsUnderContention runs node-redlock with the wrappers of docs/moving.md on a list of two masters.
func TestMoveByListsUnderContention(t *testing.T) {
	t.Parallel()
	a, r := process.Start(t, 1).Nodes[0].Client, process.Start(t, 1).Nodes[0].Client
	splitVote(t, a, r, func(free string) (string, string) {
		file := filepath.Join(drivers.NodeDir(t), "move.mjs")
		code := blocks(t, "docs/moving.md", "js") + strings.NewReplacer("MASTERS", `"`+free+`", "`+r+`"`).Replace(`
			import Redis from "ioredis";
			import Redlock from "redlock";
			const clients = [MASTERS].map((address) => new Redis(address));
			const redlock = releasingVotes(new Redlock(withoutTies(clients), { retryCount: -1 }));
			await redlock.using(["report"], 30_000, async () => console.log("all well"));
			await redlock.quit();`)
		if err := os.WriteFile(file, []byte(code), 0o600); err != nil {
			t.Fatal(err)
		}
		return "node", file
	})
}
