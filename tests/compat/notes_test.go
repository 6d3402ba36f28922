package compat_test

// Notes in the matrix that libraries of several languages share.
const (
	alwaysWaits    = "An acquire always blocks until the lock is free."
	cannotExtend   = "It can't extend a lease."
	clientClocks   = "Leases expire by the clients' wall clocks."
	deletesAnyLock = "A release can delete another holder's lock."
)

var noExtend = map[string]string{"extend": cannotExtend}
