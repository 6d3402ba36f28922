package compat_test

import (
	"net"
	"os/exec"
	"syscall"
	"testing"

	"github.com/redfence/redfence/internal/testenv"
	"github.com/redfence/redfence/tests/freeport"
	"github.com/redfence/redfence/tests/internal/process"
)

// redisMaster is a redis-server that fsyncs before each reply. It has the methods of process.Node that restart a server.
type redisMaster struct {
	t         *testing.T
	addr, dir string
	cmd       *exec.Cmd // nil while it doesn't run
}

// startRedis starts n independent masters, which end with the test.
func startRedis(t *testing.T, n int) (masters []*redisMaster) {
	for _, addr := range freeport.Addrs(t, n) {
		m := &redisMaster{t: t, addr: addr, dir: t.TempDir()}
		t.Cleanup(m.Kill)
		m.Start()
		m.Ready()
		masters = append(masters, m)
	}
	return masters
}

func (m *redisMaster) Start() {
	host, port, _ := net.SplitHostPort(m.addr)
	cmd := exec.Command("redis-server", "--bind", host, "--port", port, "--dir", m.dir, "--save", "", "--appendonly", "yes", "--appendfsync", "always")
	cmd.SysProcAttr = testenv.ChildAttr()
	if err := cmd.Start(); err != nil {
		m.t.Fatal(err)
	}
	m.cmd = cmd
}

// Ready waits until the master has loaded its data.
func (m *redisMaster) Ready() {
	process.Until(m.t, "redis-server "+m.addr+" answers", func() bool {
		conn, err := net.Dial("tcp", m.addr)
		if err != nil {
			return false // the driver would back off
		}
		conn.Close()
		c := process.NewClient(m.addr)
		defer c.Close()
		return c.Ping(m.t.Context()).Err() == nil
	})
}

func (m *redisMaster) Kill() { _ = m.end(syscall.SIGKILL) }

func (m *redisMaster) Terminate() error { return m.end(syscall.SIGTERM) }

func (m *redisMaster) end(sig syscall.Signal) error {
	if m.cmd == nil {
		return nil
	}
	// The process may have ended by itself; Wait tells.
	_ = m.cmd.Process.Signal(sig)
	err := m.cmd.Wait()
	m.cmd = nil
	return err
}
