package cluster

import (
	"fmt"
	"time"

	"github.com/redfence/redfence/cmd/redfence/internal/operator"
	"github.com/redfence/redfence/cmd/redfence/internal/terminal"
	"github.com/redfence/redfence/internal/bytesize"
)

// fullPercent is the part of --maxmemory from which the status warns. A full cluster stays below 100, since a refused command is rolled back.
const fullPercent = 95

// grantWarnings returns the reasons why clients may get no locks although the nodes are healthy, each with its remedy.
func (st *Status) grantWarnings(o *operator.Target) (warnings []string) {
	if percent := 100 * float64(st.Memory) / float64(st.MaxMemory); st.MaxMemory > 0 && percent >= fullPercent {
		warnings = append(warnings, fmt.Sprintf("keys use %.0f%% of --maxmemory %s: at the limit new locks get OOM, and no key is evicted.\n"+
			"  Delete leaked or cached keys, or raise --maxmemory on all nodes.\n  To see the memory of each user: %s",
			percent, bytesize.Size(st.MaxMemory), o.CommandLine("top")))
	}
	if last, ok := st.fields["misdirected"].(map[any]any); ok {
		age := time.Duration(operator.Value(last["age_ms"]).Int) * time.Millisecond
		warnings = append(warnings, fmt.Sprintf("a Redlock client seems to list the wrong ports, last seen %v ago; see docs/redlock.md#seats\n  %s",
			age.Round(time.Second), terminal.Safe(operator.Value(last["hint"]).Str)))
	}
	return warnings
}
