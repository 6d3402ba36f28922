package compat_test

import (
	"bytes"
	"net/http"
	"os/exec"
	"strings"
	"testing"

	"github.com/redfence/redfence/internal/testenv"
	"github.com/redfence/redfence/tests/freeport"
	"github.com/redfence/redfence/tests/internal/process"
)

// proxy has the addresses of a running redfence proxy. Those of the seats are separated by commas.
type proxy struct{ shared, seats, monitoring string }

// startProxy starts a proxy with default settings, and waits until it is ready. It prefers the first node. Its log is printed if the test
// fails.
func startProxy(t *testing.T, nodes ...string) proxy {
	addrs := freeport.Addrs(t, 5)
	p := proxy{shared: addrs[0], monitoring: addrs[1], seats: strings.Join(addrs[2:], ",")}
	cmd := exec.Command(process.Binary(t), "proxy", "--addr", strings.Join(nodes, ","),
		"--listen", p.shared, "--seats", p.seats, "--http-listen", p.monitoring)
	var log bytes.Buffer
	cmd.Stderr, cmd.SysProcAttr = &log, testenv.ChildAttr()
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		cmd.Process.Kill()
		if cmd.Wait(); t.Failed() {
			t.Logf("log of the proxy:\n%s", &log)
		}
	})
	process.Until(t, "the proxy is ready", p.isReady)
	return p
}

func (p proxy) isReady() bool {
	resp, err := http.Get("http://" + p.monitoring + "/readyz")
	return err == nil && resp.Body.Close() == nil && resp.StatusCode == http.StatusOK
}

// startProxied starts three nodes, and a proxy that prefers a follower.
func startProxied(t *testing.T) proxy {
	c := process.Start(t, 3)
	leader := c.Leader()
	followers := c.Others(leader)
	return startProxy(t, followers[0].Client, followers[1].Client, leader.Client)
}
