package compat_test

// Notes in the matrix that libraries of several languages share.
const (
	alwaysWaits   = "An acquire always blocks until the lock is free."
	cannotExtend  = "It can't extend a lease."
	hiddenOwner   = "Run it once, before the first access to the resource."
	plainDriver   = "This is a driver: your code sends `SET NX PX`, and extends and releases with two scripts (`EVALSHA`)."
	silentRelease = "Release doesn't report a lost lock."
	wholeSeconds  = "Leases are in whole seconds."
)

var noExtend = map[string]string{"extend": cannotExtend}
