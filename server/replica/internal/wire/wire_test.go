package wire

import (
	"bufio"
	"bytes"
	"encoding/hex"
	"errors"
	"io"
	"reflect"
	"runtime"
	"strings"
	"testing"

	"github.com/redfence/redfence/fsm"
	"github.com/redfence/redfence/fsm/reply"
)

// TestLatestHasNewestEntries: otherwise no cluster would write the newest version of entries, and its commands would stay unknown.
func TestLatestHasNewestEntries(t *testing.T) {
	if got := Latest.EntryVersion(); got != fsm.EntryVersion {
		t.Errorf("protocol %d reads entries up to version %d, want %d: see entryVersions", Latest, got, fsm.EntryVersion)
	}
}

// TestEntryVersions checks that no protocol reads less than the one before, or more than this binary.
func TestEntryVersions(t *testing.T) {
	for v := Oldest; v != 0; v++ {
		got := v.EntryVersion()
		if got < (v-1).EntryVersion() || got > fsm.EntryVersion {
			t.Errorf("protocol %d reads entries up to version %d, and the one before up to %d", v, got, (v - 1).EntryVersion())
		}
	}
}

// TestGoldenHandshake checks the bytes of a handshake in each form. Nodes of other versions read them.
func TestGoldenHandshake(t *testing.T) {
	const ids = "026331" + "026e31" + "026431" + "05616d643634" + "026e32"
	h := Handshake{Code: ForCommands, Cluster: "c1", Node: "n1", Disk: "d1", Arch: "amd64", Target: "n2"}
	proven := h
	proven.Nonce, proven.Proof, proven.Strict = "nonce", "proof", true
	for _, c := range []struct {
		version Version
		h       Handshake
		want    string
	}{
		{21, h, "52464e4315020015" + ids + "00" + "00" + "00"},
		{21, proven, "52464e431502001f" + ids + "056e6f6e6365" + "0570726f6f66" + "01"},
	} {
		c.h.Version = c.version
		got := c.h.Append(nil)
		if hex.EncodeToString(got) != c.want {
			t.Fatalf("version %d: got %x, want %s", c.version, got, c.want)
		}
		back, err := ReadHandshake(bytes.NewReader(got))
		if err != nil || back != c.h {
			t.Fatalf("version %d: %+v, %v", c.version, back, err)
		}
	}
}

// TestGoldenProof checks the proof of a cluster secret. Nodes of other versions compare it with theirs.
func TestGoldenProof(t *testing.T) {
	h := Handshake{Version: 9, Code: ForRaft, Node: "n1", Nonce: "a"}
	challenge := Handshake{Version: 9, Code: Challenge, Nonce: "b"}
	proof := Prove("secret", DialerSide, h, challenge)
	const want = "0f62eec4a57bef24e456f1a1809419dd5d0b0e68bbd21b59cfaf7535760e5bc1"
	if got := hex.EncodeToString([]byte(proof)); got != want {
		t.Errorf("got %s, want %s", got, want)
	}
	if secret, ok := ProvenBy([]string{"new", "secret"}, proof, DialerSide, h, challenge); !ok || secret != "secret" {
		t.Errorf("the right proof: %q, %v", secret, ok)
	}
	other := h
	other.Node = "n2"
	for name, ok := range map[string]bool{
		"another secret":    is(ProvenBy([]string{"new"}, proof, DialerSide, h, challenge)),
		"the other side":    is(ProvenBy([]string{"secret"}, proof, AcceptorSide, h, challenge)),
		"another node":      is(ProvenBy([]string{"secret"}, proof, DialerSide, other, challenge)),
		"another challenge": is(ProvenBy([]string{"secret"}, proof, DialerSide, h, Handshake{Version: 9, Code: Challenge, Nonce: "c"})),
		"no proof":          is(ProvenBy([]string{"secret"}, "", DialerSide, h, challenge)),
	} {
		if ok {
			t.Errorf("the proof is good for %s", name)
		}
	}
}

func is(_ string, ok bool) bool { return ok }

