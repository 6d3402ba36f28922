package process_test

import (
	"context"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"

	"github.com/redis/go-redis/v9"

	"github.com/redfence/redfence/internal/testenv"
	"github.com/redfence/redfence/tests/freeport"
	"github.com/redfence/redfence/tests/internal/process"
)

// manual runs the commands of docs/cluster.md and docs/recovery.md as they are written there. The machines 10.0.0.1 to 10.0.0.3 are
// ports and directories of this one.
type manual struct {
	t        *testing.T
	commands map[string][]string // by section
	ports    map[string]string   // of an address in the text, here
	home     string
	running  map[int]*exec.Cmd // by machine
}

var placeInManual = regexp.MustCompile(`10\.0\.0\.[0-9]:[0-9]+`)

// manualPassword is the one that the section Secrets exports for all commands.
const manualPassword = "secret"

func openManual(t *testing.T) *manual {
	m := &manual{t: t, commands: map[string][]string{}, ports: map[string]string{}, home: t.TempDir(), running: map[int]*exec.Cmd{}}
	var text []byte
	for _, name := range []string{"cluster.md", "recovery.md"} {
		page, err := os.ReadFile("../../docs/" + name)
		if err != nil {
			t.Fatal(err)
		}
		text = append(text, page...)
	}
	section := ""
	for line := range strings.Lines(strings.ReplaceAll(string(text), "\\\n", " ")) {
		if title, ok := strings.CutPrefix(line, "## "); ok {
			section = strings.TrimSpace(title)
		}
		if command, ok := strings.CutPrefix(strings.TrimSpace(line), "redfence "); ok && strings.HasPrefix(line, "    ") {
			m.commands[section] = append(m.commands[section], command)
		}
	}
	t.Cleanup(func() {
		for machine := range m.running {
			m.stop(machine, syscall.SIGKILL)
		}
	})
	return m
}

// command is the one command of a section that begins with some words.
func (m *manual) command(section, begins string) string {
	m.t.Helper()
	for _, c := range m.commands[section] {
		if strings.HasPrefix(c, begins) {
			return c
		}
	}
	m.t.Fatalf("the manual has no command %q under %q", begins, section)
	return ""
}

// at is an address of the text, here.
func (m *manual) at(place string) string {
	if m.ports[place] == "" {
		m.ports[place] = freeport.Addrs(m.t, 1)[0]
	}
	return m.ports[place]
}

func (m *manual) dir(machine int) string {
	return filepath.Join(m.home, fmt.Sprint("machine-", machine))
}

// prepare makes a command of the text one of a machine.
func (m *manual) prepare(machine int, command string) *exec.Cmd {
	command = strings.ReplaceAll(command, "/var/lib/redfence", m.dir(machine))
	cmd := exec.Command(process.Binary(m.t), strings.Fields(placeInManual.ReplaceAllStringFunc(command, m.at))...)
	cmd.Dir = m.home
	cmd.Env = append(os.Environ(), "REDFENCE_HTTP_LISTEN="+m.at(fmt.Sprintf("10.0.0.%d:8379", machine)),
		"REDFENCE_PASSWORD="+manualPassword, "REDFENCE_CLUSTER_SECRET=0123456789abcdef")
	if !strings.Contains(command, "--seats") {
		cmd.Env = append(cmd.Env, "REDFENCE_SEATS=none")
	}
	return cmd
}

// run runs a command to its end and returns what it said.
func (m *manual) run(machine int, command string) string {
	m.t.Helper()
	out, err := m.prepare(machine, command).CombinedOutput()
	if err != nil {
		m.t.Fatalf("redfence %s: %v\n%s", command, err, out)
	}
	return string(out)
}

// serve starts a node and waits until it is ready.
func (m *manual) serve(machine int, command string) {
	m.t.Helper()
	cmd := m.prepare(machine, command)
	log := new(strings.Builder)
	cmd.Stderr = log
	cmd.SysProcAttr = testenv.ChildAttr()
	if err := cmd.Start(); err != nil {
		m.t.Fatal(err)
	}
	m.running[machine] = cmd
}

func (m *manual) ready(machine int) {
	m.t.Helper()
	process.Until(m.t, fmt.Sprintf("machine %d is ready", machine), func() bool {
		resp, err := http.Get("http://" + m.at(fmt.Sprintf("10.0.0.%d:8379", machine)) + "/readyz")
		if err != nil {
			return false
		}
		resp.Body.Close()
		return resp.StatusCode == http.StatusOK
	})
}

func (m *manual) stop(machine int, how syscall.Signal) {
	if cmd := m.running[machine]; cmd != nil {
		_ = cmd.Process.Signal(how)
		_ = cmd.Wait()
		delete(m.running, machine)
	}
}

