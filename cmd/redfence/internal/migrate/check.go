package migrate

import (
	"errors"
	"fmt"
	"slices"

	"github.com/redis/go-redis/v9"

	"github.com/redfence/redfence/cmd/redfence/internal/terminal"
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
	native, err := m.nativeLocks(p)
	if err != nil {
		return err
	}
	return m.from.read(p.names, func(keys []key) error {
		for _, k := range keys {
			if native[k.name] {
				m.report.addProblem(describe(p.db, k.name), "a native lock can't move: stop its clients, and wait until it is free")
			} else if why := k.obstacle(m.to); why != "" {
				m.report.addProblem(describe(p.db, k.name), why)
			} else {
				m.report.count(&k)
			}
		}
		return nil
	})
}

// nativeLocks returns the names in a page of the source that LOCK.ACQUIRE holds.
func (m *migration) nativeLocks(p page) (map[string]bool, error) {
	if !m.from.isSharedPort() {
		return nil, nil
	}
	var commands []command
	for _, name := range p.names {
		commands = append(commands, command{"lock.info", name})
	}
	replies, err := m.from.doAll(commands)
	native := map[string]bool{}
	for _, v := range replies {
		if l := model.ParseLock(v); l != nil && l.Native {
			native[l.Key] = true
		}
	}
	return native, err
}

// checkSessions adds the source's sessions to the report, except those of allowed users.
func (m *migration) checkSessions() error {
	if !m.from.isSharedPort() {
		return nil
	}
	for cursor := "0"; ; {
		v, err := m.from.do("session.list", "cursor", cursor)
		if err != nil {
			return err
		}
		for _, item := range v.Elems[1].Elems {
			if s := model.ParseSession(item); !slices.Contains(m.allowedUsers, s.User) {
				m.report.addProblem(fmt.Sprint("session ", s.ID), "a session can't move: stop its client, and wait until it has expired")
			}
		}
		if cursor = v.Elems[0].Str; cursor == "0" {
			return nil
		}
	}
}

// checkTarget refuses a target that has selected keys, unless they are to be replaced, or that permits no transaction.
func (m *migration) checkTarget() error {
	if _, err := m.to.doAll([]command{{"multi"}, {"exec"}}); err != nil || m.replace && m.report.Keys > 0 {
		return err
	}
	err := m.scan(m.to, func(p page) error {
		found := "the target already has matching keys, such as " + describe(p.db, p.names[0])
		if m.report.Keys == 0 {
			return errors.New(found + ", and the source has none: check the order of --from and --to, or delete them yourself")
		}
		return errors.New(found + ". If they are left from an interrupted or earlier move, add --replace, which deletes them first. " +
			"Don't if clients have used the target since the source was closed: then its keys are the newer ones")
	})
	if err != nil {
		return err
	}
	return m.checkOtherPort()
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
