package statemachine

import (
	"testing"
	"time"

	"github.com/redfence/redfence/tests/bubble"
)

// slowWriter takes this time for each write.
type slowWriter time.Duration

func (w slowWriter) Write(p []byte) (int, error) {
	time.Sleep(time.Duration(w))
	return len(p), nil
}

// TestSnapshotPauses checks that the writer of a snapshot pauses for half of the time, but not for long after a slow write.
func TestSnapshotPauses(t *testing.T) {
	for _, c := range []struct{ write, want time.Duration }{
		{writeTurn / 4, 8 * writeTurn / 4 * 2},
		{2 * writeTurn, 8 * 4 * writeTurn},
		{time.Second, 8 * (time.Second + pauseMax)},
	} {
		bubble.Test(t, func(t *testing.T) {
			began := time.Now()
			w := &pausingWriter{to: slowWriter(c.write), since: began}
			for range 8 {
				if n, err := w.Write(make([]byte, 10)); n != 10 || err != nil {
					t.Fatal(n, err)
				}
			}
			if took := time.Since(began); took != c.want {
				t.Errorf("eight writes of %v took %v, want %v", c.write, took, c.want)
			}
			stop := make(chan struct{})
			close(stop)
			began, w.stop = time.Now(), stop
			w.Write(nil)
			if time.Since(began) != c.write {
				t.Errorf("a write of %v took %v while the node closes", c.write, time.Since(began))
			}
		})
	}
}
