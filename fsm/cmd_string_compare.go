package fsm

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

var compareRows = []row{
	{run: runDelEx, Spec: &Spec{
		Name: "delex", Arity: -2, Flags: Write | Fast, First: 1, Last: 1, Step: 1,
		Group: "string", Since: "8.4.0", Args: "key [IFEQ value | IFNE value | IFDEQ digest | IFDNE digest]",
		Summary: "Delete a key, if asked only while it has a value or another one",
	}},
	{run: runDelIfEq, Spec: &Spec{
		Name: "delifeq", Arity: 3, Flags: Write | Fast, First: 1, Last: 1, Step: 1, Added: rule.ValuesCompared, Text: command.UnknownInScript,
		Group: "string", Since: "9.0.0", Args: "key value", Summary: "Delete a key, only if it has the value, as in Valkey",
	}},
	{run: runDigest, Spec: &Spec{
		Name: "digest", Arity: 2, Flags: Read | Fast, First: 1, Last: 1, Step: 1, Added: rule.ValuesCompared, Text: command.UnknownInScript,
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
func (c *call) comparing(option string) string {
	for i, word := range comparisonWords {
		if ascii.Is(option, word) && (i == 0 || c.s.has(rule.ValuesCompared)) {
			return word
		}
	}
	return ""
}

// negated reports whether the condition is that the key doesn't have a value. For SET a key that doesn't exist meets it.
func (o comparison) negated() bool { return o.word == "ifne" || o.word == "ifdne" }

// holds reports whether a string meets a condition. The Value is the error for a digest that can't be one.
func (c *call) holds(o comparison, text string) (bool, reply.Value) {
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
func (c *call) digest(text string) string {
	c.Compare(len(text))
	return fmt.Sprintf("%0*x", digestLength, xxh3.HashString(text))
}

func runDigest(c *call) reply.Value {
	r, bad := c.findAnyString(c.args[1])
	if bad.IsError() || r == nil {
		return bad // the zero Value is null
	}
	return reply.String(c.digest(r.str))
}

func runDelIfEq(c *call) reply.Value {
	own, bad := c.findString(c.args[1])
	if bad.IsError() || own == nil || own.str != c.args[2] {
		return zeroUnless(bad)
	}
	c.remove(own)
	return reply.Integer(1)
}

// zeroUnless returns an error, or 0 if there is none.
func zeroUnless(bad reply.Value) reply.Value {
	if bad.IsError() {
		return bad
	}
	return reply.Integer(0)
}

func runDelEx(c *call) reply.Value {
	if !c.s.has(rule.ValuesCompared) {
		return c.delIfEqual()
	}
	if len(c.args) == 2 {
		return runDel(c)
	}
	if len(c.args) != 4 {
		return WrongArity(c.spec.Name)
	}
	own := c.find(c.args[1])
	if c.refusedByLock(own) {
		return c.refusal
	}
	if own == nil {
		return reply.Integer(0)
	}
	if !isString(own) {
		return errNotCompared
	}
	o := comparison{c.comparing(c.args[2]), c.args[3]}
	if o.word == "" {
		return errCondition
	}
	if met, bad := c.holds(o, own.str); !met {
		return zeroUnless(bad)
	}
	c.remove(own)
	return reply.Integer(1)
}

// delIfEqual is DELEX without rule.ValuesCompared.
func (c *call) delIfEqual() reply.Value {
	conditional := len(c.args) > 2
	if conditional && len(c.args) != 4 {
		return WrongArity(c.spec.Name)
	}
	if conditional && !ascii.Is(c.args[2], "ifeq") {
		return errSyntax
	}
	own := c.find(c.args[1])
	if own == nil {
		return reply.Integer(0)
	}
	if conditional && !isString(own) {
		return errWrongType
	}
	if conditional && own.str != c.args[3] {
		return reply.Integer(0)
	}
	c.remove(own)
	return reply.Integer(1)
}
