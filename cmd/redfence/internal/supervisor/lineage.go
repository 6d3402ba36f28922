package supervisor

// process is a row of the system's process table.
type process struct {
	pid, parent, group int
	started            int64 // tells processes with the same PID apart
}

// lineage recognizes the descendants of a command in successive process tables, on systems where a process can't adopt orphans. It
// misses a process outside the command's own group whose parent has exited before any table showed the two together.
type lineage struct {
	command int           // and its process group, if it has one of its own; 0 when neither exists any more
	known   map[int]int64 // PID to start time
}

func (l *lineage) follow(command int) { l.command = command }

// update returns the children of each process of the job. Those without a parent in the job are listed under self.
func (l *lineage) update(table []process, self int) map[int][]int {
	var job []process
	others, inUse := map[int][]process{}, false
	for _, p := range table {
		ofCommand := l.command != 0 && (p.pid == l.command || p.group == l.command)
		if started, known := l.known[p.pid]; ofCommand || known && started == p.started {
			job, inUse = append(job, p), inUse || ofCommand
		} else {
			others[p.parent] = append(others[p.parent], p)
		}
	}
	if !inUse {
		l.command = 0 // the number can be reused
	}
	l.known = map[int]int64{}
	for i := 0; i < len(job); i++ {
		l.known[job[i].pid] = job[i].started
		job = append(job, others[job[i].pid]...)
	}
	children := map[int][]int{}
	for _, p := range job {
		if _, known := l.known[p.parent]; !known {
			p.parent = self
		}
		children[p.parent] = append(children[p.parent], p.pid)
	}
	return children
}
