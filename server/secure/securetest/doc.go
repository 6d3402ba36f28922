// Package securetest issues certificates for tests.
//
// This package is part of the server's implementation, and is importable only for compatibility. Programs use
// [github.com/redfence/redfence/client], [github.com/redfence/redfence/client/fence],
// [github.com/redfence/redfence/server/redfencetest] or [github.com/redfence/redfence/server/node].
//
// It promises nothing to anybody else: keys are made anew each time and lie on disk
// unprotected. Only tests import it.
package securetest
