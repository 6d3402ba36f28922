// Package cost counts the work of a command in steps of about 10 ns, so that every replica stops a command at the same point.
//
// A few bytes of a command may name a large value many times. So a command charges its Meter for everything that it visits, and ends
// its loops once the Meter is exhausted. Package fsm then rolls the command back. All prices are part of the format: a change needs a rule.
package cost

import (
	"github.com/redfence/redfence/fsm/internal/glob"
	"github.com/redfence/redfence/fsm/script"
)

const (
	// keySteps is the price of visiting a key, beside matching it.
	keySteps = 8
	// ElementSteps is the price of visiting an element. It is higher than that of a key, since an element is looked up, copied or
	// inserted. All of the largest value can be visited, and a command over the limit ends after a second or two.
	ElementSteps = 32
	// searchSteps is the price of script.BytesPerStep bytes of an element that is searched in a tree: it is compared with some ten
	// others, byte by byte along their common prefix.
	searchSteps = 4
	// CopyBytes is how many bytes of a new value or of a reply cost one step. Values that a MULTI replaced are kept until it has ended,
	// so this bounds them, too.
	CopyBytes = 4
	// ReplyBytes is about the memory of one element of a reply, beside its string, which it shares with the stored value.
	ReplyBytes = 120
)

// Meter counts the steps of one command, script or MULTI. It also charges the budget of the calling script, if there is one.
type Meter struct {
	Steps    int
	StepsMax int            // the command fails when Steps reaches it
	Budget   *script.Budget // of the calling script, or nil
	Full     bool           // the entry has rule.FullCosts
}

// ByRule returns the price that holds for the entry: now with rule.FullCosts, else before.
func (m *Meter) ByRule(before, now int) int {
	if m.Full {
		return now
	}
	return before
}

// OverLimit reports whether the steps have reached StepsMax.
func (m *Meter) OverLimit() bool { return m.Steps >= m.StepsMax }

// OverBudget reports whether the calling script has used up its budget.
func (m *Meter) OverBudget() bool { return m.Budget != nil && m.Budget.Exceeded() }

// Exhausted reports whether the command can stop, because it will fail and be rolled back.
func (m *Meter) Exhausted() bool { return m.OverBudget() || m.OverLimit() }

// Spend charges only the calling script, for n visited elements.
func (m *Meter) Spend(n int) {
	if m.Budget != nil {
		m.Budget.Spend(int64(n))
	}
}

// Grow charges only the calling script, for n bytes of memory.
func (m *Meter) Grow(n int) {
	if m.Budget != nil {
		m.Budget.Grow(int64(n))
	}
}

// Copy charges for a new value of n bytes, which may be much larger than the command.
func (m *Meter) Copy(n int) {
	m.Grow(n)
	m.Steps += n / CopyBytes
}

// Pass charges for n keys that are visited without being matched.
func (m *Meter) Pass(n int) {
	m.Spend(n)
	m.Steps += n * keySteps
}

// Visit charges for n visited elements.
func (m *Meter) Visit(n int) {
	m.Spend(n)
	m.Steps += n * ElementSteps
}

// Compare charges for reading n bytes once.
func (m *Meter) Compare(n int) { m.compare(n / script.BytesPerStep) }

func (m *Meter) compare(steps int) {
	steps = m.ByRule(0, steps)
	m.Spend(steps)
	m.Steps += steps
}

// Equal reports whether an element is s, and charges for the visit and the comparison.
func (m *Meter) Equal(element, s string) bool {
	m.Visit(1)
	if len(element) != len(s) {
		return false
	}
	m.Compare(len(s))
	return element == s
}

// Search charges for an element that is searched in a tree.
func (m *Meter) Search(element string) {
	m.Visit(1)
	m.compare(searchSteps * (len(element) / script.BytesPerStep))
}

// Arrange charges for an element that is added to a result or removed from a value. It does nothing without rule.FullCosts.
func (m *Meter) Arrange(element string) {
	if m.Full {
		m.Search(element)
	}
}

// Match reports whether a key or an element matches a glob pattern, and charges for the visit and the match. Unlike in package glob,
// "*" also matches the empty string.
func (m *Meter) Match(pattern, s string) bool {
	before := m.StepsMax - m.Steps
	left := before - keySteps
	ok := pattern == "*" || glob.MatchCounted(pattern, s, &left)
	m.Steps += before - left
	m.Spend(max(1, (before-left)/8))
	return ok
}
