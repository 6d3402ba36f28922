package peers

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net"
	"slices"
	"sync"

	"github.com/hashicorp/raft"

	"github.com/redfence/redfence/fsm"
	"github.com/redfence/redfence/server/replica/storage"
)

// File is the file that describes the members.
const File = "members.json"

// Record is what this node knows of a member.
type Record struct {
	Disk  string `json:"disk"`  // id of its data directory: an emptied one gets another id
	Raft  string `json:"raft"`  // its raft address, as the member gave it
	Index uint64 `json:"index"` // of the entry with this record; 0 for an initial member
}

// Store keeps the disks and addresses of the members. It is on disk, because after a restart the state machine learns the
// members only from a leader, and without their addresses no leader could be found. It is safe for concurrent use.
type Store struct {
	disk    storage.Disk
	writing turn

	mu         sync.Mutex // not held during a write, since every handshake needs it
	members    map[string]Record
	configured map[string]string // addresses of the --cluster line
	announced  map[string]string // addresses that members have announced since this start
	hosts      map[string]string // hosts from which members have connected
	lost       bool              // the file is missing, and the initial members stand in for it
}

// OpenStore reads the members from disk. configured are the addresses of the --cluster line by node id.
func OpenStore(d storage.Disk, configured map[string]string, id Identity) (*Store, error) {
	s := &Store{
		disk: d, writing: newTurn(), members: map[string]Record{}, configured: configured, announced: map[string]string{}, hosts: map[string]string{},
	}
	data, err := d.Read(File)
	switch {
	case storage.IsNotExist(err):
		maps.Copy(s.members, id.InitialMembers)
		s.lost = id.Phase.HasCluster()
	case err != nil:
		return nil, fmt.Errorf("members: %w", err)
	default:
		if err := json.Unmarshal(data, &s.members); err != nil {
			return nil, fmt.Errorf("members file %s: %w", d.Path(File), err)
		}
	}
	return s, nil
}

// Check returns an error if the file is missing and the initial members can't stand in for it. They can until the
// membership has changed; after that this node would refuse every other one. A node that joined later knows no initial
// members, however little of the log it has.
func (s *Store) Check(stores *storage.Stores, id Identity) error {
	if !s.lost {
		return nil
	}
	var changed uint64 // index of the last change of the membership; 1 is the bootstrap
	metas, err := stores.Snapshots.List()
	if err != nil {
		return err
	}
	if len(metas) > 0 {
		changed = metas[0].ConfigurationIndex
	}
	first, err1 := stores.Log.FirstIndex()
	last, err2 := stores.Log.LastIndex()
	if err := errors.Join(err1, err2); err != nil {
		return err
	}
	for i := max(first, 1); i <= last; i++ {
		var entry raft.Log
		if err := stores.Log.GetLog(i, &entry); err != nil {
			return err
		}
		if entry.Type == raft.LogConfiguration {
			changed = max(changed, i)
		}
	}
	if changed == 1 && len(id.InitialMembers) > 0 {
		return nil
	}
	return fmt.Errorf("%s is missing: the member list is lost; %s", s.disk.Path(File), storage.RejoinAdvice)
}

// Match is the result of a comparison of a node with the members on record.
type Match int

// Results of Store.Match.
const (
	SameDisk    Match = iota // it is the member on record
	OtherDisk                // the member on record has another disk: this one has lost its log
	UnknownNode              // no member has this id
)

// Match compares a node and its disk with the members on record.
func (s *Store) Match(node, disk string) Match {
	s.mu.Lock()
	defer s.mu.Unlock()
	r, ok := s.members[node]
	switch {
	case !ok:
		return UnknownNode
	case r.Disk != disk:
		return OtherDisk
	}
	return SameDisk
}

// Addresses returns the addresses at which a node may be, the configured one first.
func (s *Store) Addresses(node string) []string {
	given, observed := s.addresses(node)
	if observed == "" {
		return given
	}
	return append(given, observed)
}

