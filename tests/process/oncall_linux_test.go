package process_test

import (
	"fmt"
	"os"
	"os/exec"
	"regexp"
	"testing"

	"github.com/redis/go-redis/v9"

	"github.com/redfence/redfence/internal/origin"
	"github.com/redfence/redfence/tests/internal/process"
)

// TestCommandsNameTheProcess: this process is the client, of a proxy whose first node is killed.
func TestCommandsNameTheProcess(t *testing.T) {
	t.Parallel()
	auditLog, ctx := t.TempDir()+"/audit", t.Context()
	c := process.Start(t, 3, "--audit-log", auditLog)
	p := c.StartProxy(c.Nodes[0])
	used := c.NodeOf(p)
	shows := func(want string, args ...string) {
		t.Helper()
		process.Until(t, fmt.Sprintf("redfence %s shows %s", args, want), func() bool {
			out, _ := exec.Command(process.Binary(t), append(args, "--addr", c.Others(used)[0].Client)...).Output()
			return regexp.MustCompile(want).Match(out)
		})
	}
	host, _ := os.Hostname()
	host = regexp.QuoteMeta(origin.Word(host))
	self := fmt.Sprintf(`process\.test \(pid %d\) on %s`, os.Getpid(), host)

	const field = "0b5c3a52-6f0e-4a8e-9d55-3c1f6f1d2a77:42"
	app := p.Redis()
	app.Set(ctx, "late", "first", 0)
	app.HSet(ctx, "door", field, 1)
	app.Expire(ctx, "door", process.Wait*10)
	defer app.Subscribe(ctx, "redisson_lock__channel:{door}").Close()
	used.Kill()
	shows(`(?s)from +`+self+`.*field +`+field+` \(thread #42.*`+self+`.*: subscribes.*PUBLISH 'redisson_lock__channel:\{door\}' 0`, "explain", "door")
	shows(fmt.Sprintf(`door +hash +%s +process\.test\[%d\]@%s .* 1 +\d+s\n$`, field, os.Getpid(), host), "locks", "--waiting")
	shows(`\ndoor +\S+ +1 +\d+s `, "top", "--interval", "100ms")
	shows(`\n`+host+` +127\.0\.0\.1 +\S+ +n\d +2 +\d+s ago, \w+\n`, "status")
	shows(`Broke door\.\n.*wake it:\n +redis-cli .*PUBLISH`, "break", "--yes", "door")

	app.PExpire(ctx, "late", 1e6)
	process.Until(t, "the lease ends", func() bool { return app.SetNX(ctx, "late", "second", 0).Val() })
	app.Do(ctx, "DELIFEQ", "late", "first")
	shows(`(?s)overrun +late\n +holder +`+self+`.*next +`+self, "history", "late")

	process.Until(t, "the audit log names the process beside the proxy's address", func() bool {
		app.Pipelined(ctx, func(pipe redis.Pipeliner) error {
			pipe.Set(ctx, "gate", "me", 0)
			return pipe.Do(ctx, "LOCK.BREAK", "gate").Err()
		})
		lines, _ := os.ReadFile(auditLog)
		return regexp.MustCompile(fmt.Sprintf(`"addr":"127\.0\.0\.1:\d+","event":"lock.break".*"client-pid":"%d"`, os.Getpid())).Match(lines)
	})
}

// TestExplainAdvisesAskForAListener: only redfence run --on-ask watches its lock.
func TestExplainAdvisesAskForAListener(t *testing.T) {
	t.Parallel()
	n := process.Start(t, 1).Nodes[0]
	advises := func(name string) bool {
		out, _ := exec.Command(process.Binary(t), "explain", "--addr", n.Client, name).Output()
		return regexp.MustCompile(`LOCK\.ASK ` + name).Match(out)
	}
	for _, args := range [][]string{{"deaf"}, {"listens", "--on-ask", "TERM"}} {
		holder := exec.Command(process.Binary(t), append(append([]string{"run", "--addr", n.Client}, args...), "--", "cat")...)
		input, _ := holder.StdinPipe()
		if err := holder.Start(); err != nil {
			t.Fatal(err)
		}
		defer func() { input.Close(); _ = holder.Wait() }()
		process.Until(t, "the lock is held", func() bool { return n.Redis().Exists(t.Context(), args[0]).Val() == 1 })
	}
	process.Until(t, "explain advises LOCK.ASK", func() bool { return advises("listens") })
	if advises("deaf") {
		t.Error("explain advises LOCK.ASK for a holder that doesn't listen")
	}
}
