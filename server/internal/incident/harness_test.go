package incident

import (
	"bytes"
	"context"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/redfence/redfence/fsm"
	"github.com/redfence/redfence/fsm/acl"
	"github.com/redfence/redfence/server/model"
)

// scripts are named by the first word of a step.
var scripts = map[string]string{
	"unlock":  `if redis.call('get', KEYS[1]) == ARGV[1] then return redis.call('del', KEYS[1]) end return 0`,
	"renew":   `if redis.call('get', KEYS[1]) == ARGV[1] then return redis.call('set', KEYS[1], ARGV[1], 'px', 1000) end return 0`,
	"retake":  `if (redis.call('get', KEYS[1]) or ARGV[1]) == ARGV[1] then return redis.call('set', KEYS[1], ARGV[1], 'px', 1000) end`,
	"relock":  `if (redis.call('get', KEYS[1]) or ARGV[1]) == ARGV[1] then return redis.call('set', KEYS[1], ARGV[1], 'px', 2000) end`,
	"holds":   `return redis.call('get', KEYS[1]) == ARGV[1]`,
	"nxlock":  `return redis.call('set', KEYS[1], ARGV[1], 'nx', 'px', 1000)`,
	"probe":   `if redis.call('exists', KEYS[1]) == 1 then return 0 end return redis.call('set', KEYS[1], ARGV[1], 'px', 1000)`,
	"hlock":   `if redis.call('hlen', KEYS[1]) > 0 then return 0 end redis.call('hset', KEYS[1], ARGV[1], 1) return redis.call('pexpire', KEYS[1], 1000)`,
	"reenter": `if redis.call('hexists', KEYS[1], ARGV[1]) == 1 then return redis.call('hincrby', KEYS[1], ARGV[1], 1) end`,
	"careful": `if redis.call('exists', KEYS[1]) == 1 and redis.call('get', KEYS[1]) == ARGV[1] then return redis.call('del', KEYS[1]) end`,
	"hrenew":  `if redis.call('hexists', KEYS[1], ARGV[1]) == 1 then return redis.call('pexpire', KEYS[1], 1000) end`,
	"admit":   `if redis.call('zcard', KEYS[1]) > 1 and ARGV[1] == 'over' then return 0 end redis.call('zadd', KEYS[1], 1, ARGV[1]) return redis.call('pexpire', KEYS[1], 9000)`,
	"force":   `return redis.call('lock.break', KEYS[1])`,
	"hunlock": `if redis.call('hdel', KEYS[1], ARGV[1]) == 1 and redis.call('hlen', KEYS[1]) == 1 then redis.call('del', KEYS[1]) end`,
}

var epoch = time.Unix(1_800_000_000, 0)

// world is a state machine and the recorders of the nodes that apply its entries.
type world struct {
	t                  testing.TB
	state              *fsm.State
	nodes              []*Recorder
	log                bytes.Buffer
	entries            [][]byte
	now, stalled       time.Duration // the lease clock, and how far the wall clock is ahead
	producer, sequence uint64
	subs               []Subscription
}

func newState() *fsm.State {
	s := fsm.New()
	s.Observes = true
	s.SetMembership(fsm.Membership{Voters: []string{"n1"}})
	return s
}

func newWorld(t testing.TB, cfg Config) *world {
	w := &world{t: t, state: newState()}
	cfg.NodeID = "n1"
	cfg.Log = slog.New(slog.NewTextHandler(&w.log, nil))
	w.nodes = []*Recorder{New(cfg)}
	w.apply(&fsm.Entry{Kind: fsm.Bootstrap, Bootstrap: fsm.BootstrapRecord{Cluster: t.Name(), Seats: 3}})
	w.producer = w.apply(&fsm.Entry{Kind: fsm.OpenProducer, Open: fsm.Open{Node: "n1", Disk: "d", Epoch: 1}}).Producer
	return w
}

func (w *world) wall() time.Time { return epoch.Add(w.now + w.stalled) }

func (w *world) apply(e *fsm.Entry) fsm.Result {
	e.Stamp = fsm.Stamp{Term: 1, Now: w.now.Microseconds(), Wall: w.wall().UnixMicro(), Agreed: true}
	w.entries = append(w.entries, fsm.AppendEntry(nil, e))
	res, err := w.state.Apply(w.state.Applied()+1, 1, w.entries[len(w.entries)-1])
	if err != nil || len(res.Faults) > 0 {
		w.t.Fatal(err, res.Faults)
	}
	for _, r := range w.nodes {
		r.Applied(&res, false)
	}
	return res
}

func (w *world) send(clients []fsm.Client, cmds ...fsm.Command) {
	w.sequence++
	batch := fsm.Batch{Producer: w.producer, Sequence: w.sequence, Acked: w.sequence - 1, Clients: clients, Commands: cmds}
	for i, a := range w.apply(&fsm.Entry{Kind: fsm.Batches, Batches: []fsm.Batch{batch}}).Batches[0].Answers {
		if a.Value.IsError() {
			w.t.Fatal(cmds[i].Args, a.Value.Str)
		}
	}
}

