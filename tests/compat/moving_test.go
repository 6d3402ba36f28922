package compat_test

import (
	"bufio"
	"flag"
	"fmt"
	"net"
	"os"
	"os/exec"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/redfence/redfence/internal/testenv"
	"github.com/redfence/redfence/internal/testenv/redisserver"
	"github.com/redfence/redfence/tests/freeport"
	"github.com/redfence/redfence/tests/internal/process"
)

var movingFull = flag.Bool("moving", false, "run the tests of docs/moving.md with all their libraries and waits")

const (
	movingGuide = "../../docs/moving.md"
	movingLease = 30 * time.Second
	// fillerKeys make a copy long enough to be killed halfway.
	fillerKeys = 5_000
)

// TestMoving follows docs/moving.md there and back, while programs hold locks, contend for others and count.
func TestMoving(t *testing.T) {
	testenv.Program(t, "redis-cli")
	chains, variants := []*toolchain{golang}, []bool{true}
	if *movingFull {
		chains, variants = append(chains, node, java), append(variants, false)
	}
	var prepared []preparedChain
	for _, chain := range chains {
		prepared = append(prepared, preparedChain{chain, chain.mustPrepare(t)})
	}
	for _, masters := range []int{3, 1} {
		for _, killed := range variants {
			t.Run(fmt.Sprintf("masters=%d,killed=%v", masters, killed), func(t *testing.T) {
				t.Parallel()
				followGuide(t, prepared, masters, killed)
			})
		}
	}
}

func followGuide(t *testing.T, chains []preparedChain, masters int, killed bool) {
	blocks := regexp.MustCompile("(?s)```sh\n(.*?)```").FindAllStringSubmatch(testenv.ReadFile(t, movingGuide), -1)
	prepare, move, back := blocks[0][1], blocks[1][1], blocks[2][1]
	c := process.Start(t, 3)
	var sites []*site
	var addrs []string
	for i, n := range c.Nodes[:masters] {
		listen := &n.Seats[i]
		if masters == 1 {
			listen = &n.Client
		}
		s := newSite(t, n, listen)
		sites, addrs = append(sites, s), append(addrs, s.public)
	}
	f := startFleet(t, chains, addrs)
	for _, s := range sites {
		s.run(prepare, "")
	}
	for _, block := range []string{move, back} {
		for _, s := range sites {
			began, rest := time.Now(), block
			if killed {
				at := strings.LastIndex(block, "redfence migrate")
				s.run(block[:at+strings.Index(block[at:], "&&")], map[string]string{move: s.private, back: s.closed}[block])
				waitInFullRun(movingLease/3 - time.Since(began)) // a vote may have only two thirds left, and the retry needs the other
				rest = strings.Replace(block[at:], "migrate", "migrate --replace", 1)
			}
			s.run(rest, "")
			c.Ready()
			logAt(t, "moved %s in %v", s.public, time.Since(began).Round(time.Millisecond))
			s.checkServer(block == move)
			waitInFullRun(movingLease)
			f.awaitProgress()
		}
	}
	f.stop()
}

// waitInFullRun lets leases run, as the guide or a slow operator does.
func waitInFullRun(d time.Duration) {
	if *movingFull {
		<-time.After(d)
	}
}

// site is the machine of a master, with Redis and a node.
type site struct {
	t      *testing.T
	node   *process.Node
	listen *string // the node's address that replaces the master
	config string  // the file that stands for the node's settings; it has that address

	public, closed, private string // the addresses for the guide's 6379, 6390 and $port
}

func newSite(t *testing.T, n *process.Node, listen *string) *site {
	addrs := freeport.Addrs(t, 2)
	s := &site{t: t, node: n, listen: listen, public: addrs[0], closed: addrs[1], private: *listen}
	s.config = testenv.WriteFile(t, t.TempDir(), "redfence.yaml", s.private)
	master := redisserver.New(t, "redis-server", s.public, testenv.WriteFile(t, t.TempDir(), "redis.conf", ""))
	master.Start()
	master.Ready()
	client := process.NewClient(s.public)
	defer client.Close()
	if err := client.Eval(t.Context(), "for i = 1, ARGV[1] do redis.call('set', 'filler:' .. i, i) end return 1", nil, fillerKeys).Err(); err != nil {
		t.Fatal(err)
	}
	return s
}

// shellFunctions let the test restart the node, and learn the process id of the command.
const shellFunctions = `systemctl() { echo restart; read -r _; }
redfence() { sh -c 'echo pid $$; exec "$0" "$@"' "$bin" "$@"; }
`

// run runs a block of the guide. If killAt is the target's address, it kills the command during the copy.
func (s *site) run(block, killAt string) {
	port := func(addr string) string { _, p, _ := net.SplitHostPort(addr); return p }
	block = strings.NewReplacer("6379", port(s.public), "6390", port(s.closed), "/etc/redfence/redfence.yaml", `"$config"`).Replace(block)
	cmd := exec.CommandContext(s.t.Context(), "sh", "-c", shellFunctions+block)
	cmd.Env = append(os.Environ(), "host=127.0.0.1", "port="+port(s.private), "config="+s.config, "bin="+process.Binary(s.t))
	input, _ := cmd.StdinPipe()
	output, _ := cmd.StdoutPipe()
	cmd.Stderr = cmd.Stdout
	if err := cmd.Start(); err != nil {
		s.t.Fatal(err)
	}
	var pid int
	var log string
	for lines := bufio.NewScanner(output); lines.Scan(); log += lines.Text() + "\n" {
		_, _ = fmt.Sscanf(lines.Text(), "pid %d", &pid)
		switch {
		case lines.Text() == "restart":
			if err := s.node.Terminate(); err != nil {
				s.t.Fatal(err)
			}
			*s.listen = testenv.ReadFile(s.t, s.config)
			s.node.Start()
			fmt.Fprintln(input)
		case lines.Text() == "copying" && killAt != "":
			s.killHalfway(pid, killAt)
		}
	}
	if err := cmd.Wait(); err != nil && (killAt == "" || cmd.ProcessState.ExitCode() != 128+int(syscall.SIGKILL)) {
		s.t.Fatalf("%v\n%s\n%s", err, block, log)
	}
}

// killHalfway kills the command once the target has keys. The command runs only between two polls, so it rarely finishes first.
func (s *site) killHalfway(pid int, target string) {
	client := process.NewClient(target)
	defer client.Close()
	process.Until(s.t, "the copy has begun", func() bool {
		_ = syscall.Kill(pid, syscall.SIGSTOP)
		keys := client.DBSize(s.t.Context()).Val()
		if keys == 0 {
			_ = syscall.Kill(pid, syscall.SIGCONT)
			return false
		}
		s.t.Logf("killing the copy at %d keys", keys)
		_ = syscall.Kill(pid, syscall.SIGKILL)
		return true
	})
}

// checkServer checks which server has the clients' address, and that it has all keys.
func (s *site) checkServer(redfence bool) {
	client := process.NewClient(s.public)
	defer client.Close()
	is, keys := strings.Contains(client.Info(s.t.Context()).Val(), "redfence_version"), client.Keys(s.t.Context(), "filler:*").Val()
	if is != redfence || len(keys) != fillerKeys {
		s.t.Fatalf("%s has %d of %d keys; it is Redfence: %v", s.public, len(keys), fillerKeys, is)
	}
}
