package storage

import (
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"sync"

	"github.com/hashicorp/raft"
)

// fileStableStore is raft's stable store: term and vote, in a small file that each write replaces. The file, stable.json, maps raft's
// keys to values in base64. Raft writes to it once an election. It is safe for concurrent use.
//
// A bolt file would have no checksums. A damaged page would crash the process, and a flipped bit in a vote would go unnoticed, so the
// node could vote twice.
type fileStableStore struct {
	mu     sync.Mutex
	dir    Disk
	values map[string][]byte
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
	return &fileStableStore{dir: d, values: map[string][]byte{}}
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

// Set sets the value of a key. It is durable when Set returns, except for the term of a vote, which is written with its candidate:
// raft gives no vote before that, and an election waits for each write.
func (s *fileStableStore) Set(key, val []byte) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	values := maps.Clone(s.values)
	values[string(key)] = append([]byte(nil), val...)
	if string(key) == voteTermKey {
		// If the second step fails, the candidate of an older vote would have this term's vote, too.
		// Raft grants the same vote again without a look at the log.
		delete(values, voteCandidateKey)
		s.values = values
		return nil
	}
	data, err := json.Marshal(values)
	if err == nil {
		err = s.dir.Write(StableFile, append(data, '\n'))
	}
	if err == nil {
		s.values = values
	}
	return err
}

// Get returns a copy of the value of a key, or errKeyNotFound.
func (s *fileStableStore) Get(key []byte) ([]byte, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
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
