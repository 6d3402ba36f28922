package supervisor

import (
	"cmp"
	"context"
	"fmt"
	"io/fs"
	"os"
	"sync"
	"syscall"
	"time"
)

// Job describes a command. It inherits the descriptors and the working directory of this process.
type Job struct {
	Path      string // as Find returns it
	Argv, Env []string
	Grace     time.Duration // between TERM and KILL when the lease runs out

	IncludeDaemons bool // every descendant belongs to the job; requires [TrackDaemons]
}

// TrackDaemons prepares this process for [Job.IncludeDaemons]. It returns an error if a descendant could go unnoticed on this system.
func TrackDaemons() error { return cmp.Or(adoptOrphans(), checkProcesses()) }

// Lease is the time in which a job may run. *client.Grant implements it.
type Lease interface {
	// Context is canceled when the job must stop.
	Context() context.Context
	// Left returns the time until then, if the lease isn't renewed.
	Left() time.Duration
	// Grace returns how long the lock stays held after that.
	Grace() time.Duration
}

// Result describes how a job has ended.
type Result struct {
	Started     bool // the command was executed
	Status      int  // the command's exit status, or 128 + n if signal n terminated it
	Interrupted bool // this process has received INT, and Status is that of INT
	Lost        bool // the job was terminated because the lease ran out or was lost
	Survivors   bool // some processes still run, because this user may not signal them
}

// Run runs a job until all its processes have exited, and terminates them if the lease is lost. It forwards signals, which must be
// those of [Notify], and sends the command those of requests. It returns an *fs.PathError if the command can't be executed.
//
// Run reaps all children of this process, so a program must not start others meanwhile.
func Run(job Job, lease Lease, signals <-chan os.Signal, requests <-chan syscall.Signal) (Result, error) {
	_ = adoptOrphans() // only IncludeDaemons requires it
	reserveThreads()
	unrelated := new(processes).children()(os.Getpid()) // such as the logger of `2> >(logger)`
	dog, err := spawn(watchdogRole)
	if err != nil {
		return Result{}, err
	}
	defer dog.stop()
	w, err := startWitness()
	if err != nil {
		return Result{}, err
	}
	defer w.stop()
	if s := PendingAbort(signals); s != 0 {
		return Result{Status: SignalStatus(s), Interrupted: s == syscall.SIGINT}, nil
	}

	ctx, cancel := context.WithCancel(context.Background())
	var relays sync.WaitGroup
	defer relays.Wait()
	defer cancel()
	interrupted := make(chan struct{})
	dog.send(order{Job: &job, Deadlines: deadlinesOf(lease, job.Grace)})
	relays.Go(func() { relayLease(ctx, dog.link, lease, job.Grace) })
	arrivals := make(chan query, signalsBuffered)
	relays.Go(func() { timeSignals(ctx, signals, arrivals, interrupted) })
	relays.Go(func() { relaySignals(ctx, dog.link, w, arrivals, requests) })

	result, err := collect(dog, job, append(unrelated, w.pid))
	if result.Status == SignalStatus(syscall.SIGINT) {
		select {
		case <-interrupted:
			result.Interrupted = true
		case <-time.After(signalSpread): // the command may have received its copy first
		}
	}
	return result, err
}

// collect waits for the watchdog and returns its result. If it has left none, collect kills all descendants except unrelated.
func collect(dog *helper, job Job, unrelated []int) (Result, error) {
	died := dog.wait()
	var last report
	for last = range receive[report](dog.link) {
	}
	switch {
	case last.Errno != 0:
		return Result{}, &fs.PathError{Op: "exec", Path: job.Path, Err: last.Errno}
	case last.Done:
		return last.Result, nil
	}
	heir := newWatchdog(unrelated)
	heir.job.processes.follow(last.Command) // not as its command: wait may have reaped it
	heir.terminating = true
	result := heir.watch(nil, nil)
	result.Started = last.Command != 0
	if !result.Started && died.Signaled() && Aborts(died.Signal()) { // such as a Ctrl-C while the watchdog started
		return Result{Status: statusOf(died)}, nil
	}
	return result, fmt.Errorf("the command was terminated: its watchdog process exited with status %d", statusOf(died))
}

// deadlinesOf returns the times at which the job gets TERM and KILL unless the lease is renewed.
func deadlinesOf(lease Lease, grace time.Duration) *deadlines {
	term := now() // before Left, so that a pause between the two makes the deadlines earlier
	term += lease.Left()
	return &deadlines{Term: term, Kill: term + min(grace, lease.Grace()-grace/killReservePart)}
}

// relayLease keeps the watchdog's deadlines current.
func relayLease(ctx context.Context, dog *link, lease Lease, grace time.Duration) {
	for held := true; held; {
		select {
		case <-ctx.Done():
			return
		case <-lease.Context().Done():
			held = false
		case <-time.After(max(min(lease.Left()/relayPart, relayMax), time.Millisecond)):
		}
		dog.send(order{Deadlines: deadlinesOf(lease, grace)})
	}
}

// timeSignals passes signals to arrivals with the time of their arrival. It closes interrupted at the first INT.
func timeSignals(ctx context.Context, signals <-chan os.Signal, arrivals chan<- query, interrupted chan<- struct{}) {
	interrupt := sync.OnceFunc(func() { close(interrupted) })
	for {
		select {
		case <-ctx.Done():
			return
		case s := <-signals:
			if s == syscall.SIGINT {
				interrupt()
			}
			select {
			case arrivals <- query{Signal: s.(syscall.Signal), At: now()}:
			case <-ctx.Done():
			}
		}
	}
}

// relaySignals passes the signals of this process, and requests, to the watchdog.
func relaySignals(ctx context.Context, dog *link, w *witness, arrivals <-chan query, requests <-chan syscall.Signal) {
	for {
		select {
		case <-ctx.Done():
			return
		case s := <-requests:
			dog.send(order{Signal: s})
		case q := <-arrivals:
			dog.send(order{Signal: q.Signal, ToGroup: w.saw(ctx, q)})
		}
	}
}
