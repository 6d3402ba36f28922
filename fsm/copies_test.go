package fsm

import (
	"testing"

	"github.com/redfence/redfence/fsm/internal/rule"
)

func TestCopyPassesToItsNextWriter(t *testing.T) {
	for create, writes := range map[string][]string{
		"set k a px 9000": {"pexpire k 5000", "persist k", "set k a xx px 5000", "getex k px 5000", "lock.extend k a 5000"},
		"hset k a 1 b 1":  {"hincrby k a 1", "hset k c 1", "hdel k a", "hpexpire k 5000 fields 1 a", "pexpire k 5000"},
		"zadd k 1 a":      {"zadd k 2 a"},
		"rpush k a b":     {"lpop k"},
	} {
		for _, write := range writes {
			for version, want := range map[byte]string{byte(rule.CopiesAdopted) - 1: CopierName, EntryVersion: "test"} {
				m := newMachineOf(t, 3, version)
				b := m.batch(create)
				b.Clients[0].Name = CopierName
				m.setUp(&Entry{Kind: Batches, Batches: []Batch{b}})
				find := func(s *State) *record { return s.get(s.db(SharedSpace, 0), "k") }
				token := find(m.state).token
				m.do(write)
				if r := find(restored(t, m.state)); r.client.Name != want || r.token != token {
					t.Errorf("version %d, %s: client %q, and token %d after %d", version, write, r.client.Name, r.token, token)
				}
			}
		}
	}
}
