package migrate

import (
	"errors"
	"slices"
	"strings"

	"github.com/redis/go-redis/v9"

	"github.com/redfence/redfence/fsm"
)

// administrative has the commands of operators, replicas and monitoring. No application fails without them.
var administrative = strings.Fields(`acl bgrewriteaof bgsave client cluster commandlog config debug failover lastsave latency lolwut memory
	module monitor psync replconf replicaof save shutdown slaveof sync`)

// checkCommands warns of the commands that the source has served and Redfence lacks.
func (m *migration) checkCommands() error {
	if !m.to.isRedfence() || m.from.isRedfence() {
		return nil
	}
	stats, err := m.from.readInfo("commandstats")
	var lacking []string
	for line, counts := range stats {
		name, ok := strings.CutPrefix(strings.ToLower(line), "cmdstat_")
		container, _, _ := strings.Cut(name, "|")
		calls, spec := pairs(counts, ",", "=")["calls"], fsm.Find(name)
		if ok && calls != "0" && (spec == nil || spec.Where == fsm.Absent) && !slices.Contains(administrative, container) {
			lacking = append(lacking, strings.ToUpper(strings.ReplaceAll(name, "|", " "))+" (calls: "+calls+")")
		}
	}
	slices.Sort(lacking)
	if len(lacking) > 0 {
		m.warn("the source has served commands that Redfence lacks: " + strings.Join(lacking, ", ") +
			". Programs that still send them must keep a Redis (docs/migrating.md#a-shared-redis)")
	}
	return err
}

// tryWrites adds the keys that the target refuses to the report, and returns the others. A server checks its ACL when it queues a command
// in a MULTI, and Redis also its memory, its last save and its replicas. The transaction is discarded.
func (m *migration) tryWrites(db int, keys []key, trial func(key) []command) (accepted []key, err error) {
	if _, err := m.to.do("discard"); !redis.HasErrorPrefix(err, "DISCARD without MULTI") {
		return keys, m.warnIfDenied("the permissions for writes", err)
	}
	if _, err := m.to.do("multi"); err != nil { // on its own: after a refusal, the rest of a pipeline would run
		return nil, err
	}
	trials := make([][]command, len(keys))
	for i, k := range keys {
		trials[i] = trial(k)
	}
	sent, err := m.to.send(slices.Concat(trials...))
	if err != nil && !errors.As(err, new(redis.Error)) {
		return nil, m.to.explain(err)
	}
	for i, k := range keys {
		if at := slices.IndexFunc(sent[:len(trials[i])], func(c redis.Cmder) bool { return c.Err() != nil }); at >= 0 {
			m.report.addProblem(describe(db, k.name), "the target refuses it: "+sent[at].Err().Error())
		} else {
			accepted = append(accepted, k)
		}
		sent = sent[len(trials[i]):]
	}
	_, err = m.to.do("discard")
	return accepted, err
}

// trial returns one of each command that the copy and its verification send to the target for the key, without its values.
func (m *migration) trial(k key) []command {
	sample := item{value: "0", ttl: noTTL}
	for _, x := range k.items {
		sample.ttl = max(sample.ttl, x.ttl)
	}
	small := key{name: k.name, kind: k.kind, ttl: k.ttl, items: []item{sample}}
	commands := append(small.writes(), command{"pttl", k.name}, command{"mget", k.name})
	if kind := kinds[k.kind]; kind.read != "" {
		commands = append(commands, command{"type", k.name}, append(command{kind.read, k.name}, kind.readArgs...))
	}
	if k.kind == "hash" && m.to.fieldTTLs {
		commands = append(commands, command{"hpttl", k.name, "fields", "1", ""})
	}
	return commands
}
