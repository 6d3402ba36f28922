// Command player applies logs to the package fsm that it is built with, and answers each with a snapshot of the state
// after it. TestReleaseAgrees builds it with package fsm of the first release.
package main

import (
	"bytes"
	"encoding/gob"
	"log"
	"os"

	"github.com/redfence/redfence/fsm"
)

// history is a log, and after how many entries each the state is replaced by that of its snapshot, 0 for never.
type history struct {
	Restore int
	Entries []entry
}

type entry struct {
	Index, Term uint64
	Data        []byte
}

func main() {
	in, out := gob.NewDecoder(os.Stdin), gob.NewEncoder(os.Stdout)
	for {
		var h history
		if in.Decode(&h) != nil {
			return
		}
		snapshot, err := play(&h)
		if err == nil {
			err = out.Encode(snapshot)
		}
		if err != nil {
			log.Fatal(err)
		}
	}
}

// play applies the entries to a new state, which begins with the configuration that newMachine has, and returns its snapshot.
func play(h *history) ([]byte, error) {
	s := fsm.New()
	s.SetMembership(fsm.Membership{Index: 1, Voters: []string{"n1", "n2"}})
	var b bytes.Buffer
	for i, e := range h.Entries {
		if _, err := s.Apply(e.Index, e.Term, e.Data); err != nil {
			return nil, err
		}
		if h.Restore == 0 || (i+1)%h.Restore != 0 {
			continue
		}
		if _, err := s.Snapshot().WriteTo(&b); err != nil {
			return nil, err
		}
		var err error
		s, err = fsm.Restore(&b)
		if err != nil {
			return nil, err
		}
		b.Reset()
	}
	_, err := s.Snapshot().WriteTo(&b)
	return b.Bytes(), err
}
