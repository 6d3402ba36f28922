package migrate

import (
	"errors"
	"fmt"
	"slices"
	"strconv"

	"github.com/redis/go-redis/v9"

	"github.com/redfence/redfence/cmd/redfence/internal/terminal"
	"github.com/redfence/redfence/fsm"
	"github.com/redfence/redfence/fsm/reply"
	"github.com/redfence/redfence/internal/model"
)

// checkClients refuses a source that is in use, and --replace on such a target. A dry run precedes the closing, so it only warns.
func (m *migration) checkClients() error {
	onSource, err := m.otherClients(m.from)
	switch {
	case err != nil:
		return err
	case onSource != "" && !m.dryRun:
		return fmt.Errorf("%s. %s", onSource, closeSource)
	case onSource != "":
		m.warn(onSource + ": close it to clients before the copy")
	}
	onTarget, err := m.otherClients(m.to)
	switch {
	case err != nil && !m.replace && redis.IsPermissionError(err):
		m.warn("the target's connections were not checked: " + err.Error())
		return nil
	case onTarget != "" && m.replace:
		return fmt.Errorf("%s. --replace could delete their locks", onTarget)
	case onTarget != "":
		m.warn(onTarget + ": no client may use the copied keys before this command has succeeded")
	}
	return err
}

// checkKeys counts the keys of the source, and adds those that can't be copied to the report.
func (m *migration) checkKeys(p page) error {
	if err := m.to.use(p.db); redis.HasErrorPrefix(err, "DB index") {
		for _, name := range p.names {
			m.report.addProblem(describe(p.db, name), "the target lacks the database")
		}
		return nil
	} else if err != nil {
		return err
	}
	return m.from.read(p.names, func(keys []key) error {
		for _, k := range keys {
			m.report.count(&k)
			if why := k.obstacle(m.to); why != "" && k.kind != "lock" { // checkLocks reports that type
				m.report.addProblem(describe(p.db, k.name), why)
			}
		}
		return nil
	})
}

// checkLocks adds the source's native locks to the report, and the names on its other kind of port, shared or seat. These exclude the
// source's clients now, and would not after the move.
func (m *migration) checkLocks() error {
	if !m.from.isRedfence() {
		return nil
	}
	for db := range fsm.Databases {
		if m.from.HasDB && db != m.from.DB {
			continue
		}
		if err := m.from.use(db); err != nil {
			return err
		}
		err := m.from.list("lock.list", func(v reply.Value) {
			switch l := model.ParseLock(v); {
			case !m.has(l.Key):
			case l.Native:
				m.report.addProblem(describe(db, l.Key), "a native lock can't move: stop its clients, and wait until it is free")
			case l.OnSeats() == m.from.isSharedPort():
				m.report.addProblem(describe(db, l.Key), "it is on the "+l.Through+", and would stay behind")
			}
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// checkSessions adds the source's sessions to the report, except those of allowed users.
func (m *migration) checkSessions() error {
	if !m.from.isSharedPort() {
		return nil
	}
	return m.from.list("session.list", func(v reply.Value) {
		if s := model.ParseSession(v); !slices.Contains(m.allowedUsers, s.User) {
			m.report.addProblem(fmt.Sprint("session ", s.ID), "a session can't move: stop its client, and wait until it has expired")
		}
	})
}

// checkTarget refuses a target that permits no transaction, or has selected keys that may not be replaced.
func (m *migration) checkTarget() error {
	if _, err := m.to.doAll([]command{{"multi"}, {"exec"}}); err != nil {
		return err
	}
	if m.replace {
		return m.checkReplaced()
	}
	err := m.scan(m.to, func(p page) error {
		return fmt.Errorf("the target already has matching keys, such as %s. Check the order of --from and --to. "+
			"If the keys are left from an interrupted or earlier move, add --replace, which deletes them first. "+
			"Don't if clients have used the target since the source was closed: then its keys are the newer ones", describe(p.db, p.names[0]))
	})
	if err != nil {
		return err
	}
	return m.checkOtherPort()
}

// checkReplaced counts the keys that --replace deletes, and refuses those that can hardly be left from a move.
func (m *migration) checkReplaced() error {
	deleted := &m.replaced
	err := m.scan(m.to, func(p page) error {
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

// checkMemory refuses keys that certainly exceed the --maxmemory of Redfence: a full cluster would refuse locks on its other seats too.
func (m *migration) checkMemory() error {
	limit, _ := strconv.ParseInt(m.to.info["maxmemory"], 10, 64)
	used, _ := strconv.ParseInt(m.to.info["used_memory_dataset"], 10, 64)
	if m.replaced.Keys > 0 { // their share is unknown
		used = 0
	}
	seats, _ := strconv.ParseInt(m.to.info["seats"], 10, 64)
	switch needed := m.report.Bytes + m.report.Keys*keyBytesMin; {
	case !m.to.isRedfence() || limit == 0:
	case used+needed > limit:
		return fmt.Errorf("the keys need at least %s, and the target has room for %s: raise its --maxmemory", terminal.Bytes(needed), terminal.Bytes(max(0, limit-used)))
	case m.to.seat() != 0 && seats*needed > limit:
		m.warn(fmt.Sprintf("%d masters of this size need at least %s: raise the target's --maxmemory", seats, terminal.Bytes(seats*needed)))
	}
	return nil
}

// checkOtherPort refuses names that exist on the target's other kind of port, shared or seat. SCAN omits them, but reads return them, so
// they could pass for copies. It requires that the target itself has no selected key.
func (m *migration) checkOtherPort() error {
	if !m.to.isRedfence() {
		return nil
	}
	return m.scan(m.from, func(p page) error {
		if err := m.to.use(p.db); err != nil {
			return err
		}
		found, err := m.to.do(p.command("exists")...)
		if found.Int > 0 {
			return errors.New("the target's cluster has some of these names on its other kind of port (shared or seat): redfence locks lists them")
		}
		return err
	})
}

// describe names a key for the operator.
func describe(db int, name string) string {
	const width = 100
	return fmt.Sprintf("key %s in database %d", terminal.Cut(fmt.Sprintf("%.*q", width, name), width), db)
}
