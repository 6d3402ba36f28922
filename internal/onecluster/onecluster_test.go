package onecluster

import (
	"fmt"
	"strings"
	"testing"
)

// parse reads entries with spaces between them, and commas between the addresses of a name. An address is ? while it is pending, - if it
// is silent, or else its cluster, in lower case for a node that is alone. "@name" after it gives it a name.
func parse(list string) (entries [][]Answer) {
	for i, entry := range strings.Fields(list) {
		var answers []Answer
		for j, text := range strings.Split(entry, ",") {
			text, addr, named := strings.Cut(text, "@")
			if !named {
				addr = fmt.Sprint("host", i, j)
			}
			cluster := strings.Trim(text, "?-")
			answers = append(answers, Answer{addr, text == "?", strings.ToUpper(cluster), cluster == strings.ToLower(cluster)})
		}
		entries = append(entries, answers)
	}
	return entries
}

func TestChoose(t *testing.T) {
	const waits, tie, alone = "waiting for more", "lead to different clusters", "is a cluster by itself"
	for list, want := range map[string]string{
		"A A A": "A", "A A ?": "A", "A - -": "A", "A,A,?": "A", "A,A A,A ?,?": "A", "B A A": "A", "b A A -": "A", "A A A ? ?": "A",
		"a A -": "A", // one node has just started
		"a":     "A", "-,a": "A", "a a": "A", "b@one b@one,A,A": "A",

		"? ? ?": waits, "A ? ?": waits, "A ?": waits, "B A ?": waits, "B A A ?": waits, "a,?": waits, "a a ?": waits,
		"a b c": tie, "b A -": tie, "A A B B": tie, "b,b A": tie, "a,a,b": tie,
		"a - -": alone, "a a -": alone,
		"- - -": "no address", "": "no address",
	} {
		got, err := Choose(parse(list))
		if len(want) == 1 && (got != want || err != nil) || len(want) > 1 && (got != "" || !strings.Contains(fmt.Sprint(err), want)) {
			t.Errorf("%q: got %q, %v; want %s", list, got, err, want)
		}
	}
}
