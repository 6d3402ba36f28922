package main

import (
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/redis/go-redis/v9"

	"github.com/redfence/redfence/fsm/reply"
	"github.com/redfence/redfence/internal/origin"
	"github.com/redfence/redfence/server/model"
	"github.com/redfence/redfence/server/redfencetest"
	"github.com/redfence/redfence/server/replica"
)

// The fields of two replies. --json prints them, so released ones must stay.
const (
	historyFields = `incidents gaps more nodes members
		event index time-ms db name token holder by held-ms lease-ms stall-ms
		command late-ms grants overlap-ms next next-token next-after-ms
		client-name client-addr client-library node user proxy-host client-socket client-pid client-program client-os-user
		events from-ms to-ms`
	statusFields = `cluster node version uptime_ms role leader term last_index commit_index applied_index members
		ready loading not_ready diverged seats tokens locks locks_without_lease memory_bytes maxmemory clients maxclients
		fsync_ms lost_time_ms failed_elections misdirected hint age_ms members_only not_members proxies
		host addr version node clients last_move_ms last_move_cause
		node version leader voter priority raft client seats http lag heard_ms clock_offset_ms diverged fault`
)

// TestReplyFieldsStay checks the names of the fields of LOCK.HISTORY and REDFENCE STATUS.
func TestReplyFieldsStay(t *testing.T) {
	node := redis.NewClient(&redis.Options{Addr: redfencetest.Start(t, 1).Addr()})
	defer node.Close()

	proxied := origin.FromFields(func(string) string { return "known" })
	history := model.History{Incidents: []model.Incident{{Event: model.Overrun, Holder: &model.Client{Origin: proxied}}, {Event: model.Expire}}, Gaps: []model.Gap{{}}}
	wantFields(t, historyFields, slices.Compact(slices.Sorted(slices.Values(fieldNames(history.Reply())))))

	status := redis.NewMapStringInterfaceCmd(t.Context(), "REDFENCE", "STATUS")
	if err := node.Process(t.Context(), status); err != nil {
		t.Fatal(err)
	}
	names := fieldNames(model.MemberList([]replica.MemberStatus{{}}))
	names = append(names, fieldNames(model.ProxyList([]model.Proxy{{}}))...)
	names = append(names, "not_ready", "diverged", "misdirected", "hint", "age_ms", "not_members", "members_only") // a healthy node omits these
	wantFields(t, statusFields, slices.AppendSeq(names, maps.Keys(status.Val())))
}

// configSetSection returns the last section of docs/commands.md, with the settings that a node lets CONFIG SET change.
func configSetSection(t *testing.T) string {
	node := redis.NewClient(&redis.Options{Addr: redfencetest.Start(t, 1).Addr()})
	defer node.Close()
	var names []string
	for _, name := range slices.Sorted(maps.Keys(node.ConfigGet(t.Context(), "*").Val())) {
		if err := node.ConfigSet(t.Context(), name, "?").Err(); err == nil || !strings.Contains(err.Error(), "can't be changed") {
			names = append(names, "`"+name+"`")
		}
	}
	return "### CONFIG SET\n\nIt can change " + strings.Join(names, ", ") + ".\nEvery other setting accepts only its current value.\n"
}

// fieldNames returns the keys of all maps in a reply.
func fieldNames(v reply.Value) (names []string) {
	for i, elem := range v.Elems {
		if v.Kind == reply.Map && i%2 == 0 {
			names = append(names, elem.Str)
		}
		names = append(names, fieldNames(elem)...)
	}
	return names
}

// wantFields checks that a list has exactly these names.
func wantFields(t *testing.T, list string, want []string) {
	t.Helper()
	got := strings.Fields(list)
	slices.Sort(got)
	slices.Sort(want)
	if !slices.Equal(got, want) {
		t.Errorf("fields:\nlisted %q\n reply %q", got, want)
	}
}
