package model

const (
	// luaRoundsFrom is the first token with more than the 14 digits that Lua's tostring, .. and cjson write. As numbers,
	// tokens are exact up to 2^53, twice the highest floor.
	luaRoundsFrom = 100_000_000_000_000
	// tokensPerYear is how far the tokens of a cluster rise in a year, by the clock alone.
	tokensPerYear = 365 * 24 * 3600 << 15

	// RoundedWarning is the text for tokens for which IsRounded is true.
	RoundedWarning = "fencing tokens are above 10^14, or will be within a year: from there on Lua's tostring, .. and cjson round them " +
		"to 14 digits, and different tokens become equal; scripts must use string.format('%d', token)"
)

// IsRounded reports whether Lua rounds the tokens above last, now or within a year.
func IsRounded(last uint64) bool { return last >= luaRoundsFrom-tokensPerYear }
