package supervisor

import (
	"errors"
	"math"
	"os"
	"os/signal"
	"runtime"
	"slices"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// order is a message from the caller to the watchdog. The first has the job and its deadlines; each later one has deadlines or a signal.
type order struct {
	Job       *Job
	Deadlines *deadlines
	Signal    syscall.Signal
	ToGroup   bool // the caller's whole process group has received the signal
}

// deadlines are the times, by the clock of now, at which the job gets TERM and KILL.
type deadlines struct{ Term, Kill time.Duration }

// report is a message from the watchdog to the caller: one when the command has started, and one at the end.
type report struct {
	Command int           // PID
	Errno   syscall.Errno // the command could not be executed
	Done    bool
	Result  Result
}

// forever is later than any reading of the clock.
const forever = time.Duration(math.MaxInt64)

// watchdog supervises a job. Only one goroutine uses it.
type watchdog struct {
	job       *tree
	sender    *sender
	group     int // the caller's process group
	deadlines deadlines

	terminating bool // the job is being terminated, whatever the caller reports from now on
	lost        bool // the end of the lease has caused that

	// The daemons of a failed command get TERM, and grace later, at daemonsKill, KILL. That is forever until one is found.
	grace       time.Duration
	daemonsKill time.Duration

	status     int
	exited     time.Duration // when the command was reaped
	killed     time.Duration // when a child was last reaped after KILL
	notice     time.Duration // when the user is told that processes are left
	interrupts int           // INT or QUIT after the command's exit

	// Once the command has exited, each process gets lastSignal when it becomes a root, until the time lastUntil. So a master process
	// that was started by a shell can still stop its workers in its own way.
	lastSignal syscall.Signal
	lastUntil  time.Duration
}

func newWatchdog(unrelated []int) *watchdog {
	return &watchdog{job: newTree(unrelated), sender: newSender(os.Stderr), group: unix.Getpgrp(), exited: forever, notice: forever, daemonsKill: forever}
}

// serveWatchdog is the watchdog process.
func serveWatchdog(caller *link) {
	runtime.LockOSThread() // the command's parent-death signal is tied to the thread that started it
	signals := Notify()
	for _, s := range []syscall.Signal{syscall.SIGTSTP, syscall.SIGTTIN, syscall.SIGTTOU} {
		if !ignores(os.Getpid(), s) {
			discard(s) // the command may stop the group before this process has left it
		}
	}
	_ = adoptOrphans() // see TrackDaemons
	reserveThreads()
	orders := receive[order](caller)
	first, open := <-orders
	if !open {
		return
	}
	w := newWatchdog(nil)
	w.job.includeDaemons = first.Job.IncludeDaemons
	w.deadlines = *first.Deadlines
	w.grace = first.Job.Grace
	if now() >= w.deadlines.Term {
		caller.send(report{Done: true, Result: Result{Lost: true}})
		return
	}
	pid, err := first.Job.start()
	if err != nil {
		failed := report{Errno: syscall.EINVAL}
		errors.As(err, &failed.Errno)
		caller.send(failed)
		return
	}
	_, _ = syscall.Setsid() // fails only for the leader of a process group, which a new process isn't
	caller.send(report{Command: pid})
	w.job.follow(pid)
	if err := checkProcesses(); err != nil {
		w.sender.print("warning: processes that the command starts can outlive the lock: %v", err)
	}
	caller.send(report{Done: true, Result: w.watch(orders, signals)})
}

// watch returns when the job has exited. signals are those sent to this process, which the command knows as $PPID.
func (w *watchdog) watch(orders <-chan order, signals <-chan os.Signal) Result {
	defer w.sender.flush()
	exits := make(chan os.Signal, 1)
	signal.Notify(exits, syscall.SIGCHLD)
	defer signal.Stop(exits)
	for {
		w.reap()
		if w.job.empty() && len(w.failedDaemons()) == 0 {
			return Result{Started: true, Status: w.status, Lost: w.lost}
		}
		if survivors := w.step(); survivors {
			return Result{Started: true, Lost: w.lost, Survivors: true}
		}
		select {
		case o, open := <-orders:
			if !open { // the caller was killed
				orders, o = nil, order{Deadlines: &deadlines{}}
			}
			w.obey(o)
		case s := <-signals:
			if s != syscall.SIGCONT { // which the caller sends to a stopped watchdog
				w.job.keepOrphans() // the sender may have signalled all processes, as systemd does
				w.forward(s.(syscall.Signal), false)
			}
		case <-exits:
		case <-time.After(w.pause()):
		}
	}
}

func (w *watchdog) obey(o order) {
	w.reap()
	switch {
	case o.Deadlines != nil && w.terminating:
		w.deadlines.Kill = min(w.deadlines.Kill, o.Deadlines.Kill)
	case o.Deadlines != nil:
		w.deadlines = *o.Deadlines
	default:
		w.forward(o.Signal, o.ToGroup)
	}
}

// pause returns the time until the next step.
func (w *watchdog) pause() time.Duration {
	next := w.deadlines.Term
	if w.terminating {
		next = w.deadlines.Kill
	}
	if w.lastSignal == syscall.SIGKILL {
		return killEvery
	}
	return min(pollEvery, next-now())
}

// reap collects the children that have exited.
func (w *watchdog) reap() {
	for {
		var status syscall.WaitStatus
		pid, err := syscall.Wait4(-1, &status, syscall.WNOHANG, nil)
		if pid == 0 || err != nil {
			return
		}
		if status.Signaled() && status.Signal() == syscall.SIGKILL {
			w.killed = now()
		}
		if pid == w.job.command {
			w.commandExited(status)
		}
	}
}

func (w *watchdog) commandExited(status syscall.WaitStatus) {
	w.job.command, w.status, w.exited = 0, statusOf(status), now()
	w.notice = w.exited + noticeAfter
	if w.lastSignal != 0 && w.status == SignalStatus(w.lastSignal) {
		w.lastUntil = forever
	}
}

// step does what is due. It reports whether KILL was due and all that is left are processes that can't be killed.
func (w *watchdog) step() (survivors bool) {
	if !w.terminating && now() >= w.deadlines.Term {
		w.adoptDaemons()
		if now()-w.killed > signalSpread { // otherwise KILL for the process group may have made the new orphans
			w.job.detectDaemons(0)
		}
		w.job.keepOrphans()
		w.terminating = true
		w.lost = true
		if now() < w.deadlines.Kill {
			w.broadcast(syscall.SIGTERM)
		}
	}
	w.terminateDaemons()
	if w.terminating && now() >= w.deadlines.Kill {
		w.killAll()
		roots := w.job.roots()
		return len(roots) > 0 && !slices.ContainsFunc(roots, w.sender.permitted)
	}
	if !w.terminating {
		w.job.detectDaemons(signalSpread)
	}
	if now() < w.lastUntil && (w.terminating || w.job.command == 0) {
		w.signalRoots()
	}
	if now() >= w.notice && !w.terminating && len(w.job.roots()) > 0 {
		w.notice = forever
		w.sender.print("the command has exited; the lock is held until the processes that it left running have exited, too (Ctrl-C stops them): %s",
			describeAll(w.job.roots()))
	}
	return false
}
