package node_test

import (
	"errors"
	"net"
	"syscall"
	"testing"

	"github.com/redis/go-redis/v9"

	"github.com/redfence/redfence/server/node"
	"github.com/redfence/redfence/server/redfencetest"
	"github.com/redfence/redfence/server/replica"
	"github.com/redfence/redfence/tests/freeport"
)

// TestPortsOfAHungNode checks that new connections are refused while open ones go on, that the port returns, and that the node can stop
// while its ports are closed.
func TestPortsOfAHungNode(t *testing.T) {
	var setHung func(bool)
	addrs := freeport.Addrs(t, 1)
	redfencetest.Start(t, 1, func(cfg *node.Config) {
		configure := cfg.ConfigureReplica
		cfg.Listen, cfg.Seats = addrs, nil
		cfg.ConfigureReplica = func(r *replica.Config) {
			if setHung = r.OnHungAlone; configure != nil {
				configure(r)
			}
		}
	})
	for range 3 {
		setHung(false)
		conn := redis.NewClient(&redis.Options{Addr: addrs[0]})
		before := conn.Ping(t.Context()).Err()
		setHung(true)
		if err := errors.Join(before, conn.Ping(t.Context()).Err(), conn.Close()); err != nil {
			t.Fatal(err)
		}
		if _, err := net.Dial("tcp", addrs[0]); !errors.Is(err, syscall.ECONNREFUSED) {
			t.Fatalf("a new connection returned %v, want a refusal", err)
		}
	}
}
