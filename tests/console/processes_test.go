package console_test

import (
	"fmt"
	"os"
	"testing"
	"time"

	"github.com/redfence/redfence/internal/origin"
	"github.com/redfence/redfence/tests/internal/process"
)

// TestProcesses holds a lock as Redisson does, and waits for it, through a proxy. This process is the client.
func TestProcesses(t *testing.T) {
	const field = "0b5c3a52-6f0e-4a8e-9d55-3c1f6f1d2a77:42"
	cluster := process.Start(t, 3)
	proxy := cluster.StartProxy(cluster.Nodes[0])
	app, ctx := proxy.Redis(), t.Context()
	send(t, app, "HSET settlement "+field+" 1")
	app.Expire(ctx, "settlement", time.Hour)
	defer app.Subscribe(ctx, "redisson_lock__channel:{settlement}").Close()
	host, _ := os.Hostname()
	self := fmt.Sprintf("console.test (pid %d) on %s", os.Getpid(), origin.Word(host))

	b := openTab(t, cluster.Nodes[1])
	b.open("/")
	b.says(self)
	b.until("the list counts the waiter", `document.querySelector('#list [data-label="Waiters"]').textContent == "1"`)
	b.inspect("process-list")
	b.open(lockPage("settlement"))
	b.says(self, field+" (thread #42", "subscribes, for", "redis-cli PUBLISH 'redisson_lock__channel:{settlement}' 0")
	b.until("the events name the process", fmt.Sprintf(`document.querySelector('#events').textContent.includes(%q)`, self))
	b.inspect("process-lock")
	b.open("/cluster")
	b.until("the page lists the proxy", fmt.Sprintf(`document.querySelector('#proxies th.name')?.textContent == %q`, origin.Word(host)))
	b.inspect("process-cluster")
}
