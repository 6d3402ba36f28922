package process_test

import (
	"fmt"
	"os/exec"
	"syscall"
	"testing"

	"github.com/redfence/redfence/internal/testenv/redisserver"
	"github.com/redfence/redfence/tests/internal/process"
)

// BenchmarkMigrate copies locks from Redis to a follower of three nodes and back. The command's memory must not grow with their number.
func BenchmarkMigrate(b *testing.B) {
	for _, locks := range []int{1_000, 100_000, 500_000} {
		for _, port := range []string{"seat", "shared"} {
			b.Run(fmt.Sprint(locks, "/", port), func(b *testing.B) {
				c, master := process.Start(b, 3), redisserver.Start(b, "redis-server").Addr
				follower, client := c.Others(c.Leader())[0], process.NewClient(master)
				const fill = "for i = 1, ARGV[1] do redis.call('set', 'order:' .. i, redis.sha1hex(i), 'px', 3600000) end return 1"
				if err := client.Eval(b.Context(), fill, nil, locks).Err(); err != nil {
					b.Fatal(err)
				}
				client.Close()
				addr := map[string]string{"seat": follower.Seats[0], "shared": follower.Client}[port]
				for _, n := range c.Nodes {
					n.Redis().Close()
				}
				b.Run("there", func(b *testing.B) { measureMigrate(b, master, addr, locks) })
				b.Run("back", func(b *testing.B) { measureMigrate(b, addr, master, locks) })
			})
		}
	}
}

func measureMigrate(b *testing.B, from, to string, locks int) {
	const residentMaxMiB = 100
	for b.Loop() {
		cmd := exec.Command(process.Binary(b), "migrate", "--from", from, "--to", to, "--replace")
		if out, err := cmd.CombinedOutput(); err != nil {
			b.Fatalf("%v\n%s", err, out)
		}
		resident := float64(cmd.ProcessState.SysUsage().(*syscall.Rusage).Maxrss) / 1024 // Linux counts KiB
		b.ReportMetric(resident, "MiB")
		if resident > residentMaxMiB {
			b.Errorf("the command took %.0f MiB", resident)
		}
	}
	client := process.NewClient(to)
	defer client.Close()
	if got := client.DBSize(b.Context()).Val(); got != int64(locks) {
		b.Errorf("the target has %d of %d locks", got, locks)
	}
}
