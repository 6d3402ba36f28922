package fsm

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/redfence/redfence/fsm/internal/entry"
)

// batchKind is what a batch is to its producer.
type batchKind int

const (
	nextOfFirst batchKind = iota
	nextOfSecond
	repeated
	cancelled
	early // a number is missing before it
	unknownProducer
	batchKinds
)

// promotionWorld applies entries of three batches with two commands each. A command appends its own position to a list, and so
// answers its place in the order of execution.
type promotionWorld struct {
	*machine
	second, secondNumber uint64
}

func (w *promotionWorld) batchOf(kind batchKind, n int, oneClient bool) Batch {
	b := Batch{Producer: w.origin, Sequence: w.number + 1, Acked: w.number - 1, Clients: []Client{{}, {}}}
	switch kind {
	case nextOfFirst:
		w.number++
	case nextOfSecond:
		w.secondNumber++
		b.Producer, b.Sequence, b.Acked = w.second, w.secondNumber, w.secondNumber-1
	case repeated:
		b.Sequence--
	case cancelled:
		w.number++
		b.Cancel = true
	case early:
		b.Sequence++
	case unknownProducer:
		b.Producer = 1 << 40
	}
	for i := range uint32(2) {
		c := Command{Space: 1, Client: i, Args: []string{"rpush", "order", fmt.Sprint(Position{Batch: uint32(n), Command: i})}}
		if oneClient {
			c.Client = 0
		}
		b.Commands = append(b.Commands, c)
	}
	return b
}

// check applies an entry, and returns an error unless each command of an executed batch has run once, and in the order of the model.
func (w *promotionWorld) check(kinds [3]batchKind, oneClient bool, promotions []Promotion) error {
	e := &Entry{Kind: Batches, Promotions: promotions}
	for n, kind := range kinds {
		e.Batches = append(e.Batches, w.batchOf(kind, n, oneClient))
	}
	e.Batches = append(e.Batches, w.batch("lpop order 9"))
	e.Batches[3].Commands[0].Space = 1
	res := w.apply(e)
	w.log = nil
	var got, want []string
	for _, v := range res.Batches[3].Answers[0].Value.Elems {
		got = append(got, v.Str)
	}
	for place, p := range modelOrder(kinds, oneClient, promotions) {
		want = append(want, fmt.Sprint(p))
		if answered := res.Batches[p.Batch].Answers[p.Command].Value.Int; answered != int64(place+1) {
			return fmt.Errorf("%v has the answer of place %d, want %d", p, answered, place+1)
		}
	}
	if !slices.Equal(got, want) {
		return fmt.Errorf("the commands ran as %v, want %v", got, want)
	}
	return nil
}

// modelOrder returns the commands that run, in the order that entry.Promotion describes.
func modelOrder(kinds [3]batchKind, oneClient bool, promotions []Promotion) (order []Position) {
	executed := func(p Position) bool { return kinds[p.Batch] <= nextOfSecond }
	run := func(p Position) {
		passesOwn := oneClient && p.Command == 1 && !slices.Contains(order, Position{Batch: p.Batch, Command: 0})
		if executed(p) && !passesOwn && !slices.Contains(order, p) {
			order = append(order, p)
		}
	}
	for _, at := range sixPositions {
		for _, p := range promotions {
			if p.Before == at && executed(at) {
				run(p.From)
			}
		}
		run(at)
	}
	return order
}

func position(batch, command uint32) Position { return Position{Batch: batch, Command: command} }

var sixPositions = []Position{position(0, 0), position(0, 1), position(1, 0), position(1, 1), position(2, 0), position(2, 1)}

// TestSmallWorldsOfPromotions: P6. Whatever the leader promotes, and whichever batches are repeated, cancelled or refused, each command
// runs exactly once or never, behind those of its client, and gets its own answer. It tries all entries with up to two promotions.
func TestSmallWorldsOfPromotions(t *testing.T) {
	var single []Promotion
	for i, before := range sixPositions {
		for _, from := range sixPositions[i+1:] {
			single = append(single, Promotion{From: from, Before: before})
		}
	}
	var lists [][]Promotion
	for _, a := range single {
		lists = append(lists, []Promotion{a})
		for _, b := range single {
			if a.Before.Compare(b.Before) <= 0 && !testing.Short() {
				lists = append(lists, []Promotion{a, b})
			}
		}
	}
	w := &promotionWorld{machine: newMachine(t, 3)}
	w.second = w.apply(&Entry{Kind: OpenProducer, Open: Open{Node: "n2", Disk: "d2", Epoch: 1}}).Producer
	w.do("del order")
	for n := range batchKinds * batchKinds * batchKinds * 2 {
		kinds, oneClient := [3]batchKind{n / 2 % batchKinds, n / 2 / batchKinds % batchKinds, n / 2 / batchKinds / batchKinds}, n%2 == 1
		for _, promotions := range lists {
			if err := w.check(kinds, oneClient, promotions); err != nil {
				t.Fatalf("batches %v, one client %v, promotions %v: %v", kinds, oneClient, promotions, err)
			}
		}
	}
}

// TestPromotionKeepsDeferral: P6. A promoted command is deferred if the one that its client sent before it is.
func TestPromotionKeepsDeferral(t *testing.T) {
	m := newMachine(t, 0)
	m.doArgs([]string{"set", "large", strings.Repeat("x", 1<<20)})
	greedy := m.batch(append(slices.Repeat([]string{"get large"}, 40), "set k v")...)
	other := m.batch("get large", "set j v")
	last := Position{Batch: 0, Command: 40}
	res := m.apply(&Entry{Kind: Batches, Batches: []Batch{greedy, other}, Promotions: []Promotion{{From: position(1, 0), Before: last}, {From: position(1, 1), Before: last}}})
	acknowledges := m.batch()
	acknowledges.Acked = acknowledges.Sequence - 1
	m.setUp(&Entry{Kind: Batches, Batches: []Batch{acknowledges}})
	if !Deferred(&res.Batches[0].Answers[40]) || !Deferred(&res.Batches[1].Answers[1]) || m.do("exists k j").Int != 0 {
		t.Error("a command has overtaken a deferred one of its client")
	}
}

func TestInvalidPromotionsAreCorrupt(t *testing.T) {
	m := newMachine(t, 0)
	batches := []Batch{m.batch("incr n", "incr n"), m.batch("incr n")}
	for name, promotions := range map[string][]Promotion{
		"no such batch":   {{From: position(2, 0), Before: position(0, 0)}},
		"no such command": {{From: position(1, 0), Before: position(0, 2)}},
		"backward":        {{From: position(0, 0), Before: position(1, 0)}},
		"before itself":   {{From: position(0, 1), Before: position(0, 1)}},
		"unsorted":        {{From: position(1, 0), Before: position(0, 1)}, {From: position(0, 1), Before: position(0, 0)}},
	} {
		data := AppendEntry(nil, &Entry{Kind: Batches, Batches: batches, Promotions: promotions})
		if _, err := entry.Decode(data, new(entry.Arena)); !errors.Is(err, entry.ErrCorrupt) {
			t.Errorf("%s: %v", name, err)
		}
	}
}
