//go:build linux

// Package production_test runs docs/production.md and the node tasks of docs/cluster.md and docs/recovery.md, from the Debian package of
// make deb. Each host has its own network and mount namespace. The programs in testdata stand in for systemd, apt and scp.
package production_test

import (
	"bufio"
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/redfence/redfence/internal/testenv"
)

const (
	// packageVariable has the path of the Debian package.
	packageVariable = "REDFENCE_DEB"
	// isolatedVariable is set in the process that has namespaces of its own.
	isolatedVariable = "PRODUCTION_TEST_ISOLATED"
	// scriptTimeout ends a script that waits for a node that never gets ready.
	scriptTimeout = time.Minute
)

// isolate reports whether this process has its own network, mounts and processes. If not, it runs the test in one that has.
func isolate(t *testing.T) bool {
	if os.Getenv(isolatedVariable) != "" {
		return true
	}
	if os.Getenv(packageVariable) == "" {
		t.Skip("make recipes runs it")
	}
	unshare := []string{"--net", "--mount", "--pid", "--kill-child", "--mount-proc"}
	if exec.Command("unshare", append(unshare, "ip", "link")...).Run() != nil {
		testenv.Missing(t, "root, unshare and ip, to create hosts")
	}
	cmd := exec.Command("unshare", append(unshare, os.Args[0], "-test.run=^"+t.Name()+"$")...)
	cmd.Env, cmd.SysProcAttr = append(os.Environ(), isolatedVariable+"=1"), testenv.ChildAttr()
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	return false
}

// site is a network of hosts. The test's own namespace is the operator's machine.
type site struct {
	t        *testing.T
	dir      string
	operator *host
	homes    map[string]string // by host name
}

// host is a machine with one shell, whose directory and exported variables last from script to script.
type host struct {
	*site
	name, home string
	pid        int // of a process in its namespaces
}

func newSite(t *testing.T) *site {
	s := &site{t: t, dir: t.TempDir(), homes: map[string]string{}}
	s.operator = &host{site: s, name: "operator", home: t.TempDir(), pid: os.Getpid()}
	s.operator.run(`mkdir "$HOSTS" && ip link add lan up type bridge`)
	return s
}

// boot starts a host that has the package in its home directory.
func (s *site) boot(name, address string) *host {
	h := &host{site: s, name: address, home: s.t.TempDir()}
	s.homes[name] = h.home
	cmd := exec.Command("unshare", "--net", "--mount", "--uts", "testdata/boot", s.t.TempDir())
	cmd.Stderr = os.Stderr
	input, err := cmd.StdinPipe()
	s.must(err)
	output, err := cmd.StdoutPipe()
	s.must(err)
	s.must(cmd.Start())
	s.t.Cleanup(func() {
		if journal, _ := os.ReadFile(h.home + "/journal"); s.t.Failed() {
			s.t.Logf("the journal of %s:\n%s", address, journal)
		}
		_ = input.Close()
		_ = cmd.Wait()
	})
	_, err = bufio.NewReader(output).ReadString('\n')
	s.must(err)
	h.pid = cmd.Process.Pid
	s.operator.run(fmt.Sprintf(`ip link add v%d up master lan type veth peer name eth0 netns %[1]d`, h.pid))
	h.run(`ln -s "$` + packageVariable + `" . && ip link set eth0 up && hostname ` + name)
	h.setAddress(address)
	return h
}

func (h *host) setAddress(address string) {
	h.name = address
	h.run(fmt.Sprintf(`ip address flush dev eth0 && ip address add %s/24 dev eth0 && ln -sfn /proc/%d/root "$HOSTS/%[1]s"`, address, h.pid))
}

// die cuts the host off without closing its connections, and kills its node.
func (h *host) die() { h.run("ip link set eth0 down && systemctl kill -s KILL redfence") }

// run runs a script as root, and returns its output. It fails the test if a command fails.
func (h *host) run(script string) string {
	h.t.Helper()
	tools, err := filepath.Abs("testdata")
	h.must(err)
	ctx, cancel := context.WithTimeout(context.Background(), scriptTimeout)
	defer cancel()
	// An error on the left of && doesn't stop a script, so the status of the last list counts too.
	const shell = `cd; [ ! -e shell ] || . ./shell
		redis-cli() { command redis-cli --no-raw "$@"; }
		eval "$0"
		{ export -p | grep ' RED'; printf 'cd %q\n' "$PWD"; } >~/shell`
	cmd := exec.CommandContext(ctx, "nsenter", "--net", "--mount", "--uts", "--target", strconv.Itoa(h.pid), "bash", "-euc", shell, script)
	cmd.Env = []string{
		"PATH=" + tools + ":/usr/sbin:/usr/bin:/sbin:/bin:" + os.Getenv("PATH"), "HOME=" + h.home, "JOURNAL=" + h.home + "/journal",
		"HOSTS=" + h.dir + "/hosts", packageVariable + "=" + os.Getenv(packageVariable),
	}
	cmd.WaitDelay = time.Second
	out, err := cmd.CombinedOutput()
	if err != nil {
		h.t.Fatalf("on %s: %v\n%s\n%s", h.name, err, script, out)
	}
	return strings.TrimSpace(string(out))
}

func (s *site) must(err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatal(err)
	}
}
