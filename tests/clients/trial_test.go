package clients_test

import (
	"fmt"
	"regexp"
	"strings"
	"time"

	"github.com/redfence/redfence/tests/internal/process"
)

const (
	// allowance is what the manual adds to a wait for a failover.
	allowance = 8 * time.Second
	// slack allows for a busy machine.
	slack     = 3 * time.Second
	probeWait = 300 * time.Millisecond
	// busyLock belongs to the rival.
	busyLock = "probe:busy"
)

// A trial is one run of the program, with one disturbance at one step. Its checks are the same for all clients and disturbances.
type trial struct {
	scene
	variant
	valve *valve
	w     *worker
	step  step
	name  string
	ttl   time.Duration

	holder, waiter *hold
	holds          []*hold // these two and any others, in the order in which they end
	probe          *hold   // a call with a deadline, which is open during the disturbance
	probeSince     time.Time
	commands       []*hold // of the application, blocked in BLPOP

	// excused has a pattern for each call that the disturbance may end in another way than usual.
	excused map[*hold]string
	// after is the token of a rival that has had the lock meanwhile. Work that begins later needs a higher one.
	after int64
}

// A step is a part of the program. Its command can be recognized on the wire, and its effect in the cluster.
type step struct {
	name, command string
	begin         func(*trial)
	executed      func(*trial) bool
}

const acquireStep, waitStep, renewalStep, handoverStep, releaseStep = "acquire", "wait", "renewal", "handover", "release"

var steps = []step{
	{acquireStep, "LOCK.ACQUIRE", func(r *trial) { r.holder = r.hold(r.name) }, func(r *trial) bool { return r.token() > 0 }},
	{waitStep, "LOCK.ACQUIRE", func(r *trial) { r.waiter = r.hold(r.name) }, func(r *trial) bool { return r.info(r.name)["waiting"] == int64(1) }},
	{renewalStep, "LOCK.EXTEND", func(*trial) {}, func(*trial) bool { return true }},
	{handoverStep, "LOCK.RELEASE", func(r *trial) { r.holder.leave() }, func(r *trial) bool { return r.token() != r.holder.token }},
	{releaseStep, "LOCK.RELEASE", func(r *trial) { r.waiter.leave() }, func(r *trial) bool { return r.token() == 0 }},
}

func (r *trial) hold(name string) *hold {
	r.holds = append(r.holds, r.w.hold("mutex", name, r.ttl, process.Wait))
	return r.holds[len(r.holds)-1]
}

func (r *trial) token() int64 {
	token, _ := r.do("LOCK.TOKEN", r.name).(int64)
	return token
}

// run takes the program to its step, lets disturb take that step, and checks the rest.
func (r *trial) run(disturb func(*trial)) {
	for _, s := range steps {
		if s.name == r.step.name {
			break
		}
		s.begin(r)
		r.untilExecuted(s)
		switch s.name {
		case acquireStep:
			r.holder.granted(0)
		case waitStep:
			r.w.hold("mutex", r.name, r.ttl, 0).expect("held") // so the reply to the waiter has arrived
		case handoverStep:
			r.holder.expect("ok")
			r.waiter.granted(r.holder.token)
			r.holds = r.holds[1:]
		}
	}
	disturb(r)
	r.valve.open()
	for _, h := range r.holds {
		r.checkHold(h)
	}
	r.checkProbe()
	if r.w.closed {
		r.w.untilExit()
	} else {
		r.checkFreeLock()
	}
	r.checkCommands()
	r.untilFree(r.name)
}

func (r *trial) untilExecuted(s step) {
	process.Until(r.t, "the cluster has executed the "+s.name, func() bool { return s.executed(r) })
}

// begin starts the probe and the step.
func (r *trial) begin() {
	r.probe, r.probeSince = r.w.hold("mutex", busyLock, r.ttl, probeWait), time.Now()
	r.step.begin(r)
}

// onWire returns the pattern of a command for the lock.
func (r *trial) onWire(command string) string { return command + `\r\n\$\d+\r\n` + r.name }

// beginWithoutReply returns when the cluster has executed the step, and the valve holds back the reply.
func (r *trial) beginWithoutReply() {
	r.valve.shutAt(r.onWire(r.step.command), r.begin)
	r.untilExecuted(r.step)
}

