//go:build linux

package run

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/creack/pty"

	"github.com/redfence/redfence/internal/testenv"
)

// scenario is a row of the comparison. Its observation is the lines of the file seen, joined by "; ".
type scenario struct {
	name     string
	script   string // for bash; $W is the wrapper with its lock
	terminal bool   // without a terminal, stdout goes to seen
	steps    []step // without steps, the script runs to its end
	want     string // the observation under both wrappers

	// An intended difference has an observation for each wrapper, and a phrase that names it. The manual's rows begin with such phrases.
	flock, run, phrase string
}

// TestSameAsFlock runs each scenario under flock and under redfence run.
func TestSameAsFlock(t *testing.T) {
	t.Parallel()
	testenv.Program(t, "flock")
	r := newRig(t)
	c := newCases(t, 12)
	defer c.wait()
	for _, sc := range scenarios() {
		c.run(sc.name+"/flock", func(t *testing.T, _ func()) { sc.play(r.newScene(t), true, cmp.Or(sc.want, sc.flock)) })
		c.run(sc.name+"/run", func(t *testing.T, _ func()) { sc.play(r.newScene(t), false, cmp.Or(sc.want, sc.run)) })
	}
}

func scenarios() []scenario {
	return slices.Concat(
		statusScenarios, inheritanceScenarios, leftoverScenarios, signalScenarios, deliveryScenarios(), terminalScenarios, jobControlScenarios,
	)
}

func (sc scenario) play(s *scene, flock bool, want string) {
	wrapper := "W=redfence run " + s.lock + " --"
	if flock {
		wrapper = "W=flock " + s.path("lock")
	}
	s.env = append(s.env, wrapper)
	p := &play{shell: s.newShell(sc.script), flock: flock, want: strings.Split(want, "; ")}
	if sc.terminal {
		p.startAtTerminal()
	} else {
		p.start()
	}
	for _, step := range sc.steps {
		step(p)
	}
	p.status()
	if got := strings.Join(s.lines("seen"), "; "); got != want {
		s.t.Errorf("\n got: %s\nwant: %s", got, want)
	}
}

// play is a scenario under one wrapper.
type play struct {
	*shell
	flock   bool
	want    []string
	entered int // command lines
}

// step is an action of the user, or a wait.
type step func(*play)

// quiet is how long the observation must stay unchanged to show that an event doesn't happen. It is longer than the delay with which run
// forwards a signal, and than the time within which run takes two signals for one.
const quiet = 400 * time.Millisecond

// settle waits for the lines that are expected before the next "|", and for any that follow unexpectedly. Then it notes "|".
func settle(p *play) {
	seen, changed := p.lines("seen"), time.Now()
	next := 0
	for _, line := range append(seen, "|") {
		if line == "|" {
			next += slices.Index(p.want[next:], "|") + 1
		}
	}
	p.until(fmt.Sprintf("the observation is %q", p.want[:next]), func() bool {
		if now := p.lines("seen"); len(now) != len(seen) {
			seen, changed = now, time.Now()
		}
		return len(seen) >= next-1 && time.Since(changed) > quiet
	})
	p.note("|")
}

func started(name string) step { return func(p *play) { p.pid(name) } }
func finish(name string) step  { return func(p *play) { p.finish(name) } }

func stopped(name string) step {
	return func(p *play) {
		pid := p.pid(name)
		p.until(name+" is stopped", func() bool { return state(pid) == 'T' })
	}
}

func toWrapper(sig syscall.Signal) step { return func(p *play) { p.signal(sig) } }
func toGroup(sig syscall.Signal) step   { return func(p *play) { p.signalGroup(sig) } }

func noteStatus(p *play) { p.note(p.status()) }

func noteAlive(name string) step {
	return func(p *play) {
		if state(p.pid(name)) != 'Z' {
			p.note(name + " runs")
		}
	}
}

func noteLock(p *play) {
	if p.locked() {
		p.note("held")
	} else {
		p.note("free")
	}
}

// released waits until the lock is free, and notes that.
func released(p *play) {
	p.until("the lock is free", func() bool { return !p.locked() })
	p.note("free")
}

func (p *play) locked() bool {
	if !p.flock {
		return p.held()
	}
	f, err := os.Open(p.path("lock"))
	check(p.t, err)
	defer func() { _ = f.Close() }()
	err = syscall.Flock(int(f.Fd()), syscall.LOCK_EX|syscall.LOCK_NB)
	if errors.Is(err, syscall.EWOULDBLOCK) {
		return true
	}
	check(p.t, err)
	check(p.t, syscall.Flock(int(f.Fd()), syscall.LOCK_UN))
	return false
}

// otherHolder takes the lock in another session, with the probe holder.
func otherHolder(p *play) {
	p.newShell("exec $W probe holder").start()
	p.pid("holder")
}

// queued waits until the wrapper of the command "true" waits for the lock.
func queued(p *play) {
	p.until("the wrapper waits for the lock", func() bool {
		if p.flock {
			return slices.Contains(p.commands(), "flock "+p.path("lock")+" true")
		}
		info, err := p.redis.Do(p.t.Context(), "LOCK.INFO", p.lock).Result()
		check(p.t, err)
		return strings.Contains(strings.ReplaceAll(fmt.Sprint(info), ":", " "), "waiting 1")
	})
}

const (
	ctrlC         = "\x03"
	ctrlZ         = "\x1a"
	ctrlBackslash = "\x1c"
	// interactive is the script of a shell with job control, which counts its prompts in a file.
	interactive = `PROMPT_COMMAND='echo >>prompts' HISTFILE= exec bash --norc --noprofile --noediting -i`
)

func press(keys string) step {
	return func(p *play) {
		_, err := p.terminal.WriteString(keys)
		check(p.t, err)
	}
}

// enter waits for the next prompt of an interactive shell, and types a command line.
func enter(line string) step {
	return func(p *play) {
		p.until("the prompt for "+line, func() bool { return len(p.lines("prompts")) > p.entered })
		p.entered++
		press(line + "\n")(p)
	}
}

func resize(p *play) { check(p.t, pty.Setsize(p.terminal, &pty.Winsize{Rows: 50, Cols: 132})) }
func hangUp(p *play) { check(p.t, p.terminal.Close()) }

// toPIDFile signals a process of the scene, unless it has exited.
func toPIDFile(name string, sig syscall.Signal) step {
	return func(p *play) {
		if pid := p.pid(name); slices.Contains(p.processes(), pid) {
			check(p.t, syscall.Kill(pid, sig))
		}
	}
}

// killedUnderRun waits for the end of a process that only run ends.
func killedUnderRun(name string) step {
	return func(p *play) {
		pid := p.pid(name)
		p.until(name+" is killed", func() bool { return p.flock || state(pid) == 'Z' })
	}
}
