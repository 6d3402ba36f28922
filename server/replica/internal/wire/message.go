package wire

import (
	"bufio"
	"encoding/binary"
	"encoding/json"
	"errors"
	"time"

	"github.com/redfence/redfence/fsm"
)

// Message is a message between a follower and the leader. The follower has dialed; it sends batches and reads, and the
// leader returns results and events.
type Message interface {
	kind() byte
	// appendTo appends the message to b, as a node with version v reads it.
	appendTo(b []byte, v Version) []byte
}

// Messages of a follower.
type (
	// OpenProducer asks for the id under which this start of the node numbers its batches.
	OpenProducer struct {
		Disk  string
		Epoch uint64
	}
	// Submit is a batch of commands.
	Submit struct{ Batch *fsm.Batch }
	// Read is a list of reads of one client.
	Read struct {
		ID       uint64
		Client   fsm.Client
		Commands []fsm.Command
	}
	// Info describes the follower and the events that it wants.
	Info struct {
		Member    fsm.Member
		KeyEvents bool
		Listens   bool // events should be sent as soon as the leader has them
		// Priority is that of the follower to lead. Unfit says that it should not lead now.
		Priority int  `json:",omitempty"`
		Unfit    bool `json:",omitempty"`
		// Fault says why the follower can't serve.
		Fault string `json:",omitempty"`
	}
	// Alive shows that the follower is there.
	Alive struct{}
	// QueryAll is a question to all other nodes, and NodeAnswer a node's answer to a QueryNode.
	QueryAll   struct{ Query }
	NodeAnswer struct{ Query }
)

// Messages of the leader.
type (
	// Serving says that the leader accepts batches in a term, and Stopped that it does no more.
	Serving struct{ Term uint64 }
	Stopped struct{}
	// ProducerOpened answers an OpenProducer. The id is 0 if that failed.
	ProducerOpened struct{ Epoch, ID uint64 }
	// Result is the result of a batch.
	Result struct{ *fsm.BatchResult }
	// Lost says that the leader has no result for a batch.
	Lost struct {
		Producer, Number uint64
		NotProposed      bool // the batch is in no log, and never will be
	}
	// ReadResult answers a Read. It has no answers if OK is false: then the node did not lead.
	ReadResult struct {
		ID      uint64
		OK      bool
		Answers []fsm.Answer
	}
	// Events are the events of one entry. Prev is the index of the entry before it that had events: a node that lacks those
	// can't use these yet.
	Events struct {
		Prev, Index uint64
		KeyEvents   bool // KeyChanged events are included
		Events      []fsm.Event
	}
	// Woken is the answer to a command that waited.
	Woken struct{ *fsm.Woken }
	// QueryNode is a question to one node, and AllAnswers the answer to a QueryAll. It has no texts if that failed.
	QueryNode  struct{ Query }
	AllAnswers struct{ Query }
)

// Query is a question to nodes, or the answers to it.
type Query struct {
	ID    uint64
	Texts []string
}

// AliveInterval is how often a follower sends Alive.
const AliveInterval = 500 * time.Millisecond

// SubmitMax is the largest batch that a leader accepts from another node, safely below the 64 MiB that the log can store.
const SubmitMax = 48 << 20

// ErrMessage is returned for a message that can't be read, or that the other end should not have sent.
var ErrMessage = errors.New("malformed peer message")

func (OpenProducer) kind() byte   { return 1 }
func (Submit) kind() byte         { return 2 }
func (*Read) kind() byte          { return 3 }
func (*Info) kind() byte          { return 4 }
func (Alive) kind() byte          { return 5 }
func (QueryAll) kind() byte       { return 6 }
func (NodeAnswer) kind() byte     { return 7 }
func (ClockAnswer) kind() byte    { return 8 }
func (Serving) kind() byte        { return 16 }
func (Stopped) kind() byte        { return 17 }
func (ProducerOpened) kind() byte { return 18 }
func (Result) kind() byte         { return 19 }
func (Lost) kind() byte           { return 20 }
func (*ReadResult) kind() byte    { return 21 }
func (*Events) kind() byte        { return 22 }
func (Woken) kind() byte          { return 23 }
func (QueryNode) kind() byte      { return 24 }
func (AllAnswers) kind() byte     { return 25 }
func (ClockQuery) kind() byte     { return 26 }