// lose ends a node and its disk.
func (m *manual) lose(machine int) {
	m.t.Helper()
	m.stop(machine, syscall.SIGKILL)
	if err := os.RemoveAll(m.dir(machine)); err != nil {
		m.t.Fatal(err)
	}
}

// ofThree is the command under "Three nodes", which shows it for n1, for a machine.
func (m *manual) ofThree(machine int) string {
	flags, line, _ := strings.Cut(m.command("Three nodes", "serve --node-id n1"), "--cluster")
	flags = strings.ReplaceAll(strings.ReplaceAll(flags, "n1", fmt.Sprint("n", machine)), "10.0.0.1", fmt.Sprint("10.0.0.", machine))
	return flags + "--cluster" + line
}

func (m *manual) client(machine int) *redis.Client {
	c := process.NewClient(m.at(fmt.Sprintf("10.0.0.%d:6379", machine)))
	c.Options().Password = manualPassword
	m.t.Cleanup(func() { c.Close() })
	return c
}

// take takes locks and returns their tokens.
func (m *manual) take(machine int, names ...string) (tokens []int64) {
	m.t.Helper()
	for _, name := range names {
		answer, err := m.client(machine).Do(context.Background(), "LOCK.ACQUIRE", name, "alice", 600_000).Int64Slice()
		if err != nil {
			m.t.Fatalf("%s at machine %d: %v", name, machine, err)
		}
		tokens = append(tokens, answer[0])
	}
	return tokens
}

// held checks that locks are where they were, and that a new one has a higher token.
func (m *manual) held(machine int, names []string, tokens []int64) {
	m.t.Helper()
	for i, token := range m.take(machine, names...) {
		if token != tokens[i] {
			m.t.Errorf("alice held %s with token %d, and has %d at machine %d", names[i], tokens[i], token, machine)
		}
	}
	if last := m.take(machine, "another"); last[0] <= tokens[len(tokens)-1] {
		m.t.Errorf("tokens went from %d to %d", tokens[len(tokens)-1], last[0])
	}
	m.client(machine).Do(context.Background(), "LOCK.RELEASE", "another", "alice")
}

// TestManualGrowsACluster: day one, and three nodes on day two.
func TestManualGrowsACluster(t *testing.T) {
	t.Parallel()
	m := openManual(t)
	grow := m.commands["From one node to three"]
	if len(grow) != 3 {
		t.Fatalf("%d commands", len(grow))
	}
	m.serve(1, grow[0])
	m.ready(1)
	names := []string{"a", "b"}
	tokens := m.take(1, names...)
	for i := 1; i < 3; i++ {
		m.serve(i+1, grow[i])
		m.ready(i + 1)
	}
	m.held(3, names, tokens)
	for machine := 1; machine <= 3; machine++ {
		m.stop(machine, syscall.SIGTERM)
		m.serve(machine, m.ofThree(machine))
		m.ready(machine)
	}
	m.lose(1)
	m.serve(1, m.ofThree(1))
	m.ready(1)
	m.held(1, names, tokens)
}

// TestManualAfterTheWorstDay: load, backup, all disks lost, restore, load; then two of three disks lost. Every lock of the
// backup is there, and tokens are above all that were seen before.
func TestManualAfterTheWorstDay(t *testing.T) {
	t.Parallel()
	m := openManual(t)
	begin := func(machines ...int) {
		for _, machine := range machines {
			m.serve(machine, m.ofThree(machine))
		}
		for _, machine := range machines {
			m.ready(machine)
		}
	}
	begin(1, 2, 3)
	var names []string
	for i := range 200 {
		names = append(names, fmt.Sprint("lock:", i))
	}
	tokens := m.take(1, names...)
	m.run(1, m.command("Backups", "backup"))
	late := m.take(2, "late")
	for machine := 1; machine <= 3; machine++ {
		m.lose(machine)
	}
	m.run(1, m.command("Restoring a backup", "restore"))
	begin(1)
	begin(2, 3)
	m.held(2, names, tokens)
	if again := m.take(3, "late"); again[0] <= late[0] {
		t.Errorf("tokens had come to %d, and went on with %d", late[0], again[0])
	}
	m.lose(1)
	m.lose(2)
	m.stop(3, syscall.SIGTERM)
	recovery := m.commands["Quorum loss"]
	if len(recovery) != 2 {
		t.Fatalf("the manual recovers from quorum loss with %q, want two commands", recovery)
	}
	for _, command := range recovery {
		t.Log(m.run(3, command))
	}
	begin(3)
	begin(1, 2)
	m.held(1, append(names, "late"), append(tokens, m.take(3, "late")...))
}
