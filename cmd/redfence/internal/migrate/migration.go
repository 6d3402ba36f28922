package migrate

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/redfence/redfence/internal/errtext"
)

// closeSource is the remedy for a source that is in use.
const closeSource = "Close the source to clients first (docs/moving.md), or pass --allow-user for users that never touch these keys"

// options are the flags beside the endpoints.
type options struct {
	selection
	allowedUsers                   []string
	dryRun, replace, discardWrites bool
	failoverOff                    bool
}

// migration is one run of the command.
type migration struct {
	options
	*progress
	from, to *server
	report   report
	replaced report  // the keys that --replace deletes
	checked  listing // the source's keys
	unseen   error   // why the target's connections are unknown
}

// run makes the passes. Its error says in which state it has left the target.
func (m *migration) run() error {
	if m.from.id() == m.to.id() {
		return errors.New("--from and --to are the same server or cluster")
	}
	writes, err := m.sourceWrites()
	if err == nil {
		err = m.check()
	}
	if m.dryRun {
		return err
	}
	if err == nil {
		err = m.checkWrites(writes)
	}
	if err != nil {
		return fmt.Errorf("%w\nNothing was written. To roll back, reopen the source to its clients, unless they have already used the target", err)
	}
	err = m.copy()
	if err == nil {
		err = m.checkWrites(writes)
	}
	if err != nil {
		return fmt.Errorf("%w\nThe copy is incomplete: keep clients away from the target. The source is unchanged.\n"+
			"To retry, repeat the command with --replace, which first deletes the target's matching keys.\n"+
			"To roll back, copy nothing: reopen the source to its clients, and delete the target's copies (docs/moving.md#if-the-copy-fails)", err)
	}
	return nil
}

func (m *migration) check() error {
	steps := []func() error{
		m.checkFailover, m.checkSourceClients, m.checkTargetClients,
		m.checkSource, m.checkLocks, m.checkSessions, m.report.refusal, m.checkTarget, m.checkMemory,
	}
	if m.dryRun {
		steps = slices.Concat([]func() error{m.checkCommands}, steps, []func() error{m.checkQuota, m.checkUsers})
	}
	for _, step := range steps {
		if err := step(); err != nil {
			return err
		}
	}
	return nil
}

// checkWrites returns an error if sourceWrites has changed.
func (m *migration) checkWrites(before int) error {
	now, err := m.sourceWrites()
	if err == nil && now != before {
		return fmt.Errorf("a client has written to the source since this command began. %s", closeSource)
	}
	return err
}

// copy writes the keys, and verifies them.
func (m *migration) copy() error {
	if m.replace {
		if err := m.emptyTarget(); err != nil {
			return err
		}
	}
	began := time.Now()
	m.report = report{} // keys may have expired since the check
	if err := m.copyAll(); err != nil {
		return err
	}
	if err := m.pass("verifying the source", m.from, func(p page) error { return m.compare(m.from, p, began) }); err != nil {
		return err
	}
	if err := m.pass("verifying the target", m.to, func(p page) error { return m.compareSurplus(p, began) }); err != nil {
		return err
	}
	return cmp.Or(m.checkFailover(), m.checkSourceClients())
}

// copyAll copies the keys that the check has found. A scan can take far longer than that, if few keys match. The verification finds any
// key that was created since.
func (m *migration) copyAll() error {
	if !m.checked.isComplete() {
		return m.pass("copying", m.from, m.copyKeys)
	}
	m.begin("copying")
	for _, p := range m.checked.pages {
		if err := m.from.use(p.db); err != nil {
			return err
		}
		if err := m.copyKeys(p); err != nil {
			return err
		}
		m.advance(len(p.names))
	}
	return nil
}

// pass is scan with progress.
func (m *migration) pass(title string, s *server, visit func(page) error) error {
	m.begin(title)
	return m.scan(s, func(p page) error {
		defer m.advance(len(p.names))
		return visit(p)
	})
}

func (m *migration) copyKeys(p page) error {
	if err := m.to.use(p.db); err != nil {
		return err
	}
	return m.from.read(p.names, func(keys []key) error {
		if m.replace { // cheaper than in the check, now that the target's own keys are gone
			if err := cmp.Or(m.checkOtherPort(p.db, keys), m.report.refusal()); err != nil {
				return err
			}
		}
		var writes [][]command
		for _, k := range keys {
			writes = append(writes, k.writes())
			m.report.count(&k)
		}
		for _, batch := range batches(writes, sizeOf) {
			_, err := m.to.doAll(slices.Concat([]command{{"multi"}}, slices.Concat(batch...), []command{{"exec"}}))
			// LeaseEnded replaces the reply of a transaction that has run, if its shortest lease is over.
			if err != nil && !strings.Contains(err.Error(), errtext.LeaseEnded) {
				return err
			}
		}
		return nil
	})
}

// compare returns an error if a key in a page of one server differs on the other.
func (m *migration) compare(of *server, p page, began time.Time) error {
	if err := m.to.use(p.db); err != nil {
		return err
	}
	batches, err := of.inspect(p.names)
	if err != nil {
		return err
	}
	for _, batch := range batches {
		copies, err := m.to.load(batch)
		if err != nil {
			return err
		}
		originals, err := m.from.load(batch)
		if err != nil {
			return err
		}
		elapsed := time.Since(began).Milliseconds()
		for i, k := range originals {
			same := copies[i].isCopyOf(&k, elapsed, 0) || copies[i].isCopyOf(&k, elapsed, elapsed) && m.from.hasFailedOver()
			if !same || k.obstacle(m.to) != "" {
				return fmt.Errorf("%s differs between the source and the target: a client still uses one of them, or the key was evicted", describe(p.db, k.name))
			}
		}
	}
	return nil
}

// compareSurplus compares a page of the target if the source lacks one of its keys.
func (m *migration) compareSurplus(p page, began time.Time) error {
	if err := m.from.use(p.db); err != nil {
		return err
	}
	found, err := m.from.do(p.command("exists")...)
	if err != nil || found.Int == int64(len(p.names)) {
		return err
	}
	return m.compare(m.to, p, began)
}
