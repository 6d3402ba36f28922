package console_test

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/redfence/redfence/tests/internal/process"
)

const (
	// openFor is how long a page is open before its leases are compared with the node's, and leaseOff how far they may be off.
	openFor  = 30 * time.Second
	leaseOff = 200 * time.Millisecond
	// leaseLeft is what a lease has left then: under ten seconds the page shows tenths.
	leaseLeft = 9 * time.Second
	// leaseLooks is how many values of the text and the bar are compared. Half of them must be right: others may be late on a busy machine.
	leaseLooks = 21
)

// lease: what a page shows of a lease after half a minute is what the node says.
func lease(t *testing.T, cluster *process.Cluster) {
	client := cluster.Nodes[0].Redis()
	const name = "lease:door"
	b := openTab(t, cluster.Nodes[1])
	command(t, client, "SET", name, "alice", "NX", "PX", (openFor + leaseLeft).Milliseconds())
	b.open(lockPage(name))
	b.says("alice", "Time left")
	pttl := func() time.Duration {
		t.Helper()
		return time.Duration(command(t, client, "PTTL", name).(int64)) * time.Millisecond
	}
	process.UntilWithin(t, openFor+process.Wait, "the lease is nearly over", func() bool { return pttl() <= leaseLeft })
	text, bar, gap := b.leaseOff(leaseEnd(pttl))
	t.Logf("after %v the text is %v off, and the bar %v; they change every %v", openFor, text, bar, gap)
	if max(text, bar, gap) > leaseOff {
		t.Errorf("the text is %v off, and the bar %v, and they change every %v: more than %v", text, bar, gap, leaseOff)
	}
}

// leaseEnd returns when a lease ends by what pttl asks of the node. The quickest answer is the most exact.
func leaseEnd(pttl func() time.Duration) (end time.Time) {
	quickest := time.Hour
	for range 10 {
		asked := time.Now()
		left := pttl()
		if took := time.Since(asked); took < quickest {
			quickest, end = took, asked.Add(took/2+left)
		}
	}
	return end
}

// leaseOff returns how far the text and the bar of the lease on the page are off when they change, and the time between two changes.
// The values are the medians.
func (b *tab) leaseOff(end time.Time) (text, bar, gap time.Duration) {
	b.t.Helper()
	changes := value[[][3]float64](b, fmt.Sprintf(`new Promise(done => {
		const text = document.querySelector("#lock [data-left]"), changes = [];
		new MutationObserver((_, observer) => {
			changes.push([Date.now(), parseFloat(text.textContent) * 1000, text.nextElementSibling.value]);
			if (changes.length === %d) { observer.disconnect(); done(changes); }
		}).observe(text, {childList: true, characterData: true, subtree: true});
	})`, leaseLooks))
	var texts, bars, gaps []time.Duration
	for i, c := range changes {
		left := float64(end.UnixMilli()) - c[0]
		texts, bars = append(texts, milliseconds(c[1]-left)), append(bars, milliseconds(c[2]-left))
		if i > 0 {
			gaps = append(gaps, milliseconds(c[0]-changes[i-1][0]))
		}
	}
	return median(texts), median(bars), median(gaps)
}

func milliseconds(n float64) time.Duration { return (time.Duration(n) * time.Millisecond).Abs() }

func median(list []time.Duration) time.Duration {
	slices.Sort(list)
	return list[len(list)/2]
}
