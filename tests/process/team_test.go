package process_test

import (
	"context"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/redfence/redfence/client"
	"github.com/redfence/redfence/internal/testenv"
	"github.com/redfence/redfence/tests/internal/process"
)

// teamRules are those of the team in docs/security.md.
const teamRules = "on >secret ~billing:* &billing:* +@lock +@read"

// team is a client that is logged in as the team, beside an operator who defined it.
type team struct {
	*client.Client
	ctx   context.Context
	nodes []*process.Node
}

func (m *team) ops(args ...any) (any, error) {
	return m.nodes[0].Redis().Do(m.ctx, args...).Result()
}

func check(t *testing.T, errs ...error) {
	t.Helper()
	if err := errors.Join(errs...); err != nil {
		t.Fatal(err)
	}
}

// TestTeamIsNeverRefused uses all of the Go client and of `redfence run` as the team, also through a failover. ACL LOG must stay empty.
func TestTeamIsNeverRefused(t *testing.T) {
	t.Parallel()
	c := process.Start(t, 3)
	leader := c.Leader()
	m := &team{ctx: within(t, 2*time.Minute), nodes: c.Others(leader)}
	_, err := m.ops(anys("ACL SETUSER billing " + teamRules)...)
	check(t, err)
	m.Client, err = client.Open(client.Options{
		Addresses: []string{leader.Client, m.nodes[0].Client, m.nodes[1].Client}, Name: "job", Username: "billing", Password: "secret", DB: 1,
	})
	check(t, err)
	t.Cleanup(func() { m.Close() })
	for _, use := range []func(*testing.T){m.locks, m.sessions, m.election, m.together, m.waitAndAsk, m.run} {
		use(t)
		m.checkNoRefusal(t)
	}
	held := granted(t)(m.Mutex("billing:failover").Lock(m.ctx))
	leader.Kill()
	check(t, held.Extend(m.ctx), held.Unlock(m.ctx))
	m.election(t)
	m.checkNoRefusal(t)
}

func anys(line string) (words []any) {
	for _, word := range strings.Fields(line) {
		words = append(words, word)
	}
	return words
}

func (m *team) checkNoRefusal(t *testing.T) {
	t.Helper()
	log, err := m.nodes[0].Redis().ACLLog(m.ctx, 100).Result()
	check(t, err)
	for _, e := range log {
		if e.Username == "billing" {
			t.Fatalf("refused: %+v", *e)
		}
	}
}

func (m *team) locks(t *testing.T) {
	options := []client.Option{client.WithOwner("o"), client.WithNote("n"), client.WithDelay(time.Second), client.WithAtMost(time.Minute)}
	rw, many, permits := m.RWMutex("billing:rw"), m.MultiLock([]string{"billing:a", "billing:b"}), m.Semaphore("billing:permits", 2)
	for _, lock := range []func(context.Context) (*client.Grant, error){
		m.Mutex("billing:m", options...).Lock, m.Mutex("billing:m", client.WithoutRenewal()).TryLock, rw.Lock, rw.TryLock, rw.RLock, rw.TryRLock,
		many.Lock, many.TryLock, permits.Acquire, permits.TryAcquire, m.Mutex("billing:least", client.WithAtLeast(time.Minute)).Lock,
	} {
		g := granted(t)(lock(m.ctx))
		check(t, g.Extend(m.ctx), g.Confirm(m.ctx), g.Unlock(m.ctx))
	}
	check(t, granted(t)(m.Mutex("billing:after").Lock(m.ctx)).UnlockAfter(m.ctx, time.Second))
	for range 2 {
		_, err := m.Once("billing:once").Do(m.ctx, func(context.Context, *client.Grant) error { return nil })
		check(t, err)
	}
}

func (m *team) sessions(t *testing.T) {
	s, err := m.OpenSession(m.ctx, client.WithNote("n"))
	check(t, err)
	one := granted(t)(m.Mutex("billing:s", client.WithSession(s)).Lock(m.ctx))
	granted(t)(m.Semaphore("billing:s2", 2, client.WithSession(s)).Acquire(m.ctx))
	check(t, s.Extend(m.ctx), one.Confirm(m.ctx), one.Unlock(m.ctx), s.Close(m.ctx))
}