// checkHold ends the work of a hold. That must have begun on a valid grant, and a release that succeeds must free the lock.
func (r *trial) checkHold(h *hold) {
	h.leave()
	e := h.next()
	if _, err := fmt.Sscanf(e.text, "granted %d", &h.token); err == nil {
		// A thread can get its grant at the instant of a close.
		if strings.HasSuffix(e.text, " ended") && (r.hasLoop || !r.w.closed) || h.token < r.after && r.excused[h] == "" {
			r.t.Errorf("work has started under a lease that had ended: %q, after the rival's token %d", e.text, r.after)
		}
		e = h.next()
	}
	if e.text == "signal" {
		e = h.next()
	}
	r.checkOutcome(h, e.text, "ok")
	if h.token == 0 || r.do("LOCK.TOKEN", h.lock) != h.token {
		return
	}
	if e.text == "ok" {
		r.t.Errorf("%s stays held after its release", h.lock)
	}
	// The client may still retry the release.
	r.do("EVAL", "return redis.call('LOCK.CHECK', KEYS[1], ARGV[1]) == 1 and redis.call('DEL', KEYS[1])", 1, h.lock, h.token)
}

func (r *trial) checkOutcome(h *hold, got, usual string) {
	if got != usual && (r.excused[h] == "" || !regexp.MustCompile(r.excused[h]).MatchString(got)) {
		r.t.Errorf("hold %d of %s ends with %q, want %q", h.id, h.lock, got, usual)
	}
}

// checkProbe requires that a call ends by its deadline and the allowance.
func (r *trial) checkProbe() {
	e := r.probe.next()
	r.checkOutcome(r.probe, e.text, "held")
	took := min(e.at.Sub(r.probeSince), e.at.Sub(r.valve.firstRequest())) // the start of a new worker is no part of the call
	if took > probeWait+allowance+slack {
		r.t.Errorf("a wait of %v took %v", probeWait, took)
	}
}

// checkFreeLock requires that a call for a free lock waits for no other call.
func (r *trial) checkFreeLock() {
	began := time.Now()
	h := r.w.hold("mutex", "probe:free", longLease, 2*allowance).granted(0)
	if took := time.Since(began); took > allowance {
		r.t.Errorf("the acquire of a free lock took %v", took)
	}
	h.release()
}

// block has the application block in BLPOP on so many connections, if its client has commands.
func (r *trial) block(n int) {
	if r.client == javaClient {
		return
	}
	sent := r.valve.countBLPOPs() + n
	for range n {
		r.commands = append(r.commands, r.w.start("send", "BLPOP", "probe:"+r.name+" 600"))
	}
	process.Until(r.t, "the application blocks", func() bool {
		for _, h := range r.commands {
			h.quiet()
		}
		return r.valve.countBLPOPs() >= sent
	})
}

// checkCommands ends the application's commands, and requires that they succeed.
func (r *trial) checkCommands() {
	r.do(arguments("RPUSH", strings.Fields("probe:"+r.name+strings.Repeat(" job", 100)))...)
	for _, h := range r.commands {
		h.expect("ok")
	}
	r.do("DEL", "probe:"+r.name)
	r.commands = nil
}

// documented matches the warnings that docs/python-node.md and docs/java.md list, what the Node worker prints about its own client,
// and what Java prints about the Netty of the oldest Lettuce.
var documented = regexp.MustCompile(`(?m)^(` + strings.Join([]string{
	`lock '[^']+': \w+Error: .*`,
	`can't tell the client's database: all connections of its pool are open\. Pass db= to Locks`,
	`.* io\.github\.redfence\.Driver .*\n(WARNING: connection to Redfence failed, retrying: .*|INFO: reconnected to Redfence)`,
	`.* io\.lettuce\.core\.protocol\.CommandHandler .*\nINFO: .* Connection reset\n.* Connection reset(\n\tat .*)*\n?`,
	`lock commands use the client's connection, .*`,
	`the application's client: .*`,
	`WARNING: .* sun\.misc\.Unsafe .*\nWARNING: .*/netty-common-4\.1\..*\nWARNING: .*\nWARNING: .*`,
}, "|") + `)\n`)

// checkOutput stops the worker, and requires that it has printed only documented warnings.
func (w *worker) checkOutput() {
	if rest := documented.ReplaceAllString(w.stop(), ""); rest != "" {
		w.t.Errorf("%s has printed:\n%s", w.name, rest)
	}
}
