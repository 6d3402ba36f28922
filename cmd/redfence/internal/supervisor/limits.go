package supervisor

import "time"

const (
	// pollEvery is the interval at which the watchdog looks for new orphans; killEvery replaces it once KILL was sent.
	pollEvery = 100 * time.Millisecond
	killEvery = 10 * time.Millisecond

	// signalSpread is the time within which two processes are taken to have received the same signal. On a busy machine they don't
	// handle it at the same moment.
	signalSpread = 250 * time.Millisecond
	// witnessWait is how long the witness waits for its copy of a signal. timeout(1) and systemd signal one process first, and then the rest.
	witnessWait = 50 * time.Millisecond
	// witnessMax bounds the wait for a witness that is stopped.
	witnessMax = time.Second
	// exitFollows is the time after a signal in which an exit of the command counts as its effect. It doesn't apply to TERM.
	exitFollows = 5 * time.Second

	// The watchdog gets new deadlines after a relayPart-th of the rest of the lease, and after relayMax at the latest.
	relayPart = 8
	relayMax  = time.Second
	// KILL is sent at least a killReservePart-th of the grace before the lease ends, for the time that it takes to act.
	killReservePart = 20

	// spareThreads is the number of idle threads that each of the three processes creates in advance.
	spareThreads = 5

	// noticeAfter is the time after the command's exit at which the user is told about processes that still run.
	noticeAfter = time.Second
	// flushMax bounds the wait for the reader of standard error when the watchdog exits.
	flushMax = 300 * time.Millisecond
)
