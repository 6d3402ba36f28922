package membership

import (
	"testing"
	"time"

	"github.com/redfence/redfence/server/replica/internal/connect"
	"github.com/redfence/redfence/server/replica/internal/wire"
)

// TestLastRefusalIsStable checks that the reported reason stays the same while two members refuse a node in turn.
func TestLastRefusalIsStable(t *testing.T) {
	var d diagnosis
	first, second := &connect.Refusal{Node: "n1", Addr: "a:1", Verdict: wire.OtherCluster}, &connect.Refusal{Node: "n3", Addr: "c:1", Verdict: wire.OtherCluster}
	d.noteRefusal(first)
	why := d.lastRefusal()
	for range 3 {
		d.noteRefusal(second)
		d.noteRefusal(first)
		if got := d.lastRefusal(); got != why || got == "" {
			t.Fatalf("%q became %q", why, got)
		}
	}
	d.refusal.Store(&refusal{first.Addr, first.Error(), time.Now().Add(-2 * refusalShown)})
	if got := d.lastRefusal(); got != "" {
		t.Errorf("an old refusal is still reported: %q", got)
	}
	d.noteRefusal(second)
	if got := d.lastRefusal(); got != "; "+second.Error() {
		t.Errorf("the reported reason is %q after the first member stopped refusing", got)
	}
}
