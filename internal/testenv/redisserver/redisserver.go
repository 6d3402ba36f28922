// Package redisserver runs a real redis-server or valkey-server until the end of a test, and shows its log if the test fails.
// Only tests may import it.
package redisserver

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/redfence/redfence/internal/testenv"
	"github.com/redfence/redfence/internal/testenv/resptest"
	"github.com/redfence/redfence/tests/freeport"
)

// readyTimeout bounds the wait for a server to start and load its data.
const readyTimeout = time.Minute

// Durable has the arguments of a server that fsyncs before each reply. Without them, a server keeps nothing over a restart.
var Durable = []string{"--appendonly", "yes", "--appendfsync", "always"}

// Reference returns the path of Redis 7.0.15, whose replies Redfence follows. It calls testenv.Missing if the redis-server on PATH is any
// other server, so that no result depends on what is installed. Even earlier releases of 7.0 have other replies.
func Reference(tb testing.TB) string {
	tb.Helper()
	path, err := exec.LookPath("redis-server")
	if err != nil {
		testenv.Missing(tb, "redis-server 7.0.15")
	}
	version, _ := exec.Command(path, "--version").Output() // a program that doesn't run has no version
	if found, _, _ := strings.Cut(strings.TrimSpace(string(version)), " sha="); found != "Redis server v=7.0.15" {
		testenv.Missing(tb, fmt.Sprintf("redis-server 7.0.15, not %q", found))
	}
	return path
}

// Server is one server process, running or not. It is not safe for concurrent use.
type Server struct {
	Network, Addr string // as for net.Dial

	tb      testing.TB
	program string
	args    []string
	log     *os.File
	cmd     *exec.Cmd // nil while the server doesn't run
}

// Start starts a server on a free loopback port and waits until it is ready. See New for program and args.
func Start(tb testing.TB, program string, args ...string) *Server {
	tb.Helper()
	s := New(tb, program, freeport.Addrs(tb, 1)[0], args...)
	s.Start()
	s.Ready()
	return s
}

// StartUnix is like Start, on a Unix socket.
func StartUnix(tb testing.TB, program string, args ...string) *Server {
	tb.Helper()
	dir, err := os.MkdirTemp("", "redis") // the path of tb.TempDir can be too long for a socket
	if err != nil {
		tb.Fatal(err)
	}
	tb.Cleanup(func() { os.RemoveAll(dir) })
	s := New(tb, program, filepath.Join(dir, "socket"), args...)
	s.Start()
	s.Ready()
	return s
}

// New prepares a server without starting it. addr is host:port or the path of a Unix socket. program is looked up by testenv.Program.
// The first of args may be a configuration file.
func New(tb testing.TB, program, addr string, args ...string) *Server {
	tb.Helper()
	s := &Server{Network: "unix", Addr: addr, tb: tb, program: testenv.Program(tb, program)}
	dir, listen := tb.TempDir(), []string{"--port", "0", "--unixsocket", addr}
	if host, port, err := net.SplitHostPort(addr); err == nil {
		s.Network, listen = "tcp", []string{"--port", port, "--bind", host}
	}
	s.args = slices.Concat(args, listen, []string{"--save", "", "--dir", dir})
	var err error
	s.log, err = os.Create(filepath.Join(dir, "log"))
	if err != nil {
		tb.Fatal(err)
	}
	tb.Cleanup(func() {
		s.Kill()
		s.log.Close()
		if tb.Failed() {
			log := testenv.ReadFile(tb, s.log.Name())
			tb.Logf("log of %s at %s:\n%s", program, addr, log[max(0, len(log)-4096):])
		}
	})
	return s
}

// Start starts the process on the data of its last run, without waiting for it.
func (s *Server) Start() {
	s.tb.Helper()
	cmd := exec.Command(s.program, s.args...)
	cmd.Stdout, cmd.Stderr, cmd.SysProcAttr = s.log, s.log, testenv.ChildAttr()
	if err := cmd.Start(); err != nil {
		s.tb.Fatal(err)
	}
	s.cmd = cmd
}

// Ready waits until the server has loaded its data, or asks for a password.
func (s *Server) Ready() {
	s.tb.Helper()
	deadline, tick := time.Now().Add(readyTimeout), time.Tick(10*time.Millisecond)
	for err := s.ping(deadline); err != nil; err = s.ping(deadline) {
		if now := <-tick; now.After(deadline) {
			s.tb.Fatalf("%s at %s is not ready after %v: %v", s.program, s.Addr, readyTimeout, err)
		}
	}
}

func (s *Server) ping(deadline time.Time) error {
	conn, err := net.DialTimeout(s.Network, s.Addr, readyTimeout)
	if err != nil {
		return err
	}
	defer conn.Close()
	conn.SetDeadline(deadline)
	if _, err := io.WriteString(conn, resptest.Command("PING")); err != nil {
		return err
	}
	r, err := resptest.Read(bufio.NewReader(conn))
	if r.IsError() && !strings.HasPrefix(r.Text, "NOAUTH") {
		return errors.New(r.Text)
	}
	return err
}

// Stop freezes the running process with SIGSTOP.
func (s *Server) Stop() { _ = s.cmd.Process.Signal(syscall.SIGSTOP) }

// Kill sends SIGKILL and waits for the process to exit.
func (s *Server) Kill() { _ = s.end(syscall.SIGKILL) }

// Terminate sends SIGTERM and waits for the process to exit. It returns an error unless the exit status is 0.
func (s *Server) Terminate() error { return s.end(syscall.SIGTERM) }

func (s *Server) end(sig syscall.Signal) error {
	if s.cmd == nil {
		return nil
	}
	_ = s.cmd.Process.Signal(sig) // Wait reports an earlier exit
	err := s.cmd.Wait()
	s.cmd = nil
	return err
}
