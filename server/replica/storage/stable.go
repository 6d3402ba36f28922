package storage

import (
	"bytes"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"sync/atomic"

	"github.com/hashicorp/raft"
)

// fileStableStore is raft's stable store: term and vote, in a small file that each write replaces. The file, stable.json, maps raft's
// keys to values in base64. Raft writes to it once an election. It is safe for concurrent use.
//
// A bolt file would have no checksums. A damaged page would crash the process, and a flipped bit in a vote would go unnoticed, so the
// node could vote twice.
//
// Each write takes two fsyncs. One in place would take one, but a power failure could tear it, and earlier versions would ignore a second
// copy after a downgrade. Raft sets the term, the term of its vote and the candidate one by one, and the store joins them in one write.
type fileStableStore struct {
	dir       Disk
	watchdog  *Watchdog     // nil while no node uses the store
	candidate func() string // see Stores.SetCandidate
	batching  atomic.Bool   // see Stores.BatchVote

	// busy has one element while the next fields are in use. A Mutex would stop the time in a bubble of testing/synctest.
	busy    chan struct{}
	values  map[string][]byte
	written []byte // by the last write
}

var _ raft.StableStore = (*fileStableStore)(nil)

// Keys of raft. Raft writes a vote in two steps: first its term, then the candidate.
const (
	currentTermKey   = "CurrentTerm"
	voteTermKey      = "LastVoteTerm"
	voteCandidateKey = "LastVoteCand"
)

// errKeyNotFound is returned for a key without a value. Raft compares its text.
var errKeyNotFound = errors.New("not found")

func openStable(d *Directory) (*fileStableStore, error) {
	if d.readOnly {
		return newStable(d), nil
	}
	return loadStable(d)
}

func newStable(d Disk) *fileStableStore {
	return &fileStableStore{dir: d, candidate: func() string { return "" }, busy: make(chan struct{}, 1), values: map[string][]byte{}}
}

func loadStable(d Disk) (*fileStableStore, error) {
	s := newStable(d)
	data, err := d.Read(StableFile)
	if IsNotExist(err) {
		return s, nil
	}
	if err != nil {
		return nil, fmt.Errorf("term and vote: %w", err)
	}
	if err := json.Unmarshal(data, &s.values); err != nil {
		return nil, fmt.Errorf("%s: %w", d.Path(StableFile), err)
	}
	return s, nil
}

func (s *fileStableStore) lock() (unlock func()) {
	s.busy <- struct{}{}
	return func() { <-s.busy }
}

// Set sets the value of a key. It is durable when Set returns, with two exceptions: the term of a vote is written with its candidate,
// since raft gives no vote before that, and so is the current term during BatchVote.
func (s *fileStableStore) Set(key, val []byte) error {
	defer s.lock()()
	name, values := string(key), maps.Clone(s.values)
	values[name] = bytes.Clone(val)
	isNewTerm := name == currentTermKey && bytes.Compare(val, s.values[name]) > 0
	switch self := s.candidate(); {
	case name == voteTermKey:
		// If the second step fails, the candidate of an older vote would have this term's vote, too.
		// Raft grants the same vote again without a look at the log.
		if !bytes.Equal(val, s.values[name]) {
			delete(values, voteCandidateKey)
		}
		s.values = values
		return nil
	case isNewTerm && self != "":
		values[voteTermKey], values[voteCandidateKey] = values[name], []byte(self)
	case isNewTerm && s.batching.Load():
		s.values = values
		return nil
	}
	return s.write(values)
}

// write makes values durable, unless the last write has done so. The caller has the lock.
func (s *fileStableStore) write(values map[string][]byte) error {
	data, err := json.Marshal(values)
	if err == nil && !bytes.Equal(data, s.written) {
		s.written = nil
		err = s.watchdog.runVote("write "+s.dir.Path(StableFile), func() error { return s.dir.Write(StableFile, append(data, '\n')) })
	}
	if err == nil {
		s.values, s.written = values, data
	}
	return err
}

// SetCandidate sets a function that returns this node's id while raft is a candidate, else "". A candidate begins a term only to vote for
// itself, so that vote is written with the term. Call it before raft starts.
func (s *Stores) SetCandidate(self func() string) { s.votes.candidate = self }

// BatchVote calls vote, in which raft answers a candidate, and writes a new term together with the vote. Both are durable when it returns.
// Until then the answer must not be sent, and raft must get no other message.
func (s *Stores) BatchVote(vote func()) error {
	s.votes.batching.Store(true)
	vote()
	s.votes.batching.Store(false)
	defer s.votes.lock()()
	return s.votes.write(s.votes.values)
}

// Get returns a copy of the value of a key, or errKeyNotFound.
func (s *fileStableStore) Get(key []byte) ([]byte, error) {
	defer s.lock()()
	val, ok := s.values[string(key)]
	if !ok {
		return nil, errKeyNotFound
	}
	return append([]byte(nil), val...), nil
}

// SetUint64 sets the value of a key to a number, as Set does.
func (s *fileStableStore) SetUint64(key []byte, val uint64) error {
	return s.Set(key, binary.BigEndian.AppendUint64(nil, val))
}

// GetUint64 returns a number that SetUint64 has set, or errKeyNotFound.
func (s *fileStableStore) GetUint64(key []byte) (uint64, error) {
	val, err := s.Get(key)
	if err != nil {
		return 0, err
	}
	if len(val) != 8 {
		return 0, fmt.Errorf("%s: %q is not a number", s.dir.Path(StableFile), key)
	}
	return binary.BigEndian.Uint64(val), nil
}

// Term returns raft's current term, or 0 if there is none.
func (s *Stores) Term() (uint64, error) {
	term, err := s.Stable.GetUint64([]byte(currentTermKey))
	if err != nil && !errors.Is(err, errKeyNotFound) {
		return 0, err
	}
	return term, nil
}

// InitTerm sets raft's current term to 1.
func (s *Stores) InitTerm() error { return s.Stable.SetUint64([]byte(currentTermKey), 1) }
