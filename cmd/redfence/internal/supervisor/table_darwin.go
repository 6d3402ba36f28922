package supervisor

import "golang.org/x/sys/unix"

// processTable returns all processes of the system.
func processTable() ([]process, error) {
	infos, err := unix.SysctlKinfoProcSlice("kern.proc.all")
	table := make([]process, len(infos))
	for i := range infos {
		p, e := &infos[i].Proc, &infos[i].Eproc
		table[i] = process{pid: int(p.P_pid), parent: int(e.Ppid), group: int(e.Pgid), started: p.P_starttime.Nano()}
	}
	return table, err
}
