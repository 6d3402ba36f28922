package resp

import (
	"bytes"
	"fmt"
	"testing"

	"pgregory.net/rapid"
)

// These tests check what this package assumes of redcon.

// TestParserAgreesWithTheFramer: redcon's parser accepts each command that the framer accepts, finds the same
// arguments, and doesn't change the bytes.
//
// Library assumption (promise 8): redcon's parser is ReadNextCommand (resp.go).
func TestParserAgreesWithTheFramer(t *testing.T) {
	rapid.Check(t, func(r *rapid.T) {
		var input []byte
		for range rapid.IntRange(1, 3).Draw(r, "commands") {
			args := rapid.SliceOfN(rapid.StringMatching("[\r\n*$0-9a\\x00]{0,12}"), 1, 4).Draw(r, "args")
			input = append(input, multibulk(args)...)
		}
		for range rapid.IntRange(0, 2).Draw(r, "changes") {
			input[rapid.IntRange(0, len(input)-1).Draw(r, "at")] = rapid.SampledFrom([]byte("*$\r\n+-019 ")).Draw(r, "byte")
		}
		for f := (framer{authenticated: true}); len(input) > 0; {
			fr, done, err := f.next(input)
			if !done || err != nil {
				return
			}
			raw := bytes.Clone(input[:fr.length])
			input = input[fr.length:]
			if fr.inline || fr.empty || fr.refusal != "" {
				continue
			}
			args, _, ok := parseCommand(raw, nil)
			if !ok || len(args) != fr.args || !bytes.Equal(raw, multibulk(args)) {
				r.Fatalf("%q is parsed as %q, %v", raw, args, ok)
			}
		}
	})
}

// multibulk encodes a command as clients send it.
func multibulk(args []string) []byte {
	b := fmt.Appendf(nil, "*%d\r\n", len(args))
	for _, a := range args {
		b = fmt.Appendf(b, "$%d\r\n%s\r\n", len(a), a)
	}
	return b
}

// TestRepliesOfOneLine: redcon removes line ends from errors and simple strings, so that a text can't begin another reply.
//
// Library assumption (promise 9): redcon does this in stripNewlines (resp.go).
func TestRepliesOfOneLine(t *testing.T) {
	const text = "ERR a\r\n+OK\nb\r"
	for _, b := range [][]byte{appendError(nil, text), appendSimple(nil, text)} {
		if bytes.IndexAny(b, "\r\n") != len(b)-2 {
			t.Errorf("%q has several lines", b)
		}
	}
}
