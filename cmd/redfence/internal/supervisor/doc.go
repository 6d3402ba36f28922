// Package supervisor runs the job of `redfence run` under a lease. The job is a command and all processes that descend from it. Daemons
// are exempt, unless [Job.IncludeDaemons] is set. If the command fails or is killed, they are terminated (daemons.go).
// The contract:
//
//  1. While the lease lasts, the job runs as it would without a supervisor: in the caller's process group and session, with its terminal
//     and descriptors. A signal reaches the command once.
//  2. The job has exited before the lease ends, also if the calling process is stopped or killed.
//
// Three processes implement it. The two helpers are this executable, started again; see [Main].
//
//	caller         has the lease, and sends deadlines and signals to the watchdog (run.go)
//	├─ witness     tells signals to the process group from signals to the caller alone (witness.go)
//	└─ watchdog    starts the command, adopts its orphans, and enforces the deadlines (watchdog.go)
//	   └─ command
//
// The watchdog moves to a session of its own once the command has started. So a STOP or KILL for the process group doesn't reach it,
// and it has no effect on whether the kernel treats that group as orphaned. If the watchdog is killed, the caller kills the job.
//
// A cgroup or a PID namespace would contain the job more simply, but needs privileges, and would contain daemons as well.
package supervisor
