package smoke_test

import (
	"debug/buildinfo"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/redfence/redfence/internal/testenv"
	"github.com/redfence/redfence/tests/freeport"
	"github.com/redfence/redfence/tests/internal/process"
)

// command returns a command that runs in dir, without the variables of the make that runs the tests.
func command(t *testing.T, dir, name string, args ...string) *exec.Cmd {
	cmd := exec.CommandContext(t.Context(), name, args...)
	cmd.Cancel = func() error { return cmd.Process.Signal(syscall.SIGTERM) }
	cmd.Dir, cmd.Env = dir, append(os.Environ(), "MAKEFLAGS=")
	return cmd
}

func output(t *testing.T, cmd *exec.Cmd) string {
	t.Helper()
	out, err := cmd.CombinedOutput()
	if err != nil {
		t.Fatalf("%v: %v\n%s", cmd, err, out)
	}
	return string(out)
}

// checkout returns a directory in which `make -o build` works, so that the developer's own data stays untouched.
func checkout(t *testing.T) string {
	dir := t.TempDir()
	const script = `for f in Makefile tools deploy cmd client; do ln -s "$0/$f" .; done; mkdir bin; ln -s "$1" bin/redfence`
	output(t, command(t, dir, "sh", "-ec", script, testenv.Root(t), process.Binary(t)))
	return dir
}

// lockOn starts nodes with cmd, takes a lock at each, and requires that they use the ports that follow from port.
func lockOn(t *testing.T, cmd *exec.Cmd, nodes, port int) {
	log, err := os.Create(filepath.Join(t.TempDir(), "log"))
	if err != nil {
		t.Fatal(err)
	}
	defer log.Close()
	cmd.Stderr = log
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	said := func() string { return testenv.ReadFile(t, log.Name()) }
	t.Cleanup(func() {
		_ = cmd.Wait()
		if t.Failed() {
			t.Log(said())
		}
	})
	process.UntilWithin(t, patience, "the nodes are ready", func() bool { return strings.Count(said(), "msg=ready") >= nodes })
	for node := range nodes {
		addr := func(offset int) string { return fmt.Sprint("127.0.0.1:", port+100*node+offset) }
		for _, offset := range []int{0, 2, 3, 4, 1000, 2000} {
			if !strings.Contains(said(), addr(offset)) {
				t.Errorf("no node listens on %s", addr(offset))
			}
		}
		client, try := process.NewClient(addr(0)), 0
		process.Until(t, "a lock is granted", func() bool {
			try++
			return client.SetNX(t.Context(), fmt.Sprint(t.Name(), node, try), "alice", time.Minute).Val()
		})
		client.Close()
	}
}

// TestMakeOnOtherPorts starts each target twice in one checkout, so the second start finds data from other ports.
func TestMakeOnOtherPorts(t *testing.T) {
	testenv.Long(t)
	dir := checkout(t)
	for _, port := range []int{freeport.Cluster(t), freeport.Cluster(t)} {
		for target, nodes := range map[string]int{"run": 1, "cluster": 3} {
			t.Run(target, func(t *testing.T) {
				lockOn(t, command(t, dir, "make", "-o", "build", target, fmt.Sprint("PORT=", port)), nodes, port)
			})
		}
	}
}

// TestMakeClusterHasAProxy kills the proxy's node under a client that never retries.
func TestMakeClusterHasAProxy(t *testing.T) {
	testenv.Long(t)
	port, dir := freeport.Cluster(t), checkout(t)
	lockOn(t, command(t, dir, "sh", "-c", fmt.Sprint("exec make -s -o build cluster >stdout PORT=", port)), 3, port)
	var addrs []string // the proxy's, then its seats
	process.Until(t, "the addresses are printed", func() bool {
		addrs = regexp.MustCompile(`127\.0\.0\.1:\d+`).FindAllString(testenv.ReadFile(t, dir+"/stdout"), -1)
		return len(addrs) == 4
	})
	for i, addr := range addrs {
		client := process.NewClient(addr)
		defer client.Close()
		process.Until(t, addr+" serves", func() bool { return client.Ping(t.Context()).Err() == nil })
		if i == 0 {
			pid, err := strconv.Atoi(client.InfoMap(t.Context(), "server").Item("Server", "process_id"))
			if err != nil || syscall.Kill(pid, syscall.SIGKILL) != nil {
				t.Fatalf("can't kill process %d: %v", pid, err)
			}
		}
		if ok, err := client.SetNX(t.Context(), fmt.Sprint("door", min(i, 1)), "alice", time.Minute).Result(); !ok {
			t.Errorf("no lock at %s: %v", addr, err)
		}
	}
}