// decoders has for each kind of message the function that reads its body.
var decoders = map[byte]func(*fields, Version) Message{
	1: func(f *fields, _ Version) Message { return OpenProducer{f.string(), f.uint()} },
	2: decodeSubmit,
	3: decodeRead,
	4: decodeInfo,
	5: func(*fields, Version) Message { return Alive{} },
	6: func(f *fields, _ Version) Message { return QueryAll{f.query()} },
	7: func(f *fields, _ Version) Message { return NodeAnswer{f.query()} },
	8: func(f *fields, _ Version) Message {
		return ClockAnswer{f.int(), f.int(), f.int(), f.int(), f.int(), f.int()}
	},
	16: func(f *fields, _ Version) Message { return Serving{f.uint()} },
	17: func(*fields, Version) Message { return Stopped{} },
	18: func(f *fields, _ Version) Message { return ProducerOpened{f.uint(), f.uint()} },
	19: decodeResult,
	20: func(f *fields, _ Version) Message { return Lost{f.uint(), f.uint(), f.bool()} },
	21: func(f *fields, _ Version) Message { return &ReadResult{f.uint(), f.bool(), f.answers()} },
	22: decodeEvents,
	23: decodeWoken,
	24: func(f *fields, _ Version) Message { return QueryNode{f.query()} },
	25: func(f *fields, _ Version) Message { return AllAnswers{f.query()} },
	26: func(f *fields, _ Version) Message { return ClockQuery{f.int(), f.int(), f.int(), f.int()} },
}

// Receive reads the next message from a node with a version.
func Receive(r *bufio.Reader, v Version) (Message, error) {
	typ, body, err := readFrame(r, MessageMax)
	if err != nil {
		return nil, err
	}
	return decode(typ, body, v)
}

func decode(typ byte, body []byte, v Version) (Message, error) {
	read := decoders[typ]
	if read == nil {
		return nil, ErrMessage
	}
	f := &fields{b: body}
	m := read(f, v)
	if f.bad || len(f.b) != 0 {
		return nil, ErrMessage
	}
	return m, nil
}

// appendMessage appends the frame of a message for a node with a version.
func appendMessage(b []byte, m Message, v Version) []byte {
	start := len(b)
	return endFrame(m.appendTo(beginFrame(b, m.kind()), v), start)
}

func (m OpenProducer) appendTo(b []byte, _ Version) []byte {
	return binary.AppendUvarint(appendString(b, m.Disk), m.Epoch)
}

func (m Submit) appendTo(b []byte, v Version) []byte {
	return fsm.AppendBatch(b, v.EntryVersion(), m.Batch)
}

func decodeSubmit(f *fields, v Version) Message {
	if len(f.b) > SubmitMax {
		f.fail()
		return nil
	}
	return Submit{f.batch(v)}
}

func (m *Read) appendTo(b []byte, v Version) []byte {
	b = binary.AppendUvarint(b, m.ID)
	// The encoding of a batch has the client and the commands. Its number is not used here.
	return fsm.AppendBatch(b, v.EntryVersion(), &fsm.Batch{Clients: []fsm.Client{m.Client}, Commands: m.Commands})
}

func decodeRead(f *fields, v Version) Message {
	id := f.uint()
	batch := f.batch(v)
	if f.bad || len(batch.Clients) != 1 {
		f.fail()
		return nil
	}
	return &Read{id, batch.Clients[0], batch.Commands}
}

func (m *Info) appendTo(b []byte, _ Version) []byte {
	text, _ := json.Marshal(m) // texts and flags: it can't fail
	return append(b, text...)
}

