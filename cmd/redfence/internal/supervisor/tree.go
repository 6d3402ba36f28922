package supervisor

import (
	"maps"
	"os"
	"slices"
	"time"

	"golang.org/x/sys/unix"
)

// tree decides which descendants of this process belong to the job: all except daemons, until adoptDaemons is called.
//
// A daemon is an orphan in a session in which no process of the job is left. The child of su(1) looks the same once su has been
// terminated. So the tree records the job's sessions before a signal is sent, and none of these becomes a daemon's. A signal from
// elsewhere is noticed only after it has acted, so a new daemon is provisional at first.
//
// With nested supervisors, a daemon of the inner job belongs to the outer job until the inner supervisor has exited.
type tree struct {
	processes processes
	command   int   // PID, or 0 once it was reaped
	session   int   // in which the command was started
	unrelated []int // children that this process had before the job

	includeDaemons bool // no descendant counts as a daemon

	kept        map[int]bool          // sessions that belong to the job even if only orphans are left in them
	provisional map[int]time.Duration // sessions of new daemons, with the time of their detection
	daemons     map[int]bool          // sessions
}

func newTree(unrelated []int) *tree {
	return &tree{
		session: sessionOf(0), unrelated: unrelated,
		kept: map[int]bool{}, provisional: map[int]time.Duration{}, daemons: map[int]bool{},
	}
}

// sessionOf returns the session of a process, or -1 if it doesn't exist.
func sessionOf(pid int) int {
	session, err := unix.Getsid(pid)
	if err != nil {
		return -1
	}
	return session
}

// follow makes a process the command.
func (t *tree) follow(command int) {
	t.command = command
	t.processes.follow(command)
}

// children returns the command and the adopted orphans, daemons included.
func (t *tree) children() []int {
	all := t.processes.children()(os.Getpid())
	if t.command != 0 && !slices.Contains(all, t.command) { // /proc may be missing
		all = append(all, t.command)
	}
	return slices.DeleteFunc(all, func(pid int) bool { return slices.Contains(t.unrelated, pid) })
}

// roots returns the processes of the job that have no parent in it. Each other one descends from a root. A root stays in the list until
// this process reaps it, and its children are roots by then, so an empty list is reliable even while processes fork and exit.
func (t *tree) roots() []int {
	return slices.DeleteFunc(t.children(), func(pid int) bool {
		session := sessionOf(pid)
		_, provisional := t.provisional[session]
		return pid != t.command && (provisional || t.daemons[session])
	})
}

// members returns the processes of the job, parents before their children.
func (t *tree) members() []int { return t.descend(t.roots()) }

// descend returns processes and their descendants.
func (t *tree) descend(processes []int) []int {
	children, all := t.processes.children(), slices.Clone(processes)
	for i := 0; i < len(all); i++ {
		all = append(all, children(all[i])...)
	}
	return all
}

// empty reports whether no process is left that belongs to the job or may turn out to.
func (t *tree) empty() bool { return t.command == 0 && len(t.provisional) == 0 && len(t.roots()) == 0 }

// detectDaemons records new daemons, and confirms those that were detected at least age ago.
func (t *tree) detectDaemons(age time.Duration) {
	if t.includeDaemons {
		return
	}
	inUse := map[int]bool{}
	for _, pid := range t.children() {
		inUse[sessionOf(pid)] = true
	}
	maps.DeleteFunc(t.daemons, func(session int, _ bool) bool { return !inUse[session] }) // session IDs are reused
	detached := t.detached()
	if len(detached)+len(t.provisional) == 0 || slices.ContainsFunc(t.roots(), isKilled) {
		return // after a KILL for the process group, new orphans are no daemons
	}
	at := now()
	for _, session := range detached {
		t.provisional[session] = at
	}
	for session, since := range t.provisional {
		if at-since >= age {
			delete(t.provisional, session)
			t.daemons[session] = true
		}
	}
}

// detached returns the sessions of the roots that share no session with the rest of the job.
func (t *tree) detached() []int {
	attached := maps.Clone(t.kept)
	attached[t.session] = true
	for rest := t.roots(); ; {
		var joined, sessions []int
		rest = slices.DeleteFunc(rest, func(pid int) bool {
			session := sessionOf(pid)
			if pid == t.command || attached[session] {
				joined = append(joined, pid)
				return true
			}
			sessions = append(sessions, session)
			return false
		})
		if len(rest) == 0 || len(joined) == 0 {
			return sessions
		}
		for _, pid := range t.descend(joined) {
			attached[sessionOf(pid)] = true
		}
	}
}

// adoptDaemons makes all daemons part of the job, later ones too, and returns the roots that it has added.
func (t *tree) adoptDaemons() []int {
	t.detectDaemons(0)
	before := t.roots()
	t.includeDaemons = true
	clear(t.provisional)
	clear(t.daemons)
	return slices.DeleteFunc(t.roots(), func(pid int) bool { return slices.Contains(before, pid) })
}

// keepAll records that no process that is now in the job is a daemon.
func (t *tree) keepAll() { t.keep(t.members()) }

// keepOrphans records that recent orphans are no daemons, because a signal may have terminated their parents.
func (t *tree) keepOrphans() {
	clear(t.provisional)
	t.keep(t.roots())
}

func (t *tree) keep(processes []int) {
	for _, pid := range processes {
		session := sessionOf(pid)
		t.kept[session] = true
		delete(t.daemons, session) // /proc can omit a process from a list while its siblings exit
	}
}
