package clients_test

import (
	"context"
	"os/exec"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/redfence/redfence/internal/testenv"
	"github.com/redfence/redfence/tests/internal/process"
)

// loads are the scenarios of each client's load program. That takes an address, a name and a size, prints its figures, and exits with an
// error if they are bad.
var loads = []struct {
	name        string
	short, full int
}{
	{"one-name", 500, 2000},   // so many waiters get one name in turn, and a free name is granted meanwhile
	{"many-names", 500, 500},  // the same with a name for each waiter
	{"held", 4, 60},           // 1,000 locks with a TTL of 3 s are held for so many seconds beside a busy pool of four connections
	{"cycles", 2000, 100_000}, // heap, threads, tasks and sockets are flat over so many cycles
	{"rounds", 1000, 10_000},  // and over so many checks and polls of one wait
}

// TestLoad runs each scenario with 256 open files and a quota of 50 connections. It uses all CPUs, so no other test runs beside it.
func TestLoad(t *testing.T) {
	for _, load := range loads {
		size := load.short
		if *full {
			size = load.full
		}
		t.Run(load.name, func(t *testing.T) {
			for _, client := range clients {
				if client == goClient && load.name == "rounds" {
					continue // TestRoundsAreFlat of package client, which can shorten the intervals
				}
				t.Run(client, func(t *testing.T) {
					if load.name != "held" { // five times the renewals would saturate two cores
						t.Parallel()
					}
					runLoad(t, client, load.name, size)
				})
			}
		})
	}
}

func runLoad(t *testing.T, client, name string, size int) {
	ctx, cancel := context.WithTimeout(t.Context(), 15*time.Minute)
	defer cancel()
	node := process.Start(t, 1).Nodes[0]
	check(t, node.Redis().Do(ctx, "ACL", "SETUSER", "app", "on", ">secret", "~*", "&*", "+@all", "-@admin", "maxclients=50").Err())
	limited := []string{"-c", `ulimit -n 256 && exec "$@"`, "sh"}
	cmd := exec.CommandContext(ctx, "sh", slices.Concat(limited, program(t, client, loadArgument), []string{node.Client, name, strconv.Itoa(size)})...)
	cmd.SysProcAttr = testenv.ChildAttr()
	out, err := cmd.CombinedOutput()
	t.Logf("%s, %s %d: %s", client, name, size, out)
	check(t, err)
}
