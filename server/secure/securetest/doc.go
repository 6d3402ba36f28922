// Package securetest issues certificates for tests.
//
// It promises nothing to anybody else: keys are made anew each time and lie on disk
// unprotected. Only tests import it.
package securetest
