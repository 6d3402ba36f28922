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
	"github.com/redfence/redfence/server/model"
)

// checkTargetClients refuses --replace on a target that is in use.
func (m *migration) checkTargetClients() error {
	onTarget, err := m.otherClients(m.to)
	m.unseen = err
	switch {
	case onTarget != "" && m.replace:
		return fmt.Errorf("%s. --replace could delete their locks", onTarget)
	case onTarget != "":
		m.warn(onTarget + ": no client may use the copied keys before this command has succeeded")
	}
	return m.warnIfDenied("the target's connections", err)
}

// checkFailover refuses a Redis source that a replica could replace. A dry run does too: once the source is closed, a failover begins.
func (m *migration) checkFailover() error {
	if m.failoverOff || m.from.isRedfence() {
		return nil
	}
	info, err := m.from.readInfo("default") // it counts the replicas even if CLIENT LIST is denied
	replicas, _ := strconv.Atoi(info["connected_slaves"])
	_, others, _ := m.from.connections() // checkSourceClients reports the error
	if replicas > 0 || slices.ContainsFunc(others, connection.isForFailover) {
		return errors.New("the source has replicas or Sentinels, and a promoted replica would grant the same locks as the target.\n" +
			"Send SENTINEL REMOVE to each Sentinel and stop the replicas, or turn automatic failover off and pass --failover-off.\n" +
			"If you can do neither, use the cut-over of docs/migrating.md")
	}
	return err
}

// checkSourceClients refuses a source that is in use. A dry run precedes the closing, so it only warns.
func (m *migration) checkSourceClients() error {
	onSource, err := m.otherClients(m.from)
	switch {
	case onSource != "" && !m.dryRun:
		return fmt.Errorf("%s. %s", onSource, closeSource)
	case onSource != "":
		m.warn(onSource + ": close it to clients before the copy")
	case !m.from.isRedfence(): // the operator of Redfence can grant the permission
		return m.warnIfDenied("the source's connections and their users", err)
	}
	return err
}

// warnIfDenied turns the error of a denied command into a warning, and returns any other.
func (m *migration) warnIfDenied(things string, err error) error {
	if !isDenied(err) {
		return err
	}
	m.warn(fmt.Sprintf("%s were not checked: %v", things, err))
	return nil
}

// checkSource is the first pass.
func (m *migration) checkSource() error {
	if err := m.pass("checking the source", m.from, m.checkKeys); err != nil {
		return err
	}
	return m.warnIfDenied("the sizes of keys before reading them", m.from.noSizes)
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
	if _, err := m.from.do("exists", p.names[0]); err != nil { // the verification needs the permission
		return err
	}
	m.checked.add(p)
	return m.from.read(p.names, func(keys []key) (err error) {
		var fitting []key
		for _, k := range keys {
			m.report.count(&k)
			switch why := k.obstacle(m.to); {
			case why == "" && len(k.items) > 0:
				fitting = append(fitting, k)
			case why != "" && k.kind != "lock": // checkLocks reports that type
				m.report.addProblem(describe(p.db, k.name), why)
			}
		}
		if m.dryRun {
			fitting, err = m.tryWrites(p.db, fitting, m.trial)
		}
		if err != nil || m.replace && !m.dryRun { // copyKeys checks the other port then
			return err
		}
		return m.checkOtherPort(p.db, fitting)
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

// describe names a key for the operator.
func describe(db int, name string) string {
	const width = 100
	return fmt.Sprintf("key %s in database %d", terminal.Cut(fmt.Sprintf("%.*q", width, name), width), db)
}
