package compare

import (
	"encoding/json"
	"os"
	"time"
)

// Names of release 0.1.0, whose nodes polled a file of faults.

const (
	// Deprecated: No node reads this environment variable. A node started by [NodeCommand] reads [Faults] from its standard input.
	FaultsVariable = "REDFENCE_COMPARE_FAULTS"
	// Deprecated: No node polls for [Faults].
	FaultsEvery = 20 * time.Millisecond
)

// ReadFaults reads faults from a JSON file.
//
// Deprecated: Decode [Faults] with encoding/json.
func ReadFaults(path string) (Faults, error) {
	var f Faults
	b, err := os.ReadFile(path)
	if err == nil {
		err = json.Unmarshal(b, &f)
	}
	return f, err
}
