package supervisor

import (
	"slices"
	"syscall"
)

// The daemons of a command that has not succeeded must end before the lock does: the worker of a command that has crashed or is killed
// looks like a daemon. A wait for them would keep the lock for ever, since some never exit, such as gpg-agent.

// adoptDaemons adds the daemons to the job, which is about to be terminated, unless the command has succeeded.
func (w *watchdog) adoptDaemons() {
	hasSucceeded := w.job.command == 0 && w.status == 0
	if !hasSucceeded {
		w.announce(w.job.adoptDaemons())
	}
}

// announce names the first daemons that are terminated, and starts their grace.
func (w *watchdog) announce(daemons []int) {
	if len(daemons) > 0 && w.daemonsKill == forever {
		w.sender.print("the command did not succeed, so its daemons are terminated: %s", describeAll(daemons))
		w.daemonsKill = now() + w.grace
	}
}

// failedDaemons returns the daemons if the command has failed, without their descendants.
func (w *watchdog) failedDaemons() []int {
	if w.status == 0 {
		return nil
	}
	return slices.DeleteFunc(w.job.children(), func(pid int) bool { return !w.job.daemons[sessionOf(pid)] })
}

// terminateDaemons sends the signals that are due to the daemons of a failed command. It doesn't wait for the rest of the job, which may
// itself wait for them, as tee does for the last writer of its pipe.
func (w *watchdog) terminateDaemons() {
	daemons := w.failedDaemons()
	w.announce(daemons)
	switch {
	case len(daemons) == 0:
	case now() < w.daemonsKill:
		w.sender.tell(slices.DeleteFunc(w.job.descend(daemons), func(pid int) bool { return w.sender.told[pid] }), syscall.SIGTERM)
	case w.job.empty(): // killAll also catches a process that keeps forking, and step one that can't be killed
		w.job.adoptDaemons()
		w.terminating = true
		w.deadlines.Kill = now()
	default:
		w.sender.tell(w.job.descend(daemons), syscall.SIGKILL)
	}
}
