package supervisor

import (
	"os"
	"os/signal"
	"slices"
	"syscall"
	"time"
)

const (
	// signalsBuffered is the capacity of a channel of signals. More that wait at one time are dropped.
	signalsBuffered = 1024
	// signalBase plus the number of a signal is the status that shells report for a process that the signal has terminated.
	signalBase = 128
)

// forwarded are the signals that are passed on to the command. The stop signals keep their default action, for job control.
var forwarded = []os.Signal{
	syscall.SIGHUP, syscall.SIGINT, syscall.SIGQUIT, syscall.SIGTERM, syscall.SIGUSR1, syscall.SIGUSR2, syscall.SIGALRM,
	syscall.SIGWINCH, syscall.SIGCONT,
}

// Notify returns the signals for [Run], from now until the process exits. A signal that the process ignores, as HUP after nohup, stays
// ignored, also in the command. A write to a closed standard error fails from now on, instead of killing the process by SIGPIPE.
func Notify() <-chan os.Signal {
	signals := make(chan os.Signal, signalsBuffered)
	signal.Notify(signals, slices.DeleteFunc(slices.Clone(forwarded), signal.Ignored)...)
	discard(syscall.SIGPIPE)
	return signals
}

// discard makes a signal have no effect on this process. Unlike signal.Ignore, it isn't inherited by the command.
func discard(s syscall.Signal) { signal.Notify(make(chan os.Signal, 1), s) }

// Interrupt terminates this process by INT: a shell aborts a script after Ctrl-C only if its child has died that way. It returns if the
// signal has no effect, as in the first process of a container.
func Interrupt() {
	if os.Getpid() == 1 {
		return
	}
	signal.Reset(syscall.SIGINT)
	if syscall.Kill(os.Getpid(), syscall.SIGINT) == nil {
		<-time.After(time.Second) // another thread may handle it
	}
}

// SignalStatus returns the exit status that stands for termination by s.
func SignalStatus(s syscall.Signal) int { return signalBase + int(s) }

func statusOf(status syscall.WaitStatus) int {
	if status.Signaled() {
		return SignalStatus(status.Signal())
	}
	return status.ExitStatus()
}

// Aborts reports whether s cancels a job that hasn't started yet. Other signals are dropped until then.
func Aborts(s syscall.Signal) bool {
	return s == syscall.SIGHUP || s == syscall.SIGTERM || fromKeyboard(s)
}

// PendingAbort returns the first signal waiting in the channel that [Aborts], or 0. It drops the others before it.
func PendingAbort(signals <-chan os.Signal) syscall.Signal {
	for len(signals) > 0 {
		if s := (<-signals).(syscall.Signal); Aborts(s) {
			return s
		}
	}
	return 0
}

// fromKeyboard reports whether s is one of the signals that a shell makes its background processes ignore.
func fromKeyboard(s syscall.Signal) bool { return s == syscall.SIGINT || s == syscall.SIGQUIT }
