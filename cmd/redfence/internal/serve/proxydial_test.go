package serve

import (
	"context"
	"errors"
	"net"
	"syscall"
	"testing"
	"time"

	"github.com/redfence/redfence/tests/bubble"
)

// TestConnectTriesAnotherPort: the packets of the first attempts are lost, and then the host answers.
func TestConnectTriesAnotherPort(t *testing.T) {
	for lost, want := range map[int]error{0: syscall.ECONNREFUSED, 2: syscall.ECONNREFUSED, 100: context.DeadlineExceeded} {
		bubble.Test(t, func(t *testing.T) {
			ctx, cancel := context.WithTimeout(t.Context(), 2*time.Second)
			defer cancel()
			attempts := 0
			_, err := connectSoon(ctx, func(ctx context.Context, _, _ string) (net.Conn, error) {
				attempts++
				if attempts > lost {
					return nil, syscall.ECONNREFUSED
				}
				<-ctx.Done()
				return nil, ctx.Err()
			}, "node:6379")
			if !errors.Is(err, want) || attempts != min(lost+1, 3) {
				t.Errorf("with %d lost attempts: %v after %d", lost, err, attempts)
			}
		})
	}
}
