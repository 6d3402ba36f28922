package migrate

import (
	"errors"
	"fmt"
	"strconv"

	"github.com/redfence/redfence/cmd/redfence/internal/terminal"
	"github.com/redfence/redfence/fsm/reply"
	"github.com/redfence/redfence/server/model"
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

// checkMemory refuses keys that certainly exceed the --maxmemory of Redfence: a full cluster would refuse locks on its other seats too.
func (m *migration) checkMemory() error {
	limit, _ := strconv.ParseInt(m.to.info["maxmemory"], 10, 64)
	used, _ := strconv.ParseInt(m.to.info["used_memory_dataset"], 10, 64)
	if limit == 0 {
		return nil
	}
	if !m.to.isRedfence() {
		used, _ = strconv.ParseInt(m.to.info["used_memory"], 10, 64)
	}
	return m.checkRoom(used, limit, "its --maxmemory")
}

func (m *migration) checkRoom(used, limit int64, setting string) error {
	used = max(0, used-m.replaced.memory)
	seats, _ := strconv.ParseInt(m.to.info["seats"], 10, 64)
	switch needed := m.report.Bytes + m.report.Keys*keyBytesMin + m.report.members*memberBytesMin; {
	case used+needed > limit && !m.to.isRedfence(): // Redis may need less
		m.warn(fmt.Sprintf("the keys may not fit into the target's free %s: raise %s", terminal.Bytes(max(0, limit-used)), setting))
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
	if isDenied(err) && !(m.dryRun && m.replace) {
		return errors.New("the target already has matching keys, perhaps on its other kind of port (shared or seat): redfence locks lists them")
	}
	for _, v := range infos {
		if l := model.ParseLock(v); l != nil && l.OnSeats() == m.to.isSharedPort() {
			m.report.addProblem(describe(db, l.Key), "the target's cluster has this name on its other kind of port, the "+l.Through)
		}
	}
	return m.warnIfDenied("the names on the target's other kind of port", err)
}

// lockInfos returns the replies of LOCK.INFO.
func (s *server) lockInfos(names []string) ([]reply.Value, error) {
	commands := make([]command, len(names))
	for i, name := range names {
		commands[i] = command{"lock.info", name}
	}
	return s.doAll(commands)
}
