package main

import (
	"maps"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/redis/go-redis/v9"

	"github.com/redfence/redfence/fsm/reply"
	"github.com/redfence/redfence/internal/model"
	"github.com/redfence/redfence/internal/origin"
	"github.com/redfence/redfence/server/redfencetest"
	"github.com/redfence/redfence/server/replica"
)

// These sections of docs/commands.md have apostrophes for backquotes, and quote only the names of fields.
const (
	historyFields = `## Reply of LOCK.HISTORY

| in | fields | meaning |
| --- | --- | --- |
| the reply | 'incidents', 'gaps', 'more' | two lists, oldest first; whether COUNT left out older incidents |
| | 'nodes', 'members' | how many nodes answered, and how many exist |
| an incident | 'event' | overrun, expire, delete, break or flush: see [incidents.md](incidents.md) |
| | 'index', 'time-ms' | the log entry and its Unix time |
| | 'db', 'name', 'token' | the lock and its fencing token, 0 if unknown |
| | 'holder', 'by' | the client that held it, and the one that deleted, broke or flushed it |
| | 'held-ms', 'lease-ms', 'stall-ms' | the time held, the length of the lease, and how long a stall of the cluster outlasted the lease |
| an overrun, also | 'command', 'late-ms', 'grants' | the last late command of the holder; the time and the grants between the expiry and that command |
| | 'overlap-ms' | how long the next holder held the lock before that command |
| an overrun or an expiry, also | 'next', 'next-token' | the next holder and its token |
| an expiry, also | 'next-after-ms' | the time from the end of the lease to the next grant |
| a client | 'client-name', 'client-addr', 'client-library', 'node', 'user' | an unknown client is null |
| | 'proxy-host', 'client-socket', 'client-pid', 'client-program', 'client-os-user' | those that are known [behind a proxy](incidents.md#which-process) |
| a gap | 'events', 'from-ms', 'to-ms' | events that may be missing between two Unix times; a null start means all earlier time |

`
	statusFields = `## Reply of REDFENCE STATUS

| in | fields | meaning |
| --- | --- | --- |
| the reply | 'cluster', 'node', 'version', 'uptime_ms' | the cluster id, and this node |
| | 'role', 'leader', 'term', 'last_index', 'commit_index', 'applied_index', 'members' | its Raft state |
| | 'ready', 'loading', 'not_ready', 'diverged' | its health; the last two are present only if they apply |
| | 'seats', 'tokens' | the number of seats, and the last fencing token |
| | 'locks', 'locks_without_lease' | the number of keys by port, and of keys that never expire |
| | 'memory_bytes', 'maxmemory' | the size of the data, and its limit |
| | 'clients', 'maxclients' | the connections of this node that count towards its limit, and that limit |
| | 'fsync_ms', 'lost_time_ms', 'failed_elections' | the current fsync time, time that pauses of the leader added to leases, and elections since a leader last served this node |
| | 'misdirected' | present for 10 minutes after a Redlock client used the same port of several nodes: a 'hint' with the client and the right ports, and its 'age_ms' |
| | 'members_only' | 1 if no node can join without a [cluster secret](security.md#cluster-secret); else absent |
| | 'not_members' | the nodes of its --cluster list that are not members, if any |
| | 'proxies' | those that reach this node |
| a proxy | 'host', 'addr', 'version', 'node', 'clients', 'last_move_ms', 'last_move_cause' | the node is the one in use; the last move is null before the first |
| a member | 'node', 'version', 'leader', 'voter', 'priority' | its id, version, role and leader priority |
| | 'raft', 'client', 'seats', 'http' | its addresses |
| | 'lag', 'heard_ms', 'clock_offset_ms' | missing entries, time since its last reply, and how far its clock is ahead; null except on the leader |
| | 'diverged', 'fault' | empty unless its state differs or it cannot serve |

`
)

// commandDetails returns the sections of docs/commands.md that the command table doesn't yield, and checks them against the code.
func commandDetails(t *testing.T) string {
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

	text := historyFields + statusFields + "## Settings of CONFIG SET\n\n" +
		"These can be changed. Every other name of 'CONFIG GET *' accepts only its current value. A setting without a corresponding\n" +
		"[flag](config.md), such as 'maxmemory-policy', cannot be changed by a restart either.\n\n"
	for _, name := range slices.Sorted(maps.Keys(node.ConfigGet(t.Context(), "*").Val())) {
		if err := node.ConfigSet(t.Context(), name, "?").Err(); err == nil || !strings.Contains(err.Error(), "can't be changed") {
			text += "- '" + name + "'\n"
		}
	}
	return strings.ReplaceAll(text, "'", "`") + "\n"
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

// wantFields checks that a section quotes exactly these names.
func wantFields(t *testing.T, section string, want []string) {
	t.Helper()
	var got []string
	for _, m := range regexp.MustCompile(`'(.+?)'`).FindAllStringSubmatch(section, -1) {
		got = append(got, m[1])
	}
	slices.Sort(got)
	slices.Sort(want)
	if !slices.Equal(got, want) {
		t.Errorf("documented fields:\n got %q\nwant %q", got, want)
	}
}
