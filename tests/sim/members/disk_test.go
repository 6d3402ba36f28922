package members

import (
	"cmp"
	"encoding/json"
	"errors"
	"io"
	"log/slog"
	"maps"
	"slices"
	"testing/synctest"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"

	"github.com/redfence/redfence/fsm"
	"github.com/redfence/redfence/server/replica/peers"
	"github.com/redfence/redfence/server/replica/storage"
)

func open(d storage.Disk) (*storage.Stores, error) {
	return d.Open(storage.WAL, slog.New(slog.DiscardHandler), hclog.NewNullLogger())
}

func identityOn(d storage.Disk) (id peers.Identity) {
	if data, err := d.Read(peers.IdentityFile); err == nil {
		_ = json.Unmarshal(data, &id) // a node refuses to start if this fails
	}
	return id
}

// copyDisk copies a node's data. Either disk may be a directory, which recover and restore need.
func copyDisk(to, from storage.Disk) error {
	src, err1 := open(from)
	dst, err2 := open(to)
	if err := errors.Join(err1, err2); err != nil {
		return err
	}
	entries, err := entriesOf(src, 0)
	errs := []error{err, dst.Log.StoreLogs(entries), copySnapshot(dst, src), src.Close(), dst.Close()}
	for _, name := range []string{peers.IdentityFile, peers.File, storage.StableFile} {
		if data, err := from.Read(name); err == nil {
			errs = append(errs, to.Write(name, data))
		}
	}
	return errors.Join(errs...)
}

// entriesOf returns the entries of a log after an index.
func entriesOf(s *storage.Stores, after uint64) (entries []*raft.Log, err error) {
	first, err1 := s.Log.FirstIndex()
	last, err2 := s.Log.LastIndex()
	for index := max(first, after+1); index <= last && err == nil; index++ {
		entries = append(entries, new(raft.Log))
		err = s.Log.GetLog(index, entries[len(entries)-1])
	}
	return entries, errors.Join(err, err1, err2)
}

// newestSnapshot returns a nil body if there is no snapshot.
func newestSnapshot(s *storage.Stores) (*raft.SnapshotMeta, io.ReadCloser, error) {
	metas, err := s.Snapshots.List()
	if len(metas) == 0 {
		return new(raft.SnapshotMeta), nil, err
	}
	return s.Snapshots.Open(metas[0].ID)
}

func copySnapshot(to, from *storage.Stores) error {
	meta, body, err := newestSnapshot(from)
	if body == nil {
		return err
	}
	defer body.Close()
	sink, err := to.Snapshots.Create(meta.Version, meta.Index, meta.Term, meta.Configuration, meta.ConfigurationIndex, nil)
	if err != nil {
		return err
	}
	_, err = io.Copy(sink, body)
	return errors.Join(err, sink.Close())
}

// configuration is the voters of a configuration entry, with the disks that the log records for them.
type configuration struct {
	index  uint64
	voters map[string]string
}

// history is what a disk has of the log.
type history struct {
	disk           string
	term, index    uint64 // of the last entry
	configurations []configuration
}

func (h history) compare(o history) int {
	return cmp.Or(cmp.Compare(h.term, o.term), cmp.Compare(h.index, o.index))
}

// historyOf reads a machine's disk, without the server's own tracking of records.
func (w *world) historyOf(m *machine) (h history) {
	s, err := open(m.disk)
	w.must(err)
	meta, body, err := newestSnapshot(s)
	w.must(err)
	disks := maps.Clone(w.founders)
	h.disk = identityOn(m.disk).Disk
	configure := func(index uint64, c raft.Configuration) {
		voters := map[string]string{}
		for _, s := range c.Servers {
			if s.Suffrage == raft.Voter {
				voters[string(s.ID)] = disks[string(s.ID)]
			}
		}
		h.configurations = append(h.configurations, configuration{index, voters})
	}
	h.term, h.index = meta.Term, meta.Index
	if body != nil {
		state, err := fsm.Restore(body)
		w.must(err)
		for _, r := range state.Members() {
			disks[r.Node] = r.Disk
		}
		configure(meta.ConfigurationIndex, meta.Configuration)
	}
	entries, err := entriesOf(s, meta.Index)
	w.must(err)
	for _, e := range entries {
		h.term, h.index = e.Term, e.Index
		if e.Type == raft.LogConfiguration {
			configure(e.Index, raft.DecodeConfiguration(e.Data))
		} else if m, ok := fsm.DecodeMember(e.Data); ok {
			disks[m.Node] = m.Disk
		}
	}
	return h
}

// quorums tells whether machines are a quorum, as long as their disks don't change.
type quorums struct {
	histories map[*machine]history
	committed configuration // the newest one that is known to be
}

func (w *world) quorums() quorums {
	q, newest := quorums{histories: map[*machine]history{}}, history{}
	synctest.Wait()
	for _, m := range w.machines {
		q.histories[m] = w.historyOf(m)
		if q.histories[m].compare(newest) > 0 {
			newest = q.histories[m]
		}
	}
	for i, c := range newest.configurations {
		if i == 0 || c.index <= w.ledger.commitIndex() {
			q.committed = c
		}
	}
	return q
}

// isStale returns true if a machine's log lacks the committed configuration.
func (q quorums) isStale(m *machine) bool { return q.histories[m].index < q.committed.index }

// has returns true if machines have the recorded disks of most voters, in the committed configuration and in each later one of theirs.
func (q quorums) has(machines []*machine) bool {
	configurations := []configuration{q.committed}
	for _, m := range machines {
		configurations = append(configurations, q.histories[m].configurations...)
	}
	return !slices.ContainsFunc(configurations, func(c configuration) bool {
		votes := 0
		for _, m := range machines {
			if disk, ok := c.voters[m.name]; ok && disk == q.histories[m].disk {
				votes++
			}
		}
		return c.index >= q.committed.index && 2*votes <= len(c.voters)
	})
}