// TestGoldenMessages checks the bytes of each message. Nodes of other versions read them.
func TestGoldenMessages(t *testing.T) {
	result := &fsm.BatchResult{Producer: 7, Sequence: 300, Nonce: 9, Status: fsm.Done, Answers: []fsm.Answer{
		{Value: reply.OK, Grant: 5_000_000}, {Value: reply.Integer(-1), Cost: 9, Hits: 300, Misses: 1},
	}}
	events := &Events{Prev: 3, Index: 9, KeyEvents: true, Events: []fsm.Event{
		{Kind: fsm.Published, Space: 1, DB: 2, Key: "ch", Payload: "hi", Place: fsm.Place{Index: 9, Number: 1}},
		{Kind: fsm.KeyChanged, Class: 'x', Name: "expired", Key: "k", Owner: "a", Node: "n"},
	}}
	locks := &Events{Prev: 3, Index: 9, Events: []fsm.Event{
		{Kind: fsm.LockChanged, DB: 1, Name: "break", Key: "k", Payload: "who", Owner: "o", Token: 300, Node: "n1", Place: fsm.Place{Index: 9, Number: 1}},
	}}
	for _, c := range []struct {
		name    string
		message Message
		want    string
	}{
		{"open", OpenProducer{"d", 300}, "0000000401" + "0164" + "ac02"},
		{"read", &Read{ID: 5, Client: fsm.Client{Addr: "a", User: "u", Origin: "o"}, Commands: []fsm.Command{{DB: 1, Args: []string{"get", "k"}}}},
			"0000001d03" + "05" + "000000000000" + "01" + "0001610000" + "0175" + "016f" + "01" + "000100" + "00" + "02" + "03676574" + "016b"},
		{"alive", Alive{}, "0000000005"},
		{"serving", Serving{300}, "0000000210" + "ac02"},
		{"stopped", Stopped{}, "0000000011"},
		{"opened", ProducerOpened{300, 7}, "0000000312" + "ac02" + "07"},
		{"result", Result{result},
			"0000001813" + "07" + "ac02" + "00" + "09" + "02" + "80ade204" + "00" + "00" + "00" + "02024f4b" + "00" + "12" + "ac02" + "01" + "0401"},
		{"lost", Lost{7, 8, true}, "0000000314" + "07" + "08" + "01"},
		{"read result", &ReadResult{ID: 5, OK: true, Answers: []fsm.Answer{{Value: reply.Null}}},
			"0000000815" + "05" + "01" + "01" + "00" + "00" + "00" + "00" + "00"},
		{"events", events, "0000002616" + "03" + "09" + "01" + "02" + "01010200" + "00" + "026368" + "026869" + "00" + "00" + "00" +
			"02000078" + "0765787069726564" + "016b" + "00" + "0161" + "016e" + "00"},
		{"locks", locks, "0000001b16" + "03" + "09" + "00" + "01" + "05000100" + "05627265616b" + "016b" + "0377686f" + "016f" + "026e31" + "ac02"},
		{"woken", Woken{&fsm.Woken{Producer: 7, RequestID: 9, Answer: fsm.Answer{Value: reply.Integer(1)}}},
			"0000000917" + "07" + "09" + "01" + "00" + "00" + "00" + "00" + "0402"},
		{"clock query", ClockQuery{1, -2, 3, 4}, "000000041a" + "02030608"},
		{"clock answer", ClockAnswer{1, 2, 3, 4, 5, 6}, "0000000608" + "020406080a0c"},
		{"query", AllAnswers{Query{300, []string{"hi", ""}}}, "0000000719" + "ac02" + "02" + "026869" + "00"},
	} {
		t.Run(c.name, func(t *testing.T) {
			got := appendMessage(nil, c.message, Latest)
			if hex.EncodeToString(got) != c.want {
				t.Errorf("got  %x\nwant %s", got, c.want)
			}
			back, err := Receive(bufio.NewReader(bytes.NewReader(got)), Latest)
			if err != nil || !reflect.DeepEqual(back, c.message) {
				t.Fatalf("got %+v (%v), want %+v", back, err, c.message)
			}
			for n := range got[frameHead:] { // a prefix is no message
				if _, err := decode(got[4], got[frameHead:frameHead+n], Latest); err == nil {
					t.Fatalf("%d of %d bytes were decoded as a message", n, len(got)-frameHead)
				}
			}
		})
	}
}

// TestFrameLimit checks that a frame above the limit is refused, and that an announced length allocates nothing before its
// bytes have arrived.
func TestFrameLimit(t *testing.T) {
	r := bufio.NewReader(bytes.NewReader([]byte{0, 0, 0, 11, 1}))
	if _, _, err := readFrame(r, 10); !errors.Is(err, errTooLong) {
		t.Fatalf("got %v", err)
	}
	before := totalAlloc()
	r = bufio.NewReader(bytes.NewReader([]byte{0x0f, 0xff, 0xff, 0xff, 1, 2, 3}))
	if _, _, err := readFrame(r, MessageMax); !errors.Is(err, io.ErrUnexpectedEOF) && !errors.Is(err, io.EOF) {
		t.Fatalf("got %v", err)
	}
	if took := totalAlloc() - before; took > 1<<20 {
		t.Fatalf("%d bytes were allocated for a frame of which 2 had arrived", took)
	}
}

func totalAlloc() uint64 {
	var m runtime.MemStats
	runtime.ReadMemStats(&m)
	return m.TotalAlloc
}

// TestHandshakeFieldLengths checks that each field is read back at each length that its length byte can have.
func TestHandshakeFieldLengths(t *testing.T) {
	for field := range (&Handshake{Version: Latest}).texts() {
		for length := range 256 {
			h := Handshake{Version: Latest}
			*h.texts()[field] = strings.Repeat("x", length)
			if got, err := ReadHandshake(bytes.NewReader(h.Append(nil))); got != h || err != nil {
				t.Fatalf("field %d with %d bytes: %+v, %v", field, length, got, err)
			}
		}
	}
}

func FuzzHandshake(f *testing.F) {
	h := Handshake{Version: Latest, Code: 1, Cluster: "c", Node: "n", Nonce: NewNonce(), Strict: true}
	f.Add(h.Append(nil))
	h.Version = Oldest
	f.Add(h.Append(nil))
	f.Fuzz(func(t *testing.T, b []byte) {
		h, err := ReadHandshake(bytes.NewReader(b))
		// A proof is about the bytes of a handshake, and is made of the fields.
		if err == nil && Oldest <= h.Version && h.Version <= Latest && !bytes.HasPrefix(b, h.Append(nil)) {
			t.Errorf("%x is read as %+v, which is written as %x", b, h, h.Append(nil))
		}
	})
}

func FuzzMessages(f *testing.F) {
	for _, m := range []Message{
		Result{&fsm.BatchResult{Answers: []fsm.Answer{{Value: reply.OK}}}}, &Events{Events: []fsm.Event{{Key: "k"}}},
		&Read{Client: fsm.Client{Addr: "a"}, Commands: []fsm.Command{{Args: []string{"get", "k"}}}}, QueryAll{Query{1, []string{"q"}}}, &Info{},
	} {
		f.Add(appendMessage(nil, m, Latest)[4:])
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		if len(b) > 0 {
			decode(b[0], b[1:], Oldest)
			decode(b[0], b[1:], Latest)
		}
	})
}