func decodeInfo(f *fields, _ Version) Message {
	m := new(Info)
	if err := json.Unmarshal(f.b, m); err != nil {
		f.fail()
	}
	f.b = nil
	return m
}

func (Alive) appendTo(b []byte, _ Version) []byte { return b }

func (m Serving) appendTo(b []byte, _ Version) []byte { return binary.AppendUvarint(b, m.Term) }

func (Stopped) appendTo(b []byte, _ Version) []byte { return b }

func (m ProducerOpened) appendTo(b []byte, _ Version) []byte {
	return binary.AppendUvarint(binary.AppendUvarint(b, m.Epoch), m.ID)
}

func (m Result) appendTo(b []byte, _ Version) []byte {
	b = binary.AppendUvarint(b, m.Producer)
	b = binary.AppendUvarint(b, m.Sequence)
	b = append(b, byte(m.Status))
	b = binary.AppendUvarint(b, m.Nonce)
	return appendAnswers(b, m.Answers)
}

func decodeResult(f *fields, _ Version) Message {
	r := &fsm.BatchResult{Producer: f.uint(), Sequence: f.uint(), Status: fsm.BatchStatus(f.byte())}
	r.Nonce = f.uint()
	r.Answers = f.answers()
	return Result{r}
}

func (m Lost) appendTo(b []byte, _ Version) []byte {
	b = binary.AppendUvarint(b, m.Producer)
	b = binary.AppendUvarint(b, m.Number)
	return appendBool(b, m.NotProposed)
}

func (m *ReadResult) appendTo(b []byte, _ Version) []byte {
	b = binary.AppendUvarint(b, m.ID)
	b = appendBool(b, m.OK)
	return appendAnswers(b, m.Answers)
}

func (m *Events) appendTo(b []byte, _ Version) []byte {
	b = binary.AppendUvarint(b, m.Prev)
	b = binary.AppendUvarint(b, m.Index)
	b = appendBool(b, m.KeyEvents)
	b = binary.AppendUvarint(b, uint64(len(m.Events)))
	for i := range m.Events {
		e := &m.Events[i]
		b = append(b, byte(e.Kind), e.Space, e.DB, e.Class)
		for _, text := range [...]string{e.Name, e.Key, e.Payload} {
			b = appendString(b, text)
		}
		b = binary.AppendUvarint(appendString(appendString(b, e.Owner), e.Node), e.Token)
	}
	return b
}

func decodeEvents(f *fields, _ Version) Message {
	m := &Events{Prev: f.uint(), Index: f.uint(), KeyEvents: f.bool()}
	m.Events = make([]fsm.Event, f.count(7))
	for i := range m.Events {
		m.Events[i] = fsm.Event{
			Kind: fsm.EventKind(f.byte()), Space: f.byte(), DB: f.byte(), Class: f.byte(),
			Name: f.string(), Key: f.string(), Payload: f.string(), Owner: f.string(), Node: f.string(), Token: f.uint(),
		}
	}
	fsm.SetPlaces(m.Events, m.Index)
	return m
}

func (m Woken) appendTo(b []byte, _ Version) []byte {
	b = binary.AppendUvarint(b, m.Producer)
	b = binary.AppendUvarint(b, m.RequestID)
	return appendAnswers(b, []fsm.Answer{m.Answer})
}

func decodeWoken(f *fields, _ Version) Message {
	w := &fsm.Woken{Producer: f.uint(), RequestID: f.uint()}
	answers := f.answers()
	if len(answers) != 1 {
		f.fail()
		return nil
	}
	w.Answer = answers[0]
	return Woken{w}
}

func (m Query) appendTo(b []byte, _ Version) []byte {
	b = binary.AppendUvarint(binary.AppendUvarint(b, m.ID), uint64(len(m.Texts)))
	for _, text := range m.Texts {
		b = appendString(b, text)
	}
	return b
}