// election resigns as soon as the observer has seen the leader, and goes on until it has seen that, too.
func (m *team) election(t *testing.T) {
	e := m.Election("billing:leader[*]")
	l, err := e.Campaign(m.ctx, "v")
	check(t, err)
	first, err := e.Leader(m.ctx)
	check(t, err)
	for seen, err := range e.Observe(m.ctx) {
		check(t, err)
		if seen != first {
			return
		}
		check(t, l.Resign(m.ctx))
	}
}

// whenWatched waits until a pattern has a subscriber.
func (m *team) whenWatched(t *testing.T) {
	process.Until(t, "the client subscribes", func() bool { n, _ := m.ops("PUBSUB", "NUMPAT"); return n == int64(1) })
}

func (m *team) together(t *testing.T) {
	latch, errs := m.Latch("billing:latch"), make(chan error, 2)
	run, err := latch.Start(m.ctx, 2)
	check(t, err)
	_, err = latch.Set(m.ctx, 2)
	check(t, err)
	go func() { errs <- errors.Join(run.Wait(m.ctx), latch.Wait(m.ctx)) }()
	m.whenWatched(t)
	_, err = latch.Count(m.ctx)
	check(t, err, latch.CountDown(m.ctx), latch.Run(run.ID()).CountDown(m.ctx), <-errs)
	for range 2 {
		go func() {
			p, err := m.Barrier("billing:barrier", 2).Enter(m.ctx)
			if err == nil {
				err = p.Leave(m.ctx)
			}
			errs <- err
		}()
	}
	check(t, <-errs, <-errs)
}

// waitAndAsk waits for a lock until the client has probed its node, gives up, and asks the holder for the lock.
func (m *team) waitAndAsk(t *testing.T) {
	asked, hear := context.WithCancel(m.ctx)
	defer hear()
	g := granted(t)(m.Mutex("billing:ask", client.WithAsk(func(string) { hear() })).Lock(m.ctx))
	waiting, giveUp := context.WithCancel(m.ctx)
	defer giveUp()
	errs := make(chan error, 1)
	go func() { _, err := m.Mutex("billing:ask").Lock(waiting); errs <- err }()
	process.Until(t, "the client probes its node", func() bool {
		m.checkNoRefusal(t)
		stats, _ := m.Do(m.ctx, "INFO", "commandstats")
		text, _ := stats.(string)
		return strings.Contains(text, "cmdstat_time:")
	})
	giveUp()
	if !errors.Is(<-errs, context.Canceled) {
		t.Error("the wait did not end with its context")
	}
	process.Until(t, "the holder hears the request", func() bool {
		_, err := m.Do(m.ctx, "LOCK.ASK", "billing:ask")
		return err == nil && asked.Err() != nil
	})
	check(t, g.Unlock(m.ctx))
}

func (m *team) run(t *testing.T) {
	password := filepath.Join(t.TempDir(), "password")
	check(t, os.WriteFile(password, []byte("secret"), 0o600))
	command := func(line string) *exec.Cmd {
		args := []string{"run", "--addr", m.nodes[0].Client, "--user", "billing", "--password-file", password}
		cmd := exec.CommandContext(m.ctx, process.Binary(t), append(args, strings.Fields(line)...)...)
		cmd.SysProcAttr = testenv.ChildAttr()
		return cmd
	}
	for _, flags := range []string{
		"billing:r --shared", "billing:r --permits 2", "billing:r --ttl 20s --grace 1s --note n --at-least 1m",
		"billing:r --wait 0s -E 0", "billing:r --wait 100ms -E 0",
	} {
		if out, err := command(flags + " -- true").CombinedOutput(); err != nil || len(out) > 0 {
			t.Fatalf("%s: %v: %s", flags, err, out)
		}
	}
	job := command("billing:job --on-ask TERM -- sleep 600")
	check(t, job.Start())
	ended := make(chan error, 1)
	go func() { ended <- job.Wait() }()
	heard := false
	process.Until(t, "the job ends when it is asked", func() bool {
		n, _ := m.ops("LOCK.ASK", "billing:job")
		heard = heard || n == int64(1)
		return heard && len(ended) > 0
	})
}
