package errtext

import "strings"

// Outcome is what an error reply tells a client about its command.
type Outcome int

const (
	// Final means that the command was executed, or refused for a reason that a retry doesn't change.
	Final Outcome = iota
	// NotExecuted means that this attempt had no effect, and that another may succeed.
	NotExecuted
	// Unknown means that the command may have had an effect, or may still have one.
	Unknown
)

// Classify returns the outcome of a command from the text of its error reply. Only clients may call it: a script can return any text, so
// the server relies on errs.OutcomeOf.
func Classify(reply string) Outcome {
	has := func(prefix string) bool { return strings.HasPrefix(reply, prefix) }
	switch {
	case has(ClusterDown), has(TryAgain), has(Loading), has(MasterDown), has(WaitLost), has(MaxClients):
		return NotExecuted
	case has(OutcomeUnknown), has(LeaseEnded):
		return Unknown
	}
	return Final
}
