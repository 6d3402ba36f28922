package linear

import (
	"errors"
	"math"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/anishathalye/porcupine"
	"github.com/redis/go-redis/v9"

	"github.com/redfence/redfence/internal/testenv"
)

// History is what all clients asked and were told. It is safe for concurrent use.
type History struct {
	mu         sync.Mutex
	operations []porcupine.Operation
	waits      map[string]int
	turns      []turn
	breaches   []error
}

// Do records a command of a client, which call sends; it answers "" and redis.Nil for nil.
func (h *History) Do(id int, in Request, call func() (string, error)) Answer {
	sent := time.Now()
	text, err := call()
	return h.record(id, in, sent, text, err)
}

// record adds a command that has just returned, as one operation for each of its names.
func (h *History) record(id int, in Request, sent time.Time, text string, err error) Answer {
	out := Answer{Text: text, Unknown: err != nil && err != redis.Nil}
	returned := time.Now().UnixNano()
	if out.Unknown {
		returned = math.MaxInt64 // it may take effect at any later time
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	if !out.Unknown || in.Op != "look" && !NotExecuted(err) {
		for _, in.Key = range in.names() {
			part := out
			part.Text, text, _ = strings.Cut(text, " ")
			h.operations = append(h.operations, porcupine.Operation{ClientId: id, Input: in, Output: part, Call: sent.UnixNano(), Return: returned})
		}
	}
	return out
}

// NotExecuted says whether an error means that the command was certainly not executed.
func NotExecuted(err error) bool {
	text := err.Error()
	return strings.HasPrefix(text, "CLUSTERDOWN") || strings.HasPrefix(text, "LOADING") || strings.Contains(text, "connection refused")
}

// Each shows every recorded command, one after the other.
func (h *History) Each(show func(in Request, out Answer, took time.Duration)) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, o := range h.operations {
		show(o.Input.(Request), o.Output.(Answer), time.Duration(o.Return-o.Call))
	}
}

// Counts returns how many locks were granted so far, and how many commands had an
// unknown outcome.
func (h *History) Counts() (grants, unknown int) {
	h.Each(func(in Request, out Answer, _ time.Duration) {
		switch {
		case out.Unknown:
			unknown++
		case out.Text != "" && (in.Op == "take" || in.Op == "wait" || slices.Contains(Kinds, in.Op)):
			grants++
		}
	})
	return grants, unknown
}

// Check fails the test unless an order explains what was recorded, and the ASYNC waits kept their protocol. After a failure it draws
// the history into tmp/histories under the given name, and adds how, which describes the run, to the error.
func (h *History) Check(t *testing.T, m porcupine.NondeterministicModel, name, how string) {
	t.Helper()
	h.mu.Lock()
	defer h.mu.Unlock()
	if err := errors.Join(append(h.breaches, h.checkOrder())...); err != nil {
		t.Errorf("%v\n%s", err, how)
	}
	model := m.ToModel()
	result, info := porcupine.CheckOperationsVerbose(model, h.operations, time.Minute)
	if result == porcupine.Ok {
		return
	}
	picture := testenv.WriteFile(t, testenv.Root(t), "tmp/histories/"+name+".html", "")
	if err := porcupine.VisualizePath(model, info, picture); err != nil {
		t.Error(err)
	}
	t.Errorf("%v; the picture is %s; %s", result, picture, how)
}
