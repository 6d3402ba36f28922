package transport

import (
	"bytes"
	"io"
	"testing"
	"testing/synctest"

	"github.com/redfence/redfence/tests/bubble"
)

// TestUnreadSnapshot checks that no goroutine is left if a node closes before raft has read a snapshot. The bubble would
// report one.
func TestUnreadSnapshot(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		body := bytes.NewReader(make([]byte, 3*rpcBuffer))
		a := newSnapshotReader(body)
		synctest.Wait()
		a.discard()
		<-a.end
		if body.Len() > 0 {
			t.Errorf("%d bytes are left on the connection", body.Len())
		}
	})
}

// TestSnapshotReader checks that a snapshot reader returns all bytes in order, and then the end.
func TestSnapshotReader(t *testing.T) {
	sent := make([]byte, 3*rpcBuffer+7)
	for i := range sent {
		sent[i] = byte(i / 251)
	}
	a := newSnapshotReader(bytes.NewReader(sent))
	if got, err := io.ReadAll(a); err != nil || !bytes.Equal(got, sent) {
		t.Errorf("%d of %d bytes arrived: %v", len(got), len(sent), err)
	}
	<-a.end
}