func TestMakeRefusesPorts(t *testing.T) {
	dir, port := checkout(t), freeport.Cluster(t)
	busy, err := net.Listen("tcp", fmt.Sprint("127.0.0.1:", port+2000))
	if err != nil {
		t.Fatal(err)
	}
	defer busy.Close()
	for _, target := range []string{"run", "cluster"} {
		for value, want := range map[string]string{
			"redis": "is invalid", "0": "is invalid", "07379": "is invalid", "65000": "is invalid",
			fmt.Sprint(port): busy.Addr().String() + ": address already in use",
		} {
			out, err := command(t, dir, "make", "-o", "build", target, "PORT="+value).CombinedOutput()
			if err == nil || !regexp.MustCompile(want+".* make "+target+" PORT=").Match(out) {
				t.Errorf("make %s PORT=%s: %v\n%s", target, value, err, out)
			}
		}
	}
}

// The suggested PORT must be free too: 7379 is the raft port of a node on 6379.
func TestMakeSuggestsFreePorts(t *testing.T) {
	const script = `. deploy/local-ports; busy_port() { (($1 < 7390)) && echo "$1"; }; check_ports 6379 1 run`
	if out, _ := command(t, testenv.Root(t), "bash", "-c", script).CombinedOutput(); !strings.HasSuffix(string(out), "make run PORT=7399\n") {
		t.Errorf("%s", out)
	}
}

func TestMakeIgnoresPortInTheEnvironment(t *testing.T) {
	out := output(t, command(t, checkout(t), "env", "PORT=4567", "make", "--no-print-directory", "-n", "-o", "build", "run", "cluster"))
	if strings.Contains(out, "4567") {
		t.Error(out)
	}
}

// TestArchive packs the binary of the tests as make archive does, unpacks it elsewhere, follows the manual's links, and takes a lock.
func TestArchive(t *testing.T) {
	testenv.Long(t)
	dir := t.TempDir()
	output(t, command(t, testenv.Root(t), "tools/archive", process.Binary(t), dir+"/unpacked.tar.gz"))
	output(t, command(t, dir, "tar", "-xzf", "unpacked.tar.gz"))
	dir += "/unpacked"
	output(t, command(t, dir, "ls", "LICENSE", "docs/README.md", "docs/console.png", "share/redfence-serve.1.gz", "deploy/redfence.service"))
	checkLicenses(t, dir)
	pages, _ := filepath.Glob(dir + "/docs/*.md")
	links := regexp.MustCompile(`\]\(([\w./-]+)[)#]`)
	for _, page := range append(pages, dir+"/README.md") {
		for _, link := range links.FindAllStringSubmatch(testenv.ReadFile(t, page), -1) {
			if _, err := os.Stat(filepath.Join(filepath.Dir(page), link[1])); err != nil {
				t.Errorf("%s links to %s, which the archive lacks", filepath.Base(page), link[1])
			}
		}
	}
	port := freeport.Cluster(t)
	lockOn(t, command(t, dir, "deploy/local-node", "./redfence", fmt.Sprint(port)), 1, port)
}

// checkLicenses checks that an unpacked archive has a license text for each module in its binary.
func checkLicenses(t *testing.T, dir string) {
	info, err := buildinfo.ReadFile(dir + "/redfence")
	if err != nil || len(info.Deps) == 0 {
		t.Fatalf("the binary lists no modules: %v", err)
	}
	licenses := testenv.ReadFile(t, dir+"/THIRD_PARTY_LICENSES")
	for _, module := range info.Deps {
		name := module.Path + "@" + module.Version
		if !regexp.MustCompile(regexp.QuoteMeta(name) + `/(?i:licen[sc]e|copying).*\n\s*[^=\s]`).MatchString(licenses) {
			t.Errorf("THIRD_PARTY_LICENSES lacks the license of %s", name)
		}
	}
}
