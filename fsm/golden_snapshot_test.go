package fsm

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/redfence/redfence/fsm/acl"
	"github.com/redfence/redfence/fsm/internal/rule"
)

// goldenStory is a machine with something of each kind that a snapshot holds.
func goldenStory(t *testing.T, version byte) *machine {
	m := newMachineOf(t, 3, version)
	if rule.CommandsTagged.In(version) {
		m.tagged("", m.newRound(1), "set proxied v nx px 4000", "get proxied")
		m.tagged("", m.newRound(2), "blpop proxied:list 0")
	}
	commands := []string{
		"set lock owner nx px 5000", "set plain value", "incr number", "hset hash f v g w", "rpush list a b c",
		"sadd set x y", "zadd zset 1.5 m -inf n", "pexpire hash 9000", "del plain", "script load return(1)",
		"eval return(redis.call('incr',KEYS[1])) 1 number", "session.open 60000 name worker",
		"lock.acquire native o1 7000 delay 500 note text", "lock.acquire read o1 7000 shared", "lock.acquire read o2 8000 shared",
		"lock.acquire pool o1 7000 permits 2", "lock.acquire gone o1 7000", "lock.release gone o1",
	}
	if version >= byte(rule.HoldsNamed) {
		commands = append(commands, "lock.acquire twice o1 7000 hold a", "lock.acquire twice o1 7000 hold b", "lock.acquire twice o1 7000", "lock.release twice o1 hold a",
			"lock.acquire door o1 7000 ephemeral 9", "lock.acquire rooms o1 7000 shared ephemeral 9", "session.open 60000 ephemeral 9")
	}
	for _, command := range commands {
		m.pass(10 * time.Millisecond)
		m.do(command)
	}
	if version >= byte(rule.FieldsLeased) {
		m.do("hset fields a 1 b 2 c 3")
		m.do("hpexpire fields 9000 fields 2 a c")
	}
	if version >= byte(rule.MembersFenced) {
		for _, command := range []string{"hset hash later 1", "zadd zset 2 later", "copy zset copied", "zadd copied 3 last", "zinterstore zset 1 zset"} {
			m.do(command)
		}
	}
	if version >= byte(rule.UsersRemembered) {
		m.do("_acl setuser former on >old")
		m.do("_acl deluser former")
	}
	if version >= SettingsVersion {
		m.doArgs([]string{"_acl", "start", "n1", "#" + acl.HashPassword("first"), "filed on >old ~* +@lock"})
		m.doArgs([]string{"_acl", "start", "n2", "#" + acl.HashPassword("first"), "filed on >new ~* +@lock"})
		m.doArgs([]string{"_acl", "start", "n1", "", "filed on >old ~* +@lock"})
	}
	votes := m.batch("set vote v nx px 4000", "set vote v nx px 4000")
	votes.Commands[0].Space, votes.Commands[1].Space, votes.Commands[1].DB = 1, 2, 0
	m.setUp(&Entry{Kind: Batches, Seed: 7, Batches: []Batch{votes}})
	waits := m.batch("blpop nothing 0", "lock.acquire native o2 7000 wait 60000")
	waits.Nonce = 1 << 60
	waits.Commands[0].RequestID, waits.Commands[1].RequestID = 1, 2
	m.setUp(&Entry{Kind: Batches, Seed: 8, Batches: []Batch{waits}})
	m.do("rpush nothing reply-that-is-kept")
	if version >= OrderedDeferralsVersion {
		m.deferScript("j", "k")
	}
	return m
}

// TestGoldenSnapshot: the bytes of the version that is written may never change,
// and a node that starts from them holds what the log holds.
func TestGoldenSnapshot(t *testing.T) {
	for file, version := range map[string]byte{
		fmt.Sprintf("v%d.bin", SnapshotVersion): EntryVersionMin, // an older binary reads it
		"v4-level2.bin":                         6,
		"v4-level3.bin":                         7,
		"v4-level4.bin":                         8,
		"v4-level5.bin":                         9,
		"v4-level6.bin":                         10,
		"v4-level7.bin":                         11,
		"v4-level8.bin":                         12,
		"v4-level9.bin":                         13,
		"v4-level10.bin":                        14,
		"v4-level11.bin":                        15,
		"v4-level12.bin":                        16,
		"v4-level13.bin":                        17,
		"v4-level14.bin":                        18,
		"v4-level15.bin":                        19,
		fmt.Sprintf("v%d-level%d.bin", SnapshotVersion, featureLevel): EntryVersion,
	} {
		t.Run(file, func(t *testing.T) { checkGoldenSnapshot(t, goldenStory(t, version).state, file) })
	}
}

func checkGoldenSnapshot(t *testing.T, state *State, file string) {
	var got bytes.Buffer
	if _, err := state.Snapshot().WriteTo(&got); err != nil {
		t.Fatal(err)
	}
	path := filepath.Join("testdata", "snapshots", file)
	want, err := os.ReadFile(path)
	if errors.Is(err, os.ErrNotExist) && os.Getenv("REWRITE") != "" {
		want = got.Bytes()
		err = os.WriteFile(path, want, 0o644)
	}
	if err != nil {
		t.Fatal(err)
	}
	if !bytes.Equal(got.Bytes(), want) {
		t.Errorf("the same state is now written as other bytes: that is a new SnapshotVersion")
	}
	back, err := Restore(bytes.NewReader(want))
	if err != nil {
		t.Fatal(err)
	}
	if back.Hash() != state.Hash() {
		t.Error("the snapshot gives another state")
	}
	if want := state.Format(); back.Format() != want {
		t.Errorf("the next leader begins with entries of version %d, not %d", back.Format(), want)
	}
}
