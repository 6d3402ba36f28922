package main

import (
	"math"
	"slices"
	"strings"
	"time"

	"golang.org/x/exp/trace"
)

// step is the part of one goroutine in a request, from its wake-up until it wakes the
// goroutine of the next step. Times are in µs.
type step struct {
	Node      string  `json:"node"`
	Goroutine string  `json:"goroutine"` // the function that it runs
	Waited    string  `json:"waited_for"`
	Woke      float64 `json:"woke_up_after_us"` // from the wake-up until it ran; of a message, from when its sender went to wait
	Ran       float64 `json:"ran_us"`
	Called    float64 `json:"system_calls_us"`
	Call      string  `json:"longest_system_call"`
	CallTook  float64 `json:"longest_system_call_us"`
}

// endpoint is a goroutine of one of the traced processes.
type endpoint struct {
	in *timeline
	g  trace.GoID
}

// tracedNodes has the traces of processes that send one another messages. Each tier
// sends requests to the next one and gets its answers: clients, the leader, the followers.
type tracedNodes struct {
	tiers   [][]*timeline
	senders map[endpoint]endpoint // what sender has found
}

func newTracedNodes(tiers ...[]*timeline) *tracedNodes {
	return &tracedNodes{tiers: tiers, senders: map[endpoint]endpoint{}}
}

// grants returns how many ms each region of the client took, and the steps of those of
// which they are known. Regions during which a process was not traced are left out.
func (n *tracedNodes) grants() (took []float64, chains [][]step) {
	client, all := n.tiers[0][0], slices.Concat(n.tiers...)
	for _, r := range client.regions {
		if slices.ContainsFunc(all, func(l *timeline) bool { return r.begin < l.begin || r.end > l.end || r.end == 0 }) {
			continue
		}
		took = append(took, micros(r.end-r.begin)/1000)
		if steps := n.chain(client, r); steps != nil {
			chains = append(chains, steps)
		}
	}
	return took, chains
}

// chain returns the steps that led to the end of a region of a client, from its begin
// on. It walks backwards: from a goroutine to the one that woke it. It returns nil if that
// doesn't lead to the region's begin: a goroutine was busy and took its work without a wait.
func (n *tracedNodes) chain(client *timeline, r region) []step {
	var steps []step
	for at, t := (endpoint{client, r.goroutine}), r.end; t > r.begin; {
		a := at.in.before(at.g, t)
		if a == nil {
			return nil
		}
		s, waits := a.step(at.in.node, max(a.woken, r.begin), t)
		if len(steps) > 0 {
			steps[len(steps)-1].Woke += waits
		}
		steps = append(steps, s)
		if a.woken <= r.begin {
			if at.in != client {
				return nil
			}
			steps[len(steps)-1].Waited = "-"
			break
		}
		t = a.woken
		switch {
		case a.by != trace.NoGoroutine:
			at.g = a.by
		case a.waited == onNetwork:
			at = n.sender(at)
			if at.in == nil {
				return nil
			}
		default: // a timer
			return nil
		}
	}
	slices.Reverse(steps)
	return steps
}

// step returns what the goroutine did between two times, and apart from it for how many µs
// it had already gone to wait again.
func (a *activation) step(node string, from, to trace.Time) (s step, waits float64) {
	s = step{Node: node, Goroutine: a.name, Waited: a.waited}
	calls := map[string]float64{}
	for i, x := range a.states {
		end := to
		if i+1 < len(a.states) {
			end = min(to, a.states[i+1].since)
		}
		took := micros(max(0, end-max(from, x.since)))
		switch x.is {
		case trace.GoRunnable:
			s.Woke += took
		case trace.GoRunning:
			s.Ran += took
		case trace.GoSyscall:
			s.Called += took
			calls[x.why] += took
			if calls[x.why] > s.CallTook {
				s.Call, s.CallTook = x.why, calls[x.why]
			}
		case trace.GoWaiting:
			waits += took
		}
	}
	return s, waits
}

func micros(t trace.Time) float64 { return float64(t) / float64(time.Microsecond) }

// sender returns the goroutine that sends the messages which wake a goroutine of another
// process. The traces don't name it and don't show each write, so sender takes the one that
// was woken the shortest time before the messages came, on average. Any goroutine may send
// a request; an answer comes from one that reads requests.
func (n *tracedNodes) sender(to endpoint) endpoint {
	if s, ok := n.senders[to]; ok {
		return s
	}
	tier := slices.IndexFunc(n.tiers, func(t []*timeline) bool { return slices.Contains(t, to.in) })
	best, least := endpoint{}, math.Inf(1)
	for i, peers := range n.tiers {
		if i != tier-1 && i != tier+1 {
			continue
		}
		for _, peer := range peers {
			for g := range peer.activations {
				if i > tier && !peer.usesNetwork(g) {
					continue
				}
				if from := (endpoint{peer, g}); delay(from, to) < least {
					best, least = from, delay(from, to)
				}
			}
		}
	}
	n.senders[to] = best
	return best
}

// delay returns the mean time between the last wake-up of one goroutine and the messages
// that woke the other.
func delay(from, to endpoint) float64 {
	var sum trace.Time
	count := 0
	for _, a := range to.in.activations[to.g] {
		if a.waited != onNetwork || a.woken < from.in.begin {
			continue
		}
		since := from.in.begin
		if sent := from.in.before(from.g, a.woken); sent != nil {
			since = sent.woken
		}
		sum, count = sum+a.woken-since, count+1
	}
	if count == 0 {
		return math.Inf(1)
	}
	return float64(sum) / float64(count)
}

// goroutines names the goroutines of a chain.
func goroutines(steps []step) string {
	var b strings.Builder
	for _, s := range steps {
		b.WriteString(s.Node + " " + s.Goroutine + "\n")
	}
	return b.String()
}

// total returns how many ms the steps take together.
func total(steps []step) float64 {
	sum := 0.0
	for _, s := range steps {
		sum += s.Woke + s.Ran + s.Called
	}
	return sum / 1000
}

// largestGroup returns the elements that have the most frequent key.
func largestGroup[T any](all []T, key func(T) string) []T {
	groups := map[string][]T{}
	var largest []T
	for _, x := range all {
		k := key(x)
		groups[k] = append(groups[k], x)
		if len(groups[k]) > len(largest) {
			largest = groups[k]
		}
	}
	return largest
}

// typical returns the median times of chains with the same goroutines, and what most of
// them waited for and called.
func typical(chains [][]step) (steps []step) {
	if len(chains) == 0 {
		return nil
	}
	for i := range chains[0] {
		var all []step
		for _, c := range chains {
			all = append(all, c[i])
		}
		median := func(of func(*step) float64) float64 {
			var times []float64
			for j := range all {
				times = append(times, of(&all[j]))
			}
			return spreadOf(times).median
		}
		s := largestGroup(all, func(s step) string { return s.Waited + "\n" + s.Call })[0]
		s.Woke = median(func(s *step) float64 { return s.Woke })
		s.Ran = median(func(s *step) float64 { return s.Ran })
		s.Called = median(func(s *step) float64 { return s.Called })
		s.CallTook = median(func(s *step) float64 { return s.CallTook })
		steps = append(steps, s)
	}
	return steps
}
