package migrate

import (
	"errors"
	"fmt"
	"io"
	"strings"
	"sync/atomic"

	"github.com/redfence/redfence/cmd/redfence/internal/terminal"
	"github.com/redfence/redfence/internal/printable"
)

// report is the result of the command, and its output with --json.
type report struct {
	Keys         int64    `json:"keys"`
	WithoutTTL   int64    `json:"keys-without-ttl"`
	Bytes        int64    `json:"bytes"` // of names and values
	ProblemCount int64    `json:"problem-count"`
	Problems     []string `json:"problems,omitempty"` // the first ones
	Error        string   `json:"error,omitempty"`

	members int64 // of collections
	memory  int64 // MEMORY USAGE
}

func (r *report) count(k *key) {
	if len(k.items) == 0 {
		return
	}
	r.Keys++
	r.memory += int64(k.memory)
	if k.kind != "string" {
		r.members += int64(len(k.items))
	}
	if k.ttl == noTTL {
		r.WithoutTTL++
	}
	r.Bytes += int64(len(k.name))
	for _, x := range k.items {
		r.Bytes += int64(len(x.text) + len(x.value))
	}
}

func (r *report) addProblem(subject, reason string) {
	r.ProblemCount++
	if r.ProblemCount <= problemsShown {
		r.Problems = append(r.Problems, subject+": "+reason)
	}
}

// refusal returns an error that lists the problems, or nil if there are none.
func (r *report) refusal() error {
	if r.ProblemCount == 0 {
		return nil
	}
	return errors.New("the source can't be copied:" + r.problemLines() + "\n--match and --exclude leave keys out")
}

// problemLines returns the problems, each after a line break.
func (r *report) problemLines() string {
	text := "\n  " + strings.Join(r.Problems, "\n  ")
	if more := r.ProblemCount - problemsShown; more > 0 {
		text += "\n  and " + terminal.Count(more) + " more"
	}
	return text
}

// String returns the amount of data.
func (r *report) String() string {
	return fmt.Sprintf("%s (%s without a TTL, %s of names and values)", terminal.Plural(r.Keys, "key"), terminal.Count(r.WithoutTTL), terminal.Bytes(r.Bytes))
}

// progress writes a line for each pass and each warning to standard error. A terminal also shows the keys that the pass has visited.
type progress struct {
	out    io.Writer
	line   *terminal.Progress
	keys   atomic.Int64
	warned map[string]bool
}

func startProgress(out io.Writer) *progress {
	p := &progress{out: out, warned: map[string]bool{}}
	p.line = terminal.StartProgress(out, func() string { return terminal.Plural(p.keys.Load(), "key") })
	return p
}

func (p *progress) begin(title string) {
	p.keys.Store(0)
	p.print(title)
}

func (p *progress) advance(keys int) { p.keys.Add(int64(keys)) }

func (p *progress) warn(text string) {
	if !p.warned[text] {
		p.warned[text] = true
		p.print("redfence: warning: " + text)
	}
}

func (p *progress) print(text string) {
	_ = p.line.Above(func() error { _, err := fmt.Fprintln(p.out, printable.Lines(text)); return err })
}
