package onecluster

import (
	"fmt"
	"strings"
	"testing"
)

// parse reads entries with spaces between them. An entry is an optional "name=", and its addresses with commas between them. An address
// is its cluster or - if it is silent, an optional "@address", and "+address" for each member that it names.
func parse(list string) (entries []Entry) {
	for i, entry := range strings.Fields(list) {
		name, addrs, named := strings.Cut(entry, "=")
		if !named {
			name = fmt.Sprint("name", i)
			addrs = entry
		}
		e := Entry{Name: name}
		for text := range strings.FieldsFuncSeq(addrs, func(r rune) bool { return r == ',' }) {
			words := strings.Split(text, "+")
			cluster, addr, given := strings.Cut(words[0], "@")
			if !given {
				addr = fmt.Sprint("host", i, len(e.Answers))
			}
			e.Answers = append(e.Answers, Answer{Addr: addr, Cluster: strings.Trim(cluster, "-"), Members: words[1:]})
		}
		entries = append(entries, e)
	}
	return entries
}

func TestChoose(t *testing.T) {
	for _, list := range []string{
		"A", "A A A", "A A -", "B A A", "A,A,-", "A,A A,A -,-", "A A unresolved=", "B@x B@x,A,A",
		"A+x -@x", "A+x x=-", "A+x x=", "A+x -@x -", "A+x -@x B", // members
		"-@[::1]:1,A@127.0.0.1:1", "A@[::1]:1,-@127.0.0.1:1", "-@[::1]:1,A@127.0.0.1:1 -@[::1]:2,A@127.0.0.1:2 -@[::1]:3,-@127.0.0.1:3",
	} {
		if got, err := Choose(parse(list)); got != "A" || err != nil {
			t.Errorf("%q: got %q, %v; want A", list, got, err)
		}
	}
	for _, list := range []string{
		"", "- - -", "A -", "A - -", "A,-,-", "A B -", "A B C", "A A B B", "A A - -", "A unresolved=", "A@x A@x -",
		"A+y+z -@x -", "A+x B@x", "A+x B+x -@x", // members
		"A@[::1]:1,A@127.0.0.1:1 -",
	} {
		if got, err := Choose(parse(list)); got != "" || err == nil {
			t.Errorf("%q: got %q, %v; want no cluster", list, got, err)
		}
	}
}

func TestErrorNamesTheAddresses(t *testing.T) {
	_, err := Choose(parse("A@x B@y -@z unresolved="))
	if want := "no cluster has most of the addresses (A at x, B at y, none at z, none at unresolved)"; !strings.Contains(fmt.Sprint(err), want) {
		t.Errorf("got %v, want %s", err, want)
	}
}
