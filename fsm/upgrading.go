package fsm

import "github.com/redfence/redfence/fsm/reply"

// RefusedAsNew reports whether v refuses a command for an option that the cluster doesn't have yet, since one of its nodes has an older
// version of Redfence: there the option is a wrong word or an argument too many. It requires that Resolve has accepted the command.
func RefusedAsNew(spec *Spec, args []string, v reply.Value) bool {
	switch {
	case !v.IsError():
		return false
	case spec.Name == "lock.release" && isFinal(args[3:]) && v.Str == errSyntax.Str:
		return true
	case spec.Widened != 0:
		return v.Str == WrongArity(spec.Name).Str
	case spec.Name == "lock.acquire":
		var a acquisition
		return v.Str == errSyntax.Str && !a.parseOptions(args).IsError()
	case spec.Name == "lock.acquireall":
		var a acquisitions
		return v.Str == errSyntax.Str && !a.parse(args).IsError()
	case spec.Name == "session.open":
		_, _, bad := parseSession(args[2:], false)
		return v.Str == errSyntax.Str && !bad.IsError()
	}
	return false
}
