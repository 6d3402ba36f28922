package relay

import "github.com/redfence/redfence/fsm"

// Poolable reports whether another connection may carry a command. Only short writes qualify that need nothing of their connection but
// its user and its database.
func Poolable(spec *fsm.Spec, args []string) bool {
	switch {
	case spec.Where != fsm.StateMachine, !spec.Has(fsm.Write) && !spec.Has(fsm.Script):
		return false
	case spec.Has(fsm.Admin), spec.Has(fsm.Walks), spec.Group == "server", fsm.MayWait(spec, args):
		return false
	}
	ephemeral, async := LockOptions(spec, args)
	return !ephemeral && !async
}

// LockOptions reports whether a command takes a lock or opens a session that ends with its connection, and whether it has the option
// ASYNC. It may change the letter case of args[0].
func LockOptions(spec *fsm.Spec, args []string) (ephemeral, async bool) {
	if spec.Group != "lock" {
		return false, false
	}
	args[0] = spec.Name
	_, ephemeral = fsm.BindLock(args, 1)
	_, _, async = fsm.CutAsync(args)
	return ephemeral, async
}
