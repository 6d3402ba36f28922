package server

import (
	"bytes"
	"log/slog"
	"strings"
	"testing"

	"github.com/redfence/redfence/fsm"
	"github.com/redfence/redfence/server/replica"
)

// What a node reads in its log again at its start was told of when it happened.
func TestOldEventsAreNotTold(t *testing.T) {
	var log bytes.Buffer
	f := newFake(t)
	f.setStatus(replica.Status{Node: "n1"})
	s, err := New(f, Config{NodeID: "n1", Log: slog.New(slog.NewTextHandler(&log, nil))})
	if err != nil {
		t.Fatal(err)
	}
	f.stats.StartIndex.Store(7)
	for index, lines := range map[uint64]int{7: 0, 8: 2} {
		log.Reset()
		place := fsm.Place{Index: index}
		asked := fsm.Event{Kind: fsm.QuorumAsked, Name: "worker", Key: "k", Payload: "n1", Place: place}
		s.Events([]fsm.Event{asked, asked, {Kind: fsm.LockChanged, Name: "break", Key: "k", Node: "n1", Place: place}})
		if n := strings.Count(log.String(), "\n"); n != lines {
			t.Errorf("of entry %d, after a start at 7, %d lines tell: %s", index, n, &log)
		}
	}
}
