// Package number parses and formats numbers as Redis does on amd64: integers, cursors, doubles and C's long doubles.
//
// The results are the same on every CPU architecture and decide the effect of entries, so a change needs a new entry version. A
// function reports bad input by a false result and never panics. All functions are safe for concurrent use.
package number