// IsGiven reports whether addr is a configured, recorded or announced address of node. The source IP of its connections is none of these.
func (s *Store) IsGiven(node, addr string) bool {
	given, _ := s.addresses(node)
	return slices.Contains(given, addr)
}

// CertifiedAddress returns the address to verify the certificate of node against, when the node is dialed at addr. Usually that is addr.
// If addr is only known as the source IP of the node's connections, it returns the node's newest configured or announced address instead,
// because a certificate can't list the future IP addresses of a pod.
func (s *Store) CertifiedAddress(node, addr string) string {
	if given, observed := s.addresses(node); observed != "" && addr == observed {
		return given[len(given)-1]
	}
	return addr
}

// addresses returns the addresses that were given for a node, the newest last, and the one that it has connected from if that is another.
func (s *Store) addresses(node string) (given []string, observed string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, a := range []string{s.configured[node], s.members[node].Raft, s.announced[node]} {
		if a != "" && !slices.Contains(given, a) {
			given = append(given, a)
		}
	}
	// A name may be in the DNS only once its node is ready. The host that the node connected from has the same port.
	if host := s.hosts[node]; host != "" && len(given) > 0 {
		if _, port, err := net.SplitHostPort(given[0]); err == nil && !slices.Contains(given, net.JoinHostPort(host, port)) {
			observed = net.JoinHostPort(host, port)
		}
	}
	return given, observed
}

// NoteHost records the host from which a member has connected.
func (s *Store) NoteHost(node string, from net.Addr) {
	host, _, err := net.SplitHostPort(from.String())
	if err != nil {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.hosts[node] = host
}

// NoteAddress records the address that a member has announced: a node that has moved finds the others before they find it.
func (s *Store) NoteAddress(node, addr string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.announced[node] = addr
}

// All returns a copy of the records by node id.
func (s *Store) All() map[string]Record {
	s.mu.Lock()
	defer s.mu.Unlock()
	return maps.Clone(s.members)
}

// Merge takes over the records that differ from the present ones and are not older, and removes the members for which gone returns
// true, if it is not nil. It returns the nodes that have left or have another disk than before. After an error the file is behind, and
// the node must end.
func (s *Store) Merge(news map[string]Record, gone func(node string, r Record) bool) (changed []string, err error) {
	defer s.writing.take()()
	members, touched := s.All(), false
	for node, r := range news {
		old, ok := members[node]
		if ok && (old == r || r.Index < old.Index) {
			continue
		}
		if ok && old.Disk != r.Disk {
			changed = append(changed, node)
		}
		members[node], touched = r, true
	}
	for node, r := range members {
		if gone != nil && gone(node, r) {
			delete(members, node)
			changed, touched = append(changed, node), true
		}
	}
	if !touched {
		return nil, nil
	}
	data, err := json.MarshalIndent(members, "", "  ")
	if err != nil {
		return nil, err
	}
	err = s.disk.Write(File, append(data, '\n'))
	s.mu.Lock()
	defer s.mu.Unlock()
	s.members = members
	return changed, err
}

// Apply takes over the members that the state machine has at an index. It returns the nodes that have left or have
// another disk than before.
func (s *Store) Apply(members []fsm.Member, membership fsm.Membership, index uint64) ([]string, error) {
	news := map[string]Record{}
	for i := range members {
		m := &members[i]
		news[m.Node] = Record{Disk: m.Disk, Raft: m.Raft, Index: index}
	}
	s.mu.Lock()
	for node, r := range news {
		// A record without a change keeps its index, so that nothing is written for it.
		if old, ok := s.members[node]; ok && old.Disk == r.Disk && old.Raft == r.Raft {
			delete(news, node)
		}
	}
	s.mu.Unlock()
	return s.Merge(news, func(node string, r Record) bool { return HasLeft(&membership, node, r) })
}

// HasLeft returns true if a recorded node is no longer a member.
func HasLeft(m *fsm.Membership, node string, r Record) bool {
	return len(m.Voters) > 0 && !m.Has(node) && r.Index < m.Index
}
