package demo

import (
	"context"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"github.com/redfence/redfence/cmd/redfence/internal/cluster"
	"github.com/redfence/redfence/cmd/redfence/internal/operator"
	"github.com/redfence/redfence/cmd/redfence/internal/settings"
)

// process is one node of redfence demo.
type process struct {
	id, client, http, raft string
	seats                  []string
	dir                    string // of its log and its data
	cmd                    *exec.Cmd
	exited                 chan struct{} // closed when cmd has exited
}

// start starts the node's process.
func (n *process) start(line string) error {
	self, err := os.Executable()
	if err != nil {
		return err
	}
	if err := os.MkdirAll(n.dir, 0o700); err != nil {
		return err
	}
	log, err := os.OpenFile(n.logFile(), os.O_APPEND|os.O_CREATE|os.O_WRONLY, 0o600)
	if err != nil {
		return err
	}
	defer log.Close()
	n.cmd = exec.Command(self, "demo", "node", "--node-id", n.id, "--data-dir", filepath.Join(n.dir, "data"), "--cluster", line,
		"--listen", n.client, "--seats", strings.Join(n.seats, ","), "--raft-listen", n.raft, "--http-listen", n.http)
	n.cmd.Args[0] = os.Args[0]
	n.cmd.Env = settings.CleanEnviron()
	n.cmd.Stderr = log
	// The terminal's Ctrl-C is for the demo alone, which then ends its nodes.
	n.cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	if _, err := n.cmd.StdinPipe(); err != nil {
		return err
	}
	if err := n.cmd.Start(); err != nil {
		return err
	}
	n.exited = make(chan struct{})
	go func(cmd *exec.Cmd, exited chan struct{}) {
		defer close(exited)
		_ = cmd.Wait() // ProcessState has the result
	}(n.cmd, n.exited)
	return nil
}

// kill kills the process. Its data is removed afterwards, so there is nothing to save.
func (n *process) kill() {
	if n.exited == nil {
		return
	}
	_ = n.cmd.Process.Kill() // it may have exited by itself
	<-n.exited
}

// notifyExit sends the node when its process has exited.
func (n *process) notifyExit(to chan<- *process) {
	<-n.exited
	to <- n
}

func (n *process) logFile() string { return filepath.Join(n.dir, "log") }

// waitReady waits until the node can serve.
func (n *process) waitReady(ctx context.Context) error {
	const startMax = 30 * time.Second
	for began := time.Now(); ; {
		if st, _ := cluster.StatusOf(ctx, operator.Target{}, n.client); st.Ready {
			return nil
		}
		select {
		case <-n.exited:
			log, _ := os.ReadFile(n.logFile())
			return fmt.Errorf("%s exited (%v). Its log:\n%s", n.id, n.cmd.ProcessState, log)
		default:
		}
		if time.Since(began) > startMax {
			log, _ := os.ReadFile(n.logFile())
			return fmt.Errorf("%s is not ready after %v. Its log:\n%s", n.id, startMax, log)
		}
		if err := operator.Pause(ctx); err != nil {
			return err
		}
	}
}

// freePorts returns n loopback addresses on which nothing listens, with ports from first on.
func freePorts(first, n int) ([]string, error) {
	var addrs []string
	for port := first; len(addrs) < n; port++ {
		if port > 65535 {
			return nil, fmt.Errorf("can't find %d free ports starting at %d: choose another --port", n, first)
		}
		ln, err := net.Listen("tcp", fmt.Sprintf("127.0.0.1:%d", port))
		if err != nil {
			continue
		}
		addrs = append(addrs, ln.Addr().String())
		ln.Close()
	}
	return addrs, nil
}
