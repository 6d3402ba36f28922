package process_test

import (
	"context"
	"fmt"
	"runtime"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/redfence/redfence/tests/internal/process"
)

// TestProcessorsFollowTheLoad checks that a quiet node uses one processor, and a node with many clients all of them. A node with
// GOMAXPROCS in its environment keeps that number.
func TestProcessorsFollowTheLoad(t *testing.T) {
	fixed := process.New(t, 1).Nodes[0]
	fixed.Env = append(fixed.Env, "GOMAXPROCS=3")
	fixed.Start()
	fixed.Ready()
	n := process.New(t, 1).Nodes[0]
	n.Env = append(n.Env, "GOMAXPROCS=0") // as if it were not set
	n.Start()
	n.Ready()
	poll := time.NewTicker(500 * time.Millisecond) // a node that serves its metrics all the time is not quiet
	defer poll.Stop()
	uses := func(n *process.Node, processors int) func() bool {
		return func() bool {
			<-poll.C
			return strings.Contains(metrics(n), fmt.Sprintf("\ngo_sched_gomaxprocs_threads %d\n", processors))
		}
	}
	process.Until(t, "the quiet node uses one processor", uses(n, 1))
	ctx, cancel := context.WithCancel(t.Context())
	var clients sync.WaitGroup
	defer clients.Wait()
	defer cancel()
	for range 64 {
		clients.Go(func() {
			c := process.NewClient(n.Client)
			defer c.Close()
			for ctx.Err() == nil {
				if err := c.Eval(t.Context(), "for i = 1, 10000 do end return 1", nil).Err(); err != nil {
					t.Error(err)
					return
				}
			}
		})
	}
	process.Until(t, "the busy node uses all processors", uses(n, runtime.GOMAXPROCS(0)))
	cancel()
	process.Until(t, "the node uses one processor again", uses(n, 1))
	process.Until(t, "the node with GOMAXPROCS=3 still uses three", uses(fixed, 3))
}
