package model

import (
	"testing"

	"github.com/redfence/redfence/fsm"
)

func TestSearch(t *testing.T) {
	for _, c := range []struct{ text, finds, misses string }{
		{`App\Jobs`, `laravel:App\Jobs\Mail`, `App/Jobs`},
		{`"App\\Jobs"`, `laravel:App\Jobs\Mail`, `App/Jobs`},
		{`Jobs\`, `App\Jobs\Mail`, `App\Jobs`},
		{"job[42]", "a:job[42]:b", "job[43]"},
		{"job[42]", "job4", "job3"},
		{"[a", "x[a]", "b"},
		{"x?id=7", "/x?id=77", "/x-id=77"},
		{"a*b", "(a*b)", "(a-b)"},
		{"job:*", "job:1", "a:job:1"},
		{`a\*`, "a*", "ab"},
		{" door\u00a0\n", "door", "doo"},
		{"invoice", "INVOICE:1", "invoke"},
		{"ЗАМОК", "мой замок", "замки"},
		{"鍵]", "[鍵]", "鍵"},
		{`"\xff"`, "a\xffb", "ab"},
	} {
		s := ParseSearch(c.text)
		if !s.Matches(c.finds) || !fsm.Match(s.Pattern(), c.finds) || s.Matches(c.misses) {
			t.Errorf("%q, with the pattern %q, must find %q and not %q", c.text, s.Pattern(), c.finds, c.misses)
		}
	}
	if s := ParseSearch(" "); s != "" || s.Pattern() != "*" || !s.Matches("") {
		t.Errorf("an empty search has the pattern %q", s.Pattern())
	}
}
