package supervisor

import (
	"slices"
	"syscall"
)

// forward passes on a signal. toGroup tells that the caller's process group has received it already.
func (w *watchdog) forward(s syscall.Signal, toGroup bool) {
	reached := func(pid int) bool {
		group, err := syscall.Getpgid(pid)
		return toGroup && err == nil && group == w.group
	}
	if w.terminating {
		return
	}
	if s != syscall.SIGWINCH && s != syscall.SIGCONT {
		if toGroup {
			w.job.keepOrphans()
		} else {
			w.job.detectDaemons(0)
		}
		if fromKeyboard(s) && now()-signalSpread > w.exited {
			w.abortLeftovers()
			return
		}
		w.job.keepAll()
		defer w.job.keepAll() // for a session that was created meanwhile
		if w.remember(s, reached) && w.job.command == 0 {
			return // the next step signals the roots
		}
	}
	receivers := []int{w.job.command}
	if w.job.command == 0 {
		receivers = w.job.roots()
	}
	for _, pid := range slices.DeleteFunc(receivers, reached) {
		w.sender.kill(pid, s)
	}
}

// remember makes s the signal for processes that the command leaves behind, except those that it has reached. It returns false if an
// earlier TERM keeps that place: a command may take long to stop, and get other signals meanwhile.
func (w *watchdog) remember(s syscall.Signal, reached func(pid int) bool) bool {
	if w.lastSignal == syscall.SIGTERM && s != syscall.SIGTERM {
		return false
	}
	w.lastSignal, w.lastUntil = s, now()+exitFollows
	if s == syscall.SIGTERM || w.job.command == 0 && w.status == SignalStatus(s) {
		w.lastUntil = forever
	}
	clear(w.sender.told)
	for _, pid := range w.job.members() {
		w.sender.told[pid] = reached(pid) && !ignores(pid, s)
	}
	return true
}

// signalRoots sends the last signal to the roots that haven't received it.
func (w *watchdog) signalRoots() {
	s := w.lastSignal
	if fromKeyboard(s) {
		s = syscall.SIGTERM
	}
	if roots := slices.DeleteFunc(w.job.roots(), func(pid int) bool { return w.sender.told[pid] }); len(roots) > 0 {
		w.job.keep(w.job.descend(roots))
		w.sender.tell(roots, s)
	}
}

// abortLeftovers handles Ctrl-C after the command's exit: TERM for all processes the first time, then KILL.
func (w *watchdog) abortLeftovers() {
	w.interrupts++
	if w.interrupts == 1 {
		w.broadcast(syscall.SIGTERM)
	} else {
		w.killAll()
	}
}

// killAll sends KILL to all processes of the job. One that forks and exits in a loop could outrun a walk of the tree, so the newest
// roots come first, and with their process groups: the kernel lets no fork escape a signal to a group.
func (w *watchdog) killAll() {
	for _, pid := range slices.Backward(w.job.roots()) {
		w.sender.kill(pid, syscall.SIGKILL)
		if group, err := syscall.Getpgid(pid); err == nil && group > 1 && group != w.group {
			_ = syscall.Kill(-group, syscall.SIGKILL)
		}
	}
	w.broadcast(syscall.SIGKILL)
}

// broadcast sends s to all processes of the job.
func (w *watchdog) broadcast(s syscall.Signal) {
	members := w.job.members()
	w.job.keep(members)
	w.lastSignal, w.lastUntil = s, forever
	clear(w.sender.told)
	w.sender.tell(members, s)
}
