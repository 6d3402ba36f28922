package datatype

import "slices"

// Rows returns the commands of this package.
func Rows() []Row {
	return slices.Concat(
		stringRows, stringSetRows, msetRows, compareRows, stringEditRows, expireRows, keyRows,
		hashRows, hashReadRows, hashLeaseRows, hashExRows, listRows, listEditRows, listReadRows,
		setRows, setAlgebraRows, zsetRows, zsetReadRows, zsetRangeRows, zsetAlgebraRows,
	)
}
