package main

import (
	"context"
	"fmt"
	"io"
)

const (
	// luaRoundsFrom is the first token with more than the 14 digits that Lua's tostring, .. and cjson write. As numbers,
	// tokens are exact up to 2^53, twice the highest floor.
	luaRoundsFrom = 100_000_000_000_000
	// tokensPerYear is how far the tokens of a cluster rise in a year, by the clock alone.
	tokensPerYear = 365 * 24 * 3600 << 15

	roundedWarning = "fencing tokens are above 10^14, or will be within a year: from there on Lua's tostring, .. and cjson round them " +
		"to 14 digits, and different tokens become equal; scripts must use string.format('%d', token)"
	// roundedHelp ends the help of each --token-floor.
	roundedHelp = ". Lua's tostring, .. and cjson round tokens from 10^14 on"
)

// isRounded reports whether Lua rounds the tokens above last, now or within a year.
func isRounded(last uint64) bool { return last >= luaRoundsFrom-tokensPerYear }

// warnIfRounded logs a warning if Lua rounds the cluster's tokens, or those that this node would issue as the leader.
func (n *node) warnIfRounded(ctx context.Context) {
	_ = n.replica.CatchUp(ctx) // after an error, the tokens of the applied entries are still a lower bound
	if floor := n.replica.TokenFloor(); isRounded(floor) {
		n.log.Warn(roundedWarning, "tokens_above", floor)
	}
}

// printIfRounded prints a warning if Lua rounds the tokens above floor.
func printIfRounded(w io.Writer, floor uint64) {
	if isRounded(floor) {
		fmt.Fprintf(w, "warning: %s\n", roundedWarning)
	}
}
