//go:build !386 && !s390x && !race

package direct_test

import (
	"io"
	"testing"
	"time"
)

func TestTryWriteNeverWaits(t *testing.T) {
	c, peer := pair(t)
	try := c.(interface{ TryWrite([]byte) int }).TryWrite
	if err := c.SetWriteDeadline(time.Unix(1, 0)); err != nil {
		t.Fatal(err)
	}
	b := make([]byte, 64<<20) // more than a socket holds
	written := try(b)
	if err := c.Close(); err != nil {
		t.Fatal(err)
	}
	read, err := io.Copy(io.Discard, peer)
	if err != nil || written == 0 || written == len(b) || read != int64(written) {
		t.Errorf("wrote %d bytes and read %d: %v", written, read, err)
	}
	if n := try(b); n != 0 {
		t.Errorf("a closed socket took %d bytes", n)
	}
}
