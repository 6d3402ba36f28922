// Package script runs the Lua scripts of EVAL and EVALSHA inside the state
// machine: a Lua 5.1 interpreter that answers alike on every replica and can't
// be made to run long, grow large or remember anything.
//
// It promises:
//
//   - Bounded. Every step is counted against the call's Limits, in the
//     interpreter and in every library function, before the work is done. What
//     is over the budget ends, and no pcall outlives that. No text, however
//     nested, long or odd, overflows a stack while it is compiled or run.
//   - Deterministic. The same Program, Call, host replies and Limits give the
//     same Result on every replica, with every Go release: numbers are spelled,
//     strings matched, tables walked (in insertion order), lists sorted and
//     random numbers drawn by code in this package, and nothing is read that
//     isn't in the Call. Version says when answers may have changed.
//   - Without memory. A Run finds the interpreter as New made it: library tables
//     and globals are read-only, as in Redis 7, and the rest is made per call.
//   - Like Redis 7.0. Conversions, error texts, read-only globals and the
//     libraries that scripts of lock clients use.
//
// The machine (package fsm) compiles a text once, while it applies the entry that
// brought it, caches the Program by its SHA1, and calls Run. An Engine belongs to one
// goroutine at a time; a Program and the functions Compile and SHA1 may be used from any.
//
// The package never reads a clock, a random source, a file or the environment,
// never starts a goroutine, and never touches the keyspace but through Host. It
// doesn't undo what an over-budget script wrote: that is the machine's part.
//
// Read engine.go first, then program.go (from text to Program: lex, parse,
// compile), machine.go and ops.go (how a Program runs), table.go, and one library,
// redislib.go.
//
// # Why scripts run in the state machine, in this interpreter
//
// Nearly every lock library releases and extends by a Lua script of its own, some acquire by one, and users edit them. So a script is
// replicated as its source or SHA1, and every replica runs it. The cost is an interpreter whose every visible detail belongs to the
// replicated format. These alternatives were rejected:
//
//   - gopher-lua does unbounded work in one instruction that compares, concatenates, indexes or creates a table. Its tables keep deleted
//     elements. Its parser overflows the stack on deeply nested source, and accepts code that Lua 5.1 refuses.
//   - Recognizing known scripts by their SHA1 fails with the first edited script.
//   - Running a script on the leader and replicating its writes delays all other commands. It also checks the script's conditions before
//     its position in the log is known.
//   - A timeout would give different results on different replicas.
package script
