package catalog

import (
	"strings"
	"testing"

	"github.com/redfence/redfence/fsm"
)

// redis-cli's help and hints are put together from the arguments: they must come out as the table writes them.
func TestArgumentsReadLikeTheTable(t *testing.T) {
	for _, spec := range fsm.Table() {
		if spec.Args == "" {
			continue
		}
		var shown []string
		for _, arg := range argumentsOf(spec.Args).Elems {
			name := arg.Elems[1].Str
			if len(arg.Elems[5].Elems) > 0 {
				name = "[" + name + "]"
			}
			shown = append(shown, name)
		}
		if got := strings.Join(shown, " "); got != spec.Args {
			t.Errorf("%s: %q, want %q", spec.Name, got, spec.Args)
		}
	}
	if got := argumentsOf("name owner [WAIT ms] [NOTE text]"); len(got.Elems) != 4 {
		t.Errorf("%d arguments, want 4", len(got.Elems))
	}
}
