package fsm

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"math"
	"slices"
	"strings"
	"testing"

	"github.com/redfence/redfence/fsm/acl"
	"github.com/redfence/redfence/fsm/script"
)

// rewritten returns a snapshot as a writer with a bug would have made it: with other bytes, and the right checksum.
func rewritten(t *testing.T, snapshot []byte, old, new string) []byte {
	t.Helper()
	if n := bytes.Count(snapshot, []byte(old)); n != 1 {
		t.Fatalf("the snapshot has %q %d times", old, n)
	}
	body := bytes.Replace(snapshot[:len(snapshot)-4], []byte(old), []byte(new), 1)
	return binary.BigEndian.AppendUint32(body, crc32.Checksum(body, castagnoli))
}

// TestUnreadableRecord checks that Restore and CheckSnapshot name the record, and that Salvage drops no other keys.
func TestUnreadableRecord(t *testing.T) {
	m := goldenStory(t, EntryVersion)
	m.do("_acl setuser billing on ~billing:* +get")
	m.do("zadd scores 1 a 7.25 b 9 c")
	session := m.do("session.open 60000 name job").Int
	m.do(fmt.Sprint("lock.acquire leader o1 0 session ", session))
	score := func(f float64) string { return string(binary.BigEndian.AppendUint64(nil, math.Float64bits(f))) }
	for _, c := range []struct {
		old, new string
		records  []string
		lostKeys int
	}{
		{"~billing", "?billing", []string{`user "billing"`}, 0},
		{score(7.25), score(math.NaN()), []string{`key "scores" in database 0`}, 1},
		{"return(1)", "return(1(", []string{"script " + script.SHA1("return(1(")}, 0},
		{"\x05\x12reply-that", "\x7f\x12reply-that", []string{`the reply cache of node "n1"`}, 0},
		{"\x04wait", "\x04walt", []string{`the waiting command ["lock.acquire" "native"]`}, 0},
		{"\x00\x04gone", "\x7f\x04gone", []string{`the recent release of key "gone" in database 15 of seat 7`}, 0},
		{string(binary.AppendUvarint(nil, uint64(session))) + "\x03job", "\x00\x03job", []string{"session 0", `key "leader" in database 0`}, 1},
	} {
		t.Run(c.records[0], func(t *testing.T) {
			data := rewritten(t, snapshotOf(t, m.state), c.old, c.new)
			_, err := Restore(bytes.NewReader(data))
			if e := new(UnreadableError); !errors.As(err, &e) || e.Record != c.records[0] || !errors.Is(err, ErrSnapshot) {
				t.Fatalf("Restore: %v", err)
			}
			if checked := CheckSnapshot(bytes.NewReader(data)); fmt.Sprint(checked) != err.Error() {
				t.Errorf("CheckSnapshot: %v; Restore: %v", checked, err)
			}
			var records []string
			salvage := func() (*State, error) {
				return Salvage(bytes.NewReader(data), func(e *UnreadableError) { records = append(records, e.Record) }, func(*State) error { return nil })
			}
			s, err := salvage()
			if err != nil || !slices.Equal(records, c.records) {
				t.Fatalf("Salvage skipped %q: %v", records, err)
			}
			if lost := m.state.Keys(SharedSpace) - restored(t, s).Keys(SharedSpace); lost != c.lostKeys {
				t.Errorf("Salvage lost %d keys", lost)
			}
			data[len(data)-1]++
			if _, err := salvage(); !errors.Is(err, ErrSnapshot) {
				t.Errorf("Salvage with a wrong checksum: %v", err)
			}
		})
	}
}

func TestRecordWithoutAnEndIsNamed(t *testing.T) {
	data := rewritten(t, snapshotOf(t, goldenStory(t, EntryVersion).state), "\x03\x04list", "\x70\x04list")
	if _, err := Restore(bytes.NewReader(data)); !strings.Contains(fmt.Sprint(err), `key "list" in database 0: its type is unknown`) {
		t.Error(err)
	}
}

// TestUnreadableUserGainsNothing replays a grant and its revocation. The revocation fails without the lost rules.
func TestUnreadableUserGainsNothing(t *testing.T) {
	for _, name := range []string{"billing", acl.Default} {
		m := newMachine(t, 0)
		m.do("_acl setuser " + name + " on >old ~* +@all -flushall")
		data := rewritten(t, snapshotOf(t, m.state), "-flushall", "-flushal?")
		s, err := Salvage(bytes.NewReader(data), func(*UnreadableError) {}, func(s *State) error {
			m.state = s
			wantText(t, m.tryAs(name, "flushall"), "NOPERM")
			m.do("_acl setuser " + name + " on >new ~* +flushall")
			wantText(t, m.try("_acl setuser "+name+" <old -flushall"), "ERR")
			return nil
		})
		if err != nil {
			t.Fatal(err)
		}
		if u := s.Users().Find(name); u.String() != "off resetchannels -@all" || u.NodePassword {
			t.Errorf("user %s: %s", name, u.Describe("node"))
		}
	}
}

// heapMeter is a reader that records the highest live heap at its reads.
type heapMeter struct {
	io.Reader
	reads int
	peak  uint64
}

func (h *heapMeter) Read(p []byte) (int, error) {
	h.reads++
	if h.reads%8 == 0 {
		h.peak = max(h.peak, liveHeap())
	}
	return h.Reader.Read(p)
}

// TestCheckSnapshotKeepsNoData has 2 MB or more in each part that can be large.
func TestCheckSnapshotKeepsNoData(t *testing.T) {
	m := newMachine(t, 0)
	for i := range 200 {
		text := fmt.Sprint(i, strings.Repeat("x", 10_000))
		b := m.batch(strings.Split(strings.ReplaceAll("set T T,get T,get T,get T,hset h T T,rpush l T,sadd s T,zadd z 1 T,lock.acquire r T 9 shared,"+
			"lock.acquire x T 9,lock.release x T,script load --T,_acl setuser T,blpop wT 0", "T", text), ",")...)
		b.Clients[0].Name, b.Commands[len(b.Commands)-1].RequestID = text, m.number
		m.setUp(&Entry{Kind: Batches, Batches: []Batch{b}})
	}
	meter := &heapMeter{Reader: bytes.NewReader(snapshotOf(t, m.state))}
	*m = machine{}
	before := liveHeap()
	if err := CheckSnapshot(meter); err != nil || meter.peak == 0 || meter.peak > before+1<<20 {
		t.Errorf("the heap went from %d to %d bytes: %v", before, meter.peak, err)
	}
}
