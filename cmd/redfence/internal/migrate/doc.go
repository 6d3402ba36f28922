// Package migrate has the command migrate, which copies the keys of one Redis master, seat or shared port to another. It is an ordinary
// client of both, and holds only one batch of values in memory.
//
// The copy is correct only if no client writes to either server meanwhile. The operator ensures that, as docs/moving.md describes: a
// guard of this process would end with it. The command looks for signs of the opposite, before and after the copy. It makes three passes:
//
//  1. Check: read the source, and refuse keys that the target can't hold. --dry-run ends here. It also
//     makes the checks that would lengthen the outage or need the clients connected (dryrun.go, users.go).
//  2. Copy: write each batch in one MULTI. A TTL is relative, so the time between the read and the write lengthens the lease, and the
//     servers' clocks needn't agree.
//  3. Verify: compare both servers. Only expiries may explain a difference.
package migrate
