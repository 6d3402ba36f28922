package migrate

import (
	"cmp"
	"fmt"

	"github.com/redfence/redfence/fsm"
	"github.com/redfence/redfence/fsm/reply"
)

const discardHint = "Add --discard-writes only if no client relies on the target's keys: --replace frees their locks, and sets their counters back"

// checkReplaced counts the keys that --replace deletes, and refuses those that can hardly be left from a move.
func (m *migration) checkReplaced() error {
	err := m.scan(m.to, func(p page) error {
		if err := m.checkWriters(p); err != nil {
			return err
		}
		return m.to.read(p.names, func(keys []key) error { return m.checkDeletes(p.db, keys) })
	})
	err = cmp.Or(err, m.report.refusal())
	if err != nil || m.replaced.Keys == 0 {
		return err
	}
	if m.unseen != nil && !m.discardWrites {
		return fmt.Errorf("the target has matching keys, and hides whether clients are connected: permit the denied command if you can. %s", discardHint)
	}
	m.print(fmt.Sprintf("--replace deletes %v from the target", &m.replaced))
	return nil
}

func (m *migration) checkDeletes(db int, keys []key) (err error) {
	for _, k := range keys {
		m.replaced.count(&k)
		if k.obstacle(m.to) != "" || k.ttl == noTTL && m.report.Keys == 0 {
			return fmt.Errorf("--replace would delete the target's %s, which the source can't replace: "+
				"check the order of --from and --to, then delete the key, or keep it by --exclude", describe(db, k.name))
		}
	}
	if m.dryRun {
		_, err = m.tryWrites(db, keys, func(k key) []command { return []command{{"del", k.name}} })
	}
	return err
}

// checkWriters refuses keys that a client has written. Only Redfence knows that.
func (m *migration) checkWriters(p page) error {
	if m.discardWrites || !m.to.isRedfence() {
		return nil
	}
	infos, err := m.to.lockInfos(p.names)
	for i, v := range infos {
		if m.isWrittenByClient(v) {
			return fmt.Errorf("a client has written the target's %s, so the source may be out of date. %s", describe(p.db, p.names[i]), discardHint)
		}
	}
	return m.warnIfDenied("the writers of the target's keys", err)
}

// isWrittenByClient reports whether a reply of LOCK.INFO shows that another program was the last writer of the target's key.
func (m *migration) isWrittenByClient(info reply.Value) bool {
	votes := field(info, "seats").Elems
	if len(votes) <= 1 {
		return !info.IsNull() && field(info, "client-name").Str != fsm.CopierName
	}
	for _, vote := range votes {
		if field(vote, "seat").Int == int64(m.to.seat()) {
			return field(vote, "copy").Int == 0
		}
	}
	return false
}

// emptyTarget deletes the target's matching keys, and refuses a client that has connected since the check.
func (m *migration) emptyTarget() error {
	remove := func(p page) error { _, err := m.to.do(p.command("del")...); return err }
	if err := m.pass("emptying the target", m.to, remove); err != nil || m.replaced.Keys == 0 {
		return err
	}
	return m.checkTargetClients()
}
