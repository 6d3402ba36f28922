package members

import (
	"bytes"
	"context"
	"slices"
	"time"

	"github.com/redfence/redfence/server/replica"
	"github.com/redfence/redfence/server/replica/storage"
)

// membersMax is the size to which a cluster grows.
const membersMax = 5

// startEmpty starts a machine that has no data, with --cluster or with --join.
func (w *world) startEmpty(m *machine) *machine {
	other := func(o *machine) bool { return o != m && identityOn(o.disk).Phase.HasCluster() }
	m.cluster, m.join = w.clusterLine(), ""
	if member := w.pick(inUse, isUp, other); member != nil && !w.oneIn(3) {
		m.cluster, m.join = nil, member.addr()
	}
	if leader := w.pick(leads); leader != nil { // on the same side of a partition
		w.partition(w.where(func(o *machine) bool { return o == m || isUp(o) && w.connects(leader, o) })...)
	}
	w.start(m)
	return m
}

func (w *world) connects(a, b *machine) bool {
	return slices.Contains(w.side, a) == slices.Contains(w.side, b)
}

func (w *world) add() *machine {
	if len(w.where(inUse)) >= membersMax {
		return w.remove()
	}
	m := w.newMachine(w.newName())
	w.note("add %v", m)
	return w.startEmpty(m)
}

// spare returns a machine in use without which the disks of a quorum remain, or nil.
func (w *world) spare() *machine {
	q := w.quorums()
	return w.pick(inUse, func(m *machine) bool { return q.has(without(w.where(inUse), m)) })
}

func (w *world) wipe() *machine {
	m := w.spare()
	if m == nil {
		return w.add()
	}
	w.note("wipe %v", m)
	w.crash(m)
	m.disk = storage.NewMemory()
	return w.startEmpty(m)
}

// replace gives a machine's name to a new one. The old one keeps its disk, and may come back.
func (w *world) replace() *machine {
	old := w.spare()
	if old == nil {
		return w.add()
	}
	m := w.newMachine(old.name)
	w.note("replace %v by %v", old, m)
	w.retire(old)
	return w.startEmpty(m)
}

// retire crashes a machine, or cuts it off from the leader. One that has yet to join is discarded, or it would replace its successor.
func (w *world) retire(m *machine) {
	m.retired = true
	switch leader := w.pick(leads); {
	case !identityOn(m.disk).Phase.HasCluster():
		w.crash(m)
		w.machines = without(w.machines, m)
	case leader != nil && leader != m && w.oneIn(3):
		w.note("cut off %v", m)
		w.partition(w.where(func(o *machine) bool { return o != m && w.connects(leader, o) })...)
	default:
		w.crash(m)
	}
}

// remove removes a member, and doesn't wait for the outcome. Its machine may come back.
func (w *world) remove() *machine {
	m := w.spare()
	if m == nil {
		return nil
	}
	w.note("remove %v", m)
	w.retire(m)
	at := w.pick(inUse, isUp)
	if at != nil {
		p := at.process
		p.clients.Go(func() { _ = p.Remove(p.alive, m.name) }) // if it fails, the member stays a lost voter
		time.Sleep(2 * time.Second)                            // the leader first makes sure that the member is silent
	}
	return at
}

// restore follows "Restoring a backup" of docs/recovery.md.
func (w *world) restore() *machine {
	var backup bytes.Buffer
	if w.readBackup(&backup) != nil {
		return nil
	}
	m, dir := w.pick(inUse), w.t.TempDir()
	w.stopAll()
	w.note("restore on %v", m)
	_, err := replica.RestoreBackupFrom(&backup, "backup", replica.Config{NodeID: m.name, Dir: dir, Wall: wall}, 0)
	w.must(err)
	return w.joinAll(w.startAlone(m, dir))
}

// stopAll stops all machines, and lets a moment pass, as an operator does. The cluster time may be a second ahead, and so may the tokens
// of a leader that was just elected. Until the clock has passed them, restore and recover refuse.
func (w *world) stopAll() {
	for _, m := range w.machines {
		w.crash(m)
	}
	<-time.After(2 * time.Second)
}

func (w *world) readBackup(to *bytes.Buffer) error {
	leader := w.pick(leads)
	if leader == nil {
		return replica.ErrNoLeader
	}
	n := leader.process
	id, err := n.Backup(context.Background())
	for part := []byte{0}; err == nil && len(part) > 0; {
		part, err = n.BackupPart(id)
		to.Write(part)
	}
	return err
}

// recover follows "Quorum loss" of docs/recovery.md.
func (w *world) recover() *machine { return w.joinAll(w.startAlone(w.recoverLongestLog())) }

// recoverLongestLog stops all machines, and returns the one that it has recovered, and a directory with its new data.
func (w *world) recoverLongestLog() (*machine, string) {
	w.stopAll()
	q, dir := w.quorums(), w.t.TempDir()
	m := slices.MaxFunc(w.where(inUse), func(a, b *machine) int { return q.histories[a].compare(q.histories[b]) })
	w.note("recover %v", m)
	w.withDirectory(dir, func(d storage.Disk) error { return copyDisk(d, m.disk) })
	_, err := replica.Recover(replica.Config{Dir: dir, Wall: wall}, 0, false)
	w.must(err)
	return m, dir
}

func (w *world) withDirectory(dir string, use func(storage.Disk) error) {
	d, err := storage.OpenDirectory(dir)
	w.must(err)
	defer d.Close()
	w.must(use(d))
}

// startAlone stops and empties all machines, and starts one of them on the data of a new cluster, with its usual flags.
func (w *world) startAlone(first *machine, dir string) *machine {
	for _, m := range w.machines {
		w.crash(m)
		m.disk = storage.NewMemory()
	}
	w.partition()
	w.machines, w.ledger = w.where(inUse), newLedger(w.t)
	w.withDirectory(dir, func(d storage.Disk) error { return copyDisk(first.disk, d) })
	w.founded(first)
	w.start(first)
	w.awaitWrite([]*machine{first})
	return first
}

// joinAll starts the other machines beside the first one of a cluster, and returns the last one.
func (w *world) joinAll(first *machine) (last *machine) {
	last = first
	for _, m := range without(w.machines, first) {
		if !slices.Contains(m.cluster, replica.Peer{ID: first.name, Addr: first.addr()}) {
			m.cluster, m.join = nil, first.addr()
		}
		w.start(m)
		last = m
	}
	return last
}

// settle ends the faults, and completes what the operator has begun. Then every machine in use must be a voter, and serve.
func (w *world) settle() {
	w.note("settle")
	for _, m := range w.where(func(m *machine) bool { return m.retired }) {
		w.crash(m)
		m.disk = storage.NewMemory()
	}
	w.checkQuorum()
	w.partition()
	for _, m := range w.where(inUse) {
		if !identityOn(m.disk).Phase.HasCluster() { // its flags may name machines that are gone
			w.crash(m)
			m.cluster, m.join = w.clusterLine(), ""
		}
		if isDown(m) {
			w.start(m)
		}
	}
	w.until("every machine in use is a voter", func() bool {
		if !w.quorums().has(w.machines) { // a change that was under way has cost the quorum
			w.recover()
		}
		return !slices.ContainsFunc(w.where(inUse), func(m *machine) bool { return m.process.Ready() != nil })
	})
}
