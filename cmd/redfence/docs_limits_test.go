package main

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/redfence/redfence/fsm"
	"github.com/redfence/redfence/fsm/script"
	"github.com/redfence/redfence/server"
)

// TestLimitsPage compares the main rows of docs/limits.md#hard-limits with the constants. It ignores commas.
func TestLimitsPage(t *testing.T) {
	text, err := os.ReadFile("../../docs/limits.md")
	if err != nil {
		t.Fatal(err)
	}
	table := strings.ReplaceAll(string(text), ",", "")
	want := func(format string, limits ...any) {
		t.Helper()
		if row := "| " + fmt.Sprintf(format, limits...) + " |"; !strings.Contains(table, row) {
			t.Errorf("docs/limits.md lacks the row %q", row)
		}
	}
	const kib, mib = 1024.0, 1024.0 * 1024
	want("key or lock name | %g MiB", fsm.KeyMax/mib)
	want("string value | %g MiB", fsm.ValueMax/mib)
	want("hash list set or sorted set | %d elements %g MiB", fsm.ElementsMax, fsm.ObjectBytesMax/mib)
	want("command | %d arguments %g MiB", fsm.ArgsMax, fsm.CommandMax/mib)
	want("blocking command | %g MiB counting %d extra bytes per argument", fsm.WaiterBytesMax/mib, fsm.WaitCost([]string{""})-fsm.WaitCost(nil))
	want("reply | %g MiB", fsm.ReplyMax/mib)
	want("script source | %g KiB", float64(script.DefaultLimits().MaxText)/kib)
	want("script cache | %d scripts %g MiB", fsm.ScriptCacheEntries, fsm.ScriptCacheBytes/mib)
	want("databases | %d", fsm.Databases)
	want("seats | %d", fsm.SeatsMax)
	want("users | %d with %g MiB of rules", fsm.UsersMax, fsm.UsersBytesMax/mib)
	want("client name | %g KiB", server.NameMax/kib)
	want("owner | %g KiB", fsm.OwnerMax/kib)
	want("names in `LOCK.ACQUIREALL` | %d", fsm.LockNamesMax)
	want("sessions | %d", fsm.SessionsMax)
	want("waiters | %d for one key; %d or %g MiB in total", fsm.WaitersKeyMax, fsm.WaitersMax, fsm.WaitersBytesMax/mib)
}
