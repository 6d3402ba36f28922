package peers

import (
	"crypto/rand"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"os"
	"sync/atomic"

	"github.com/redfence/redfence/server/replica/storage"
)

// Phase is how far a data directory has come.
type Phase string

// Phases. Their texts are part of the identity file and of the protocol between nodes.
const (
	PhaseNew      Phase = ""         // in no cluster
	PhaseAgreed   Phase = "chosen"   // agreed on a bootstrap; there may be no log yet
	PhaseJoined   Phase = "joined"   // a leader has added the node; there may be no log yet
	PhaseStarted  Phase = "born"     // has had a log: if it is missing now, data was lost
	PhaseRestored Phase = "restored" // made of a backup and not started yet; it starts only where no other node has data
)

// HasCluster returns true if the directory belongs to a cluster that exists.
func (p Phase) HasCluster() bool {
	return p == PhaseStarted || p == PhaseJoined || p == PhaseRestored
}

const (
	// IdentityFile is the file that describes this node.
	IdentityFile = "node.json"
	// IdentityFormat is the newest format of that file.
	IdentityFormat = 1
	// RecoveryDir holds the new data while a directory is recovered. A node doesn't start while its identity is there.
	RecoveryDir = "recovered"
)

// Identity describes this node. It is on disk before any other node hears of it.
type Identity struct {
	Format   int    `json:"format"`
	Node     string `json:"node"`
	Disk     string `json:"disk"` // random, made with the directory: an emptied disk gets another one
	Cluster  string `json:"cluster"`
	Phase    Phase  `json:"phase"`
	Seats    uint8  `json:"seats"`
	Epoch    uint64 `json:"boot"` // the last producer epoch
	LogStore string `json:"log_store"`

	// InitialMembers are the members of the bootstrap by node id, and TokenFloor is the number above which the fencing
	// tokens of the cluster begin.
	InitialMembers map[string]Record `json:"founders,omitempty"`
	TokenFloor     uint64            `json:"tokens,omitempty"`
	Rival          *Rival            `json:"rival,omitempty"`
	// ReplacedClusters are the ids of the clusters that an operator gave up for this one.
	ReplacedClusters []string `json:"ended,omitempty"`
	// Diverged says how the state of this node was found to differ from the cluster's. If it is set, the node starts halted.
	Diverged string `json:"diverged,omitempty"`
}

// Rival is another cluster beside which this node must not serve. It is kept, so that the node doesn't serve for a moment
// at each start.
type Rival struct {
	Addr string `json:"addr"` // of the node that knew of it
	Why  string `json:"why"`
}

// Settings are the settings that must fit an existing directory.
type Settings struct {
	Node     string
	LogStore string
	Seats    uint8 // 0 fits any cluster
}

// Self keeps this node's identity in memory and on disk. It is safe for concurrent use.
type Self struct {
	writing turn
	disk    storage.Disk
	id      atomic.Pointer[Identity] // as it is on disk
}

// OpenSelf reads the identity of a directory, or creates one if the directory is new. It returns an error if the
// directory can't be used with the settings.
func OpenSelf(d storage.Disk, set Settings) (*Self, error) {
	s := &Self{disk: d, writing: newTurn()}
	data, err := d.Read(IdentityFile)
	switch {
	case storage.IsNotExist(err):
		return s, s.create(set)
	case err != nil:
		return nil, fmt.Errorf("identity: %w", err)
	}
	id := new(Identity)
	if err := json.Unmarshal(data, id); err != nil {
		return nil, fmt.Errorf("identity %s: %w", d.Path(IdentityFile), err)
	}
	s.id.Store(id)
	return s, id.fits(d, set)
}

// CreateSelf writes an identity into a directory that has none.
func CreateSelf(d storage.Disk, id Identity) error {
	id.Format = IdentityFormat
	return (&Self{disk: d}).save(id)
}

func (s *Self) create(set Settings) error {
	if dir, ok := s.disk.(*storage.Directory); ok {
		if _, err := os.Stat(dir.Path(RecoveryDir)); err == nil {
			return fmt.Errorf("%s exists: the recovery of this directory was interrupted; run redfence recover again", dir.Path(RecoveryDir))
		}
		if file, found := dir.FindData(); found {
			return fmt.Errorf("%s is missing though %s exists: this directory has lost its identity; restore the file, or empty the directory "+
				"to rejoin the cluster", dir.Path(IdentityFile), file)
		}
	}
	return s.save(Identity{Format: IdentityFormat, Node: set.Node, Disk: RandomID(), LogStore: set.LogStore})
}

// fits returns an error that says why this directory can't be used with the settings.
func (id *Identity) fits(d storage.Disk, set Settings) error {
	switch {
	case id.Format > IdentityFormat:
		return fmt.Errorf("%s has format %d, this binary reads up to %d: upgrade the binary of this node", d.Path(IdentityFile), id.Format, IdentityFormat)
	case id.Node != set.Node:
		return fmt.Errorf("%s belongs to node %q, not to %q: give --node-id %s to use that data if no other node has that id, "+
			"or an empty directory to join a cluster", d.Path(IdentityFile), id.Node, set.Node, id.Node)
	case id.LogStore != set.LogStore:
		return fmt.Errorf("%s says that the log store is %q, not %q: check --log-store", d.Path(IdentityFile), id.LogStore, set.LogStore)
	case id.Cluster != "" && set.Seats != 0 && set.Seats != id.Seats:
		return fmt.Errorf("this cluster has %d seats, not %d (if REDFENCE SEATS changed that while the node was down, start it once with --seats none)", id.Seats, set.Seats)
	}
	return nil
}

func (s *Self) save(id Identity) error {
	data, err := json.MarshalIndent(&id, "", "  ")
	if err != nil {
		return err
	}
	if err := s.disk.Write(IdentityFile, append(data, '\n')); err != nil {
		return fmt.Errorf("identity %s: %w", s.disk.Path(IdentityFile), err)
	}
	s.id.Store(&id)
	return nil
}

// Get returns a copy of the identity, without waiting for the disk. The caller must not change its maps and slices.
func (s *Self) Get() Identity {
	if id := s.id.Load(); id != nil {
		return *id
	}
	return Identity{}
}

// Update changes the identity. The change is on disk when Update returns; after an error the identity is as before.
func (s *Self) Update(change func(*Identity)) error {
	defer s.writing.take()()
	id := s.Get()
	change(&id)
	return s.save(id)
}

// NextEpoch returns a producer epoch that this disk has never used.
func (s *Self) NextEpoch() (uint64, error) {
	err := s.Update(func(id *Identity) { id.Epoch++ })
	return s.Get().Epoch, err
}

// RandomID returns a new id for a cluster, a disk or a process.
func RandomID() string {
	var b [10]byte
	rand.Read(b[:]) // never fails
	return hex.EncodeToString(b[:])
}
