package producer

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/redfence/redfence/fsm"
	"github.com/redfence/redfence/server/internal/memory"
	"github.com/redfence/redfence/server/replica/internal/schedule"
)

// orderWorld makes random calls and plays the leader and the state machine for them.
type orderWorld struct {
	*testProducer
	rand     *rand.Rand
	replies  *memory.Share
	sent     []*fsm.Batch
	cancels  []context.CancelFunc
	commands int             // made so far: each has its number as its label
	due      map[string]bool // the first commands of the calls that were not cancelled, until they have run
	firsts   []string        // the label of the first command of each call
	newest   map[string]int  // by key, the last command that ran
}

// TestOrderPerKeyAtRandom checks that the commands of a key run once and in the order of their arrival, and that no call waits for
// ever, whatever holds them back.
func TestOrderPerKeyAtRandom(t *testing.T) {
	seed := rand.Uint64()
	t.Logf("seed %d", seed)
	for round := range uint64(100) {
		inBubble(t, func(b *testProducer) {
			w := &orderWorld{testProducer: b, rand: rand.New(rand.NewPCG(seed, round)), replies: b.Replies.Share(),
				due: map[string]bool{}, newest: map[string]int{}}
			for range 200 {
				w.step()
				synctest.Wait()
			}
			w.replies.Release()
			for w.send(); len(w.sent) > 0; w.send() {
				w.apply()
				synctest.Wait()
			}
			if len(w.due) > 0 {
				b.t.Fatalf("commands %v never ran", w.due)
			}
		})
	}
}

func (w *orderWorld) step() {
	switch n := w.rand.IntN(100); {
	case n < 35:
		w.newCall()
	case n < 65:
		w.send()
	case n < 88:
		w.apply()
	case n < 90:
		w.replies.Charge(1 << 30)
	case n < 94:
		w.replies.Release()
	case n < 97 && len(w.cancels) > 0:
		i := w.rand.IntN(len(w.cancels))
		delete(w.due, w.firsts[i])
		w.cancels[i]()
		w.Check()
	case n >= 97: // the id is closed, and no batch was proposed
		id, _ := w.LastBatch()
		for _, x := range w.sent {
			w.Lost(toLeader, id, x.Sequence, true)
		}
		w.sent = nil
		w.Resolve(&fsm.BatchResult{Producer: id, Status: fsm.Closed})
		w.SetID(id + 1)
	}
}

var padding = strings.Repeat("v", schedule.InFlightWeight)

func (w *orderWorld) newCall() {
	var texts []string
	for range 1 + w.rand.IntN(4)*w.rand.IntN(2) {
		form := []string{"set K", "set K", "del K K", "set K v get", "eval loop 1 K", "eval cheap 2 K K", "evalsha new%d 1 K"}[w.rand.IntN(7)]
		for range 2 {
			form = strings.Replace(form, "K", fmt.Sprint("k", w.rand.IntN(8)), 1)
		}
		w.commands++
		texts = append(texts, strings.Replace(form, "%d", strconv.Itoa(w.commands/20), 1)+" "+strconv.Itoa(w.commands))
	}
	commands := parse(strings.Join(texts, ";"))
	w.firsts = append(w.firsts, label(&commands[0]))
	w.due[label(&commands[0])] = true
	if w.rand.IntN(3) == 0 {
		first := &commands[0]
		first.Args = slices.Insert(first.Args, len(first.Args)-1, padding[:w.rand.IntN(len(padding))+1])
	}
	w.cancels = append(w.cancels, w.callAs(strconv.Itoa(w.rand.IntN(3)), commands))
}

func (w *orderWorld) send() {
	if x := w.NextBatch(toLeader); x != nil {
		w.sent = append(w.sent, x)
	}
}

// apply runs the oldest batch. It may defer endless scripts.
func (w *orderWorld) apply() {
	if len(w.sent) == 0 {
		return
	}
	x := w.sent[0]
	w.sent = w.sent[1:]
	for _, c := range w.answer(x, func(c *fsm.Command) bool { return c.Args[1] == endless && w.rand.IntN(3) == 0 }) {
		number, _ := strconv.Atoi(label(&c))
		delete(w.due, label(&c))
		for _, k := range slices.Compact(slices.Clone(c.Args)) {
			if k[0] != 'k' {
				continue
			}
			if w.newest[k] >= number {
				w.t.Fatalf("%v ran after command %d", c.Args, w.newest[k])
			}
			w.newest[k] = number
		}
	}
}
