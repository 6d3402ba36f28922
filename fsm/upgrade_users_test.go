package fsm

import (
	"bytes"
	"crypto/sha256"
	"errors"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/redfence/redfence/fsm/acl"
	"github.com/redfence/redfence/fsm/internal/rule"
	"github.com/redfence/redfence/internal/testenv"
	"github.com/redfence/redfence/tests/seed"
)

// starRules give users the key pattern * beside others, which releases store as allkeys.
var starRules = []string{"%R~* ~billing:* %W~*", "~a %RW~*", "%R~a %RW~* ~ %W~b)", "~* (%RW~* ~(a +get) (~a %WR~* +set) (~* +del)"}

// TestUsersOfReleases checks that the snapshot of a release gives the users that it had, that the hashes agree, and that ACL LIST
// shows valid rules.
func TestUsersOfReleases(t *testing.T) {
	testenv.Long(t)
	for _, r := range earlier {
		if !rule.UsersDefined.In(r.entries) {
			continue
		}
		p := startPlayer(t, r.commit)
		p.restore = 0
		for _, rules := range starRules {
			m := newMachineOf(t, 0, r.entries)
			m.do("_acl setuser u on +@lock " + rules)
			stored := p.play(t, m.log)
			s, err := Restore(bytes.NewReader(stored))
			if err != nil || !slices.Equal(derived(s), derived(m.state)) {
				t.Fatalf("%s, %s: the restored state differs: %v", r.commit, rules, err)
			}
			u := s.users.Find("u")
			if listed, err := acl.NewUser("u").With(acl.Fields(u.Describe("")), ACLCommands); err != nil || listed.String() != u.String() {
				t.Errorf("ACL LIST shows %s as %s: %v", u, u.Describe(""), err)
			}
			if err := m.compareHashes(stored); err != nil {
				t.Errorf("%s, %s: %v", r.commit, rules, err)
			}
		}
	}
}

// TestHashOfReleases checks with commands of the whole table that the snapshots of the releases since 0.4.0 open, and that an upgraded
// cluster has one hash.
func TestHashOfReleases(t *testing.T) {
	testenv.Long(t)
	for _, r := range earlier {
		if r.entries >= 13 {
			t.Run(r.commit, r.hashesAgree)
		}
	}
}

func (r version) hashesAgree(t *testing.T) {
	p, rng := startPlayer(t, r.commit), rand.New(rand.NewPCG(seed.New(t, 0), 0))
	p.restore = 0
	for n := range 40 {
		m := newMachineOf(t, 0, r.entries)
		u := &upgrade{machine: m, rng: rng, changed: changedCommands(t), generator: newGenerator(m, rng)}
		for range CachedBatches {
			u.step()
		}
		if err := m.compareHashes(p.play(t, m.log)); err != nil {
			t.Fatalf("history %d: %v", n, err)
		}
	}
}

// compareHashes compares the machine with the snapshot that a release has stored after the same log. Releases before rule.StarsKept spell
// users differently, and never share a cluster with this version. So their state needs to agree only after the first new entry.
func (m *machine) compareHashes(stored []byte) error {
	s, err := Restore(bytes.NewReader(stored))
	if err != nil {
		return err
	}
	if rule.StarsKept.In(m.version) && (s.Hash() != sha256.Sum256(stored) || s.Hash() != m.state.Hash()) {
		return errors.New("the hash differs from that of the release")
	}
	m.version = EntryVersion
	m.apply(&Entry{Kind: Batches})
	first := m.log[len(m.log)-1]
	if _, err := s.Apply(first.index, first.term, first.data); err != nil {
		return err
	}
	if s.Hash() != m.state.Hash() {
		return errors.New("after the upgrade, the snapshot and the log give different hashes")
	}
	return nil
}

// TestUpgradeReconcilesStars checks that replicas agree after the upgrade, whether or not an older binary has read their snapshot.
func TestUpgradeReconcilesStars(t *testing.T) {
	for given, misread := range map[string]string{"%RW~*": "~*", "~a %R~* %W~*": "~*", "~b (~a %RW~* +get)": "~b (~* +get)"} {
		var hashes [][32]byte
		for _, rules := range []string{given, misread} {
			m := newMachineOf(t, 0, byte(rule.StarsKept)-1)
			m.do("_acl setuser u " + rules)
			m.do("_acl setuser other %RW~* ~a")
			m.version++
			m.do("_acl setuser other ~b")
			m.do("_acl setuser later %RW~*")
			m.do("_acl setuser later ~a")
			hashes = append(hashes, m.state.Hash())
		}
		if hashes[0] != hashes[1] {
			t.Errorf("%s: the replicas differ", given)
		}
	}
}

// TestLoggedRulesAfterAnOldSnapshot checks that an acknowledged change applies, and that a node refuses a new one that older members might.
func TestLoggedRulesAfterAnOldSnapshot(t *testing.T) {
	for _, rules := range []string{"%RW~*", "~a %RW~*"} {
		m := newMachineOf(t, 0, byte(rule.StarsKept)-1)
		m.do("_acl setuser u on (~* +get) " + rules)
		stored, err := acl.ParseStored("u", m.state.users.Find("u").RedisString(), ACLCommands) // as in the snapshots of that version
		if err != nil {
			t.Fatal(err)
		}
		m.state.users = m.state.users.With(stored)
		m.state = restored(t, m.state)
		m.state.TrustLoggedRules()
		m.do("_acl setuser u +set")
		if _, err := m.state.users.Find("u").With([]string{"~b"}, ACLCommands); err == nil {
			t.Errorf("%s: a node accepts a pattern that other replicas may refuse", rules)
		}
		wantText(t, m.try("_acl setuser u allkeys ~b"), "ERR")
		m.do("_acl setuser u ~b off")
		m.version++
		wantText(t, m.try("_acl setuser default ~b"), "ERR")
		if m.state.Hash() != m.replay().Hash() {
			t.Errorf("%s: the state differs from that of the whole log", rules)
		}
	}
}
