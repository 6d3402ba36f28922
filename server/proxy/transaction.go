package proxy

import (
	"strconv"

	"github.com/redfence/redfence/fsm"
	"github.com/redfence/redfence/internal/relay"
	"github.com/redfence/redfence/internal/respio"
	"github.com/redfence/redfence/server/internal/resp"
)

// forgotten stands for queued commands that the proxy had no memory for. On another node it makes the EXEC fail.
var forgotten = respio.AppendCommand(nil, relay.Name, relay.Refuse, "ERR the proxy had no memory for this transaction")

// transaction has the commands that a MULTI has queued in earlier rounds, for the next node.
type transaction struct {
	memory *resp.Conn // counts bytes
	open   bool
	queued [][]byte
	keys   []uint64 // of those commands: see appendKeys
	bytes  int
}

// update follows a round of requests, by the payload of its Done frame.
func (t *transaction) update(done string, seat int, reqs []resp.Request) {
	t.open = done != ""
	if !t.open && t.queued == nil {
		return
	}
	count, _ := strconv.Atoi(done)
	if count <= len(reqs) && count != len(t.queued)+len(reqs) { // a transaction has ended or begun
		t.forget()
		reqs = reqs[len(reqs)-max(0, count):]
	}
	for i := range reqs {
		request := respio.AppendCommand(nil, reqs[i].Args...)
		size := fsm.ArgOverhead + cap(request)
		if count != len(t.queued)+len(reqs)-i || !t.memory.Reserve(size) {
			t.forget()
			t.queued = [][]byte{forgotten}
			return
		}
		t.queued, t.bytes = append(t.queued, request), t.bytes+size
	}
	t.keys = appendKeys(t.keys, seat, reqs)
}

func (t *transaction) forget() {
	t.memory.Unreserve(t.bytes)
	t.queued, t.keys, t.bytes = nil, nil, 0
}
