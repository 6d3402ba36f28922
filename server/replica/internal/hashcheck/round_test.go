package hashcheck

import (
	"strings"
	"testing"
)

// parse makes a round of one word for each member: its hash, "-" for no answer or "!" for halted. A suffix "'" means another version, and
// "?" a non-voter.
func parse(members string) (r Round) {
	for word := range strings.FieldsSeq(members) {
		m := Member{Voter: !strings.Contains(word, "?"), Answer: Answer{Hash: strings.Trim(word, "-!'?"), Halted: word == "!"}}
		if strings.Contains(word, "'") {
			m.Version = "other"
		}
		r.Members = append(r.Members, m)
	}
	return r
}

func TestVerdicts(t *testing.T) {
	for _, tt := range []struct {
		members  string
		verdicts string // first letters
		outvoted bool   // the first member
	}{
		{"a", "e", false},
		{"a a a'", "eee", false},
		{"a a -", "een", false},
		{"a a !", "eeh", false},
		{"a - -", "nnn", false},
		{"a a - - -", "eennn", false},
		{"a a b", "eed", false},
		{"b a a", "dee", true},
		{"b? a a -", "deen", true},
		{"b b a a a", "ddeee", true},
		{"b a", "dd", false},
		{"b a -", "ddn", false},
		{"b a c", "ddd", false},
		{"b a a - -", "dddnn", false},
		{"b a a ! !", "dddhh", false},
		{"b a - a? a?", "ddndd", false},
		{"b a a'", "dee", false},
		{"b' a a", "dee", false},
	} {
		r, verdicts := parse(tt.members), ""
		r.judge()
		for _, m := range r.Members {
			verdicts += string(m.Verdict[:1])
		}
		if outvoted := r.outvotes(r.Members[0].Answer); verdicts != tt.verdicts || outvoted != tt.outvoted {
			t.Errorf("%s: verdicts %s, outvoted %v; want %s, %v", tt.members, verdicts, outvoted, tt.verdicts, tt.outvoted)
		}
	}
}
