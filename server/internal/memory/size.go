package memory

import (
	"github.com/redfence/redfence/fsm"
	"github.com/redfence/redfence/fsm/reply"
)

// About what a reply.Value takes beside its text, and an fsm.Answer beside its Value.
const (
	valueBytes  = 64
	answerBytes = 16
)

// OfValue returns about how many bytes of this process a reply takes.
func OfValue(v *reply.Value) int64 {
	n := int64(valueBytes + len(v.Str))
	for i := range v.Elems {
		n += OfValue(&v.Elems[i])
	}
	return n
}

// OfAnswer returns about how many bytes an answer takes.
func OfAnswer(a *fsm.Answer) int64 { return answerBytes + OfValue(&a.Value) }

// OfAnswers returns about how many bytes answers take together.
func OfAnswers(answers []fsm.Answer) int64 {
	n := int64(0)
	for i := range answers {
		n += OfAnswer(&answers[i])
	}
	return n
}
