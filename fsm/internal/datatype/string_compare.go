package datatype

import (
	"fmt"

	"github.com/zeebo/xxh3"

	"github.com/redfence/redfence/fsm/internal/ascii"
	"github.com/redfence/redfence/fsm/internal/command"
	"github.com/redfence/redfence/fsm/internal/rule"
	"github.com/redfence/redfence/fsm/reply"
)

// Commands that compare the value of a key with one that the client knows, or with its digest. Lock libraries release and renew with
// them where the server has them, and else by a script.

var compareRows = []Row{
	{Run: runDelIfEq, Spec: &command.Spec{
		Name: "delifeq", Arity: 3, Flags: command.Write | command.Fast, First: 1, Last: 1, Step: 1, Added: rule.ValuesCompared, Text: command.UnknownInScript,
		Group: "string", Since: "9.0.0", Args: "key value", Summary: "Delete a key, only if it has the value, as in Valkey",
	}},
	{Run: runDigest, Spec: &command.Spec{
		Name: "digest", Arity: 2, Flags: command.Read | command.Fast, First: 1, Last: 1, Step: 1, Added: rule.ValuesCompared, Text: command.UnknownInScript,
		Group: "string", Since: "8.4.0", Args: "key", Summary: "Get the XXH3 digest of a string, for the conditions IFDEQ and IFDNE",
	}},
}

var (
	errDigest      = reply.Err("ERR must be exactly 16 hexadecimal characters")
	errCondition   = reply.Err("ERR Invalid condition. Use IFEQ, IFNE, IFDEQ, or IFDNE")
	errNotCompared = reply.Err("ERR Key should be of string type if conditions are specified")
)

// comparisonWords are the words of conditions. Entries without rule.ValuesCompared have only the first.
var comparisonWords = []string{"ifeq", "ifne", "ifdeq", "ifdne"}

// comparison is a condition of SET or DELEX on the string of a key.
type comparison struct {
	word  string // one of comparisonWords, "" for no condition
	value string // or its digest
}

// comparing returns the word of a comparison that an option is, "" if it is none.
func (c *Call) comparing(option string) string {
	for i, word := range comparisonWords {
		if ascii.Is(option, word) && (i == 0 || c.has(rule.ValuesCompared)) {
			return word
		}
	}
	return ""
}

// negated reports whether the condition is that the key doesn't have a value. For SET a key that doesn't exist meets it.
func (o comparison) negated() bool { return o.word == "ifne" || o.word == "ifdne" }

// meets reports whether a string meets a condition. The Value is the error for an invalid digest.
func (c *Call) meets(o comparison, text string) (bool, reply.Value) {
	same := text == o.value
	if o.word == "ifdeq" || o.word == "ifdne" {
		if len(o.value) != digestLength {
			return false, errDigest
		}
		same = ascii.Is(o.value, c.digest(text))
	}
	return same != o.negated(), reply.Value{}
}

// digestLength is the length of a digest: 64 bits in hexadecimal digits.
const digestLength = 16

// digest returns the digest of a string as Redis writes it: XXH3 of 64 bits. It charges for the length of the string, since a command, script
// or MULTI may name a large one many times.
func (c *Call) digest(text string) string {
	c.Compare(len(text))
	return fmt.Sprintf("%0*x", digestLength, xxh3.HashString(text))
}

func runDigest(c *Call) reply.Value {
	r, bad := c.findAnyString(c.Args[1])
	if bad.IsError() || !exists(r) {
		return bad // the zero Value is null
	}
	return reply.String(c.digest(r.Text()))
}

func runDelIfEq(c *Call) reply.Value {
	v, bad := c.findString(c.Args[1])
	if bad.IsError() || !exists(v) || v.Text() != c.Args[2] {
		return errorOr(bad, reply.Integer(0))
	}
	c.remove(c.Args[1])
	return reply.Integer(1)
}

// DeleteIf runs DELEX. With rule.ValuesCompared it requires a condition: without one DELEX is DEL, which package fsm has.
func DeleteIf(c *Call) reply.Value {
	conditional, current := len(c.Args) > 2, c.has(rule.ValuesCompared)
	switch {
	case conditional && len(c.Args) != 4:
		return command.WrongArity(c.Name)
	case conditional && !current && c.comparing(c.Args[2]) == "":
		return ErrSyntax
	}
	switch v := c.Keyspace.Find(c.Args[1]); {
	case !exists(v):
		return reply.Integer(0)
	case !conditional:
	case v.Kind() == Lock || v.Kind() != String && !current:
		return ErrWrongType
	case v.Kind() != String:
		return errNotCompared
	case c.comparing(c.Args[2]) == "":
		return errCondition
	default:
		if met, bad := c.meets(comparison{c.comparing(c.Args[2]), c.Args[3]}, v.Text()); !met {
			return errorOr(bad, reply.Integer(0))
		}
	}
	c.remove(c.Args[1])
	return reply.Integer(1)
}
