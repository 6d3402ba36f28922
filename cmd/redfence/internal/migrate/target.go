package migrate

import (
	"fmt"
	"strconv"

	"github.com/redfence/redfence/cmd/redfence/internal/terminal"
	"github.com/redfence/redfence/fsm"
	"github.com/redfence/redfence/fsm/reply"
	"github.com/redfence/redfence/internal/model"
)

// checkTarget refuses a target that permits no transaction, or has selected keys that may not be replaced.
func (m *migration) checkTarget() error {
	if _, err := m.to.doAll([]command{{"multi"}, {"exec"}}); err != nil {
		return err
	}
	if m.replace {
		return m.checkReplaced()
	}
	return m.scan(m.to, func(p page) error {
		return fmt.Errorf("the target already has matching keys, such as %s. Check the order of --from and --to. "+
			"If the keys are left from an interrupted or earlier move, add --replace, which deletes them first. "+
			"Don't if clients have used the target since the source was closed: then its keys are the newer ones", describe(p.db, p.names[0]))
	})
}

// checkReplaced counts the keys that --replace deletes, and refuses those that can hardly be left from a move.
func (m *migration) checkReplaced() error {
	deleted := &m.replaced
	err := m.scan(m.to, func(p page) error {
		if err := m.checkWriters(p); err != nil {
			return err
		}
		return m.to.read(p.names, func(keys []key) error {
			for _, k := range keys {
				if deleted.count(&k); k.obstacle(m.to) != "" || k.ttl == noTTL && m.report.Keys == 0 {
					return fmt.Errorf("--replace would delete the target's %s, which the source can't replace: "+
						"check the order of --from and --to, then delete the key, or keep it by --exclude", describe(p.db, k.name))
				}
			}
			return nil
		})
	})
	if err == nil && deleted.Keys > 0 {
		m.print(fmt.Sprintf("--replace deletes %v from the target", deleted))
	}
	return err
}

// checkWriters refuses to replace keys that clients may use. Redfence knows which keys they have written; of Redis only the connections tell.
func (m *migration) checkWriters(p page) error {
	const remedy = "Add --discard-writes only if no client relies on the target's keys: --replace frees their locks, and sets their counters back"
	switch {
	case m.discardWrites:
		return nil
	case m.unseen != nil:
		return fmt.Errorf("the target has matching keys, and hides whether clients are connected. %s", remedy)
	case !m.to.isRedfence():
		return nil
	}
	infos, err := m.to.lockInfos(p.names)
	for i, v := range infos {
		if m.isWrittenByClient(v) {
			return fmt.Errorf("a client has written the target's %s, so the source may be out of date. %s", describe(p.db, p.names[i]), remedy)
		}
	}
	return err
}

// isWrittenByClient reports whether a reply of LOCK.INFO shows that another program was the last writer of the target's key.
func (m *migration) isWrittenByClient(info reply.Value) bool {
	if m.to.isSharedPort() {
		return !info.IsNull() && field(info, "client-name").Str != fsm.CopierName
	}
	for _, vote := range field(info, "seats").Elems {
		switch isCopy := field(vote, "copy"); {
		case isCopy.IsNull():
			m.warn("the writers of the target's keys were not checked: upgrade its nodes")
		case field(vote, "seat").Int == int64(m.to.seat()):
			return isCopy.Int == 0
		}
	}
	return false
}

// checkMemory refuses keys that certainly exceed the --maxmemory of Redfence: a full cluster would refuse locks on its other seats too.
func (m *migration) checkMemory() error {
	limit, _ := strconv.ParseInt(m.to.info["maxmemory"], 10, 64)
	used, _ := strconv.ParseInt(m.to.info["used_memory_dataset"], 10, 64)
	if !m.to.isRedfence() || limit == 0 {
		return nil
	}
	return m.checkRoom(used, limit, "its --maxmemory")
}

func (m *migration) checkRoom(used, limit int64, setting string) error {
	if m.replaced.Keys > 0 { // their share is unknown
		used = 0
	}
	seats, _ := strconv.ParseInt(m.to.info["seats"], 10, 64)
	switch needed := m.report.Bytes + m.report.Keys*keyBytesMin; {
	case used+needed > limit:
		return fmt.Errorf("the keys need at least %s, and the target has room for %s: raise %s", terminal.Bytes(needed), terminal.Bytes(max(0, limit-used)), setting)
	case m.to.seat() != 0 && seats*needed > limit:
		m.warn(fmt.Sprintf("%d masters of this size need at least %s on the target: raise %s", seats, terminal.Bytes(seats*needed), setting))
	}
	return nil
}

// checkQuota is checkMemory for the quota of the command's user, to which the copies are charged.
func (m *migration) checkQuota() error {
	if !m.to.isRedfence() {
		return nil
	}
	user, err := m.to.do("acl", "whoami")
	if err != nil {
		return m.warnIfDenied("the target's quotas", err)
	}
	usage, err := m.to.do("redfence", "usage")
	for _, u := range model.ParseUsage(usage).Users {
		if u.User == user.Str && u.MaxMemory > 0 {
			return m.checkRoom(u.Memory, u.MaxMemory, fmt.Sprintf("the maxmemory of its user %q", u.User))
		}
	}
	return m.warnIfDenied("the target's quotas", err)
}

// checkOtherPort adds the names to the report that exist on the target's other kind of port, shared or seat. SCAN omits them, but reads
// return them, so they could pass for copies.
func (m *migration) checkOtherPort(db int, keys []key) error {
	if !m.to.isRedfence() || len(keys) == 0 {
		return nil
	}
	p := page{db: db}
	for _, k := range keys {
		p.names = append(p.names, k.name)
	}
	if found, err := m.to.do(p.command("exists")...); found.Int == 0 {
		return err
	}
	infos, err := m.to.lockInfos(p.names)
	for _, v := range infos {
		if l := model.ParseLock(v); l != nil && l.OnSeats() == m.to.isSharedPort() {
			m.report.addProblem(describe(db, l.Key), "the target's cluster has this name on its other kind of port, the "+l.Through)
		}
	}
	return err
}

// lockInfos returns the replies of LOCK.INFO.
func (s *server) lockInfos(names []string) ([]reply.Value, error) {
	commands := make([]command, len(names))
	for i, name := range names {
		commands[i] = command{"lock.info", name}
	}
	return s.doAll(commands)
}