// play runs steps with semicolons between them. A step is a duration, or "client[@seats] command". Each uses a new connection.
// A client that ends with a colon is the host of an unnamed one.
func (w *world) play(steps string) {
	for step := range strings.SplitSeq(steps, ";") {
		words := strings.Fields(step)
		if d, err := time.ParseDuration(words[0]); err == nil {
			end := w.now + d
			for due, ok := w.state.NextDeadline(); ok && micros(due) < end; due, ok = w.state.NextDeadline() { // as a leader does
				w.now = micros(due)
				w.apply(&fsm.Entry{Kind: fsm.Batches})
			}
			w.now = end
			w.apply(&fsm.Entry{Kind: fsm.Batches})
			continue
		}
		name, seats, onSeats := strings.Cut(words[0], "@")
		if !onSeats {
			seats = "0"
		}
		args := words[1:]
		if text := scripts[args[0]]; text != "" {
			args = append([]string{"eval", text, "1"}, args[1:]...)
		}
		for _, seat := range seats {
			client := fsm.Client{Name: name, Addr: fmt.Sprint("host:", w.sequence), Node: "n1"}
			if strings.HasSuffix(name, ":") {
				client.Name, client.Addr = "", fmt.Sprint(name, w.sequence)
			}
			w.send([]fsm.Client{client}, fsm.Command{Space: uint8(seat - '0'), Args: args, RequestID: w.sequence + 1})
		}
	}
}

// flood lets n new names expire. With contested, each is also refused, taken over, released late, and deleted.
func (w *world) flood(n int, contested bool) {
	clients := []fsm.Client{{Name: "one"}, {Name: "other"}}
	for range n / 500 {
		prefix := fmt.Sprint("flood:", w.sequence, ":")
		each := func(client uint32, command string, rest ...string) {
			cmds := make([]fsm.Command, 500)
			for i := range cmds {
				cmds[i] = fsm.Command{Client: client, Args: append([]string{command, fmt.Sprint(prefix, i)}, rest...)}
			}
			w.send(clients, cmds...)
		}
		each(0, "set", "first", "px", "1")
		each(1, "set", "second", "nx")
		w.play("1ms")
		if contested {
			each(1, "set", "second", "nx")
			each(0, "delifeq", "first")
			each(0, "del")
		}
		w.entries = nil
	}
}

func (w *world) Users() *acl.Users { return w.state.Users() }

func (w *world) Survey(_ context.Context, question string) ([]string, error) {
	answers := []string{""} // of a node that is starting
	for _, r := range w.nodes[1:] {
		answer, _ := r.Answer(question, w.Users())
		answers = append(answers, answer)
	}
	return answers, nil
}

func (w *world) waits() Waits {
	return Waits{
		Recorder: w.nodes[0], View: func(look func(*fsm.State)) { look(w.state) }, Survey: w.Survey,
		Subscriptions: func(wanted func(string) bool) []Subscription {
			return slices.DeleteFunc(slices.Clone(w.subs), func(s Subscription) bool { return !wanted(s.Channel) })
		},
	}
}

var lockK = model.Selection{User: acl.Default, Name: "k", Exact: true, Count: 100}

func (w *world) history(sel model.Selection) model.History {
	h := w.nodes[0].History(w.t.Context(), sel, w.wall(), w)
	return model.ParseHistory(h.Reply())
}

// story describes the records of the lock k, except for expiries.
func (w *world) story() string {
	var lines []string
	for _, x := range w.history(lockK).Incidents {
		switch {
		case x.By != nil:
			lines = append(lines, fmt.Sprint(x.Event, " by ", x.By.Name))
		case x.Event == model.Overrun && x.Next != nil:
			lines = append(lines, fmt.Sprint(x.Holder.Name, " ", x.Late, " late, ", x.Overlap, " with ", x.Next.Name))
		case x.Event == model.Overrun:
			lines = append(lines, fmt.Sprint(x.Holder.Name, " ", x.Late, " late"))
		}
	}
	return strings.Join(lines, "; ")
}

// metrics returns the values by name and label values, and the sum for a histogram.
func (w *world) metrics() map[string]float64 {
	registry := prometheus.NewRegistry()
	registry.MustRegister(w.waits())
	families, err := registry.Gather()
	if err != nil {
		w.t.Fatal(err)
	}
	values := map[string]float64{}
	for _, f := range families {
		for _, m := range f.GetMetric() {
			name := strings.TrimPrefix(f.GetName(), "redfence_")
			for _, l := range m.GetLabel() {
				name += " " + l.GetValue()
			}
			values[name] = m.GetCounter().GetValue() + m.GetGauge().GetValue() + m.GetHistogram().GetSampleSum()
		}
	}
	return values
}

func (w *world) expectMetrics(want map[string]float64) {
	w.t.Helper()
	got := w.metrics()
	for name, value := range want {
		if v, ok := got[name]; !ok || v != value {
			w.t.Errorf("%s is %v (exported: %v), want %v", name, v, ok, value)
		}
	}
}
