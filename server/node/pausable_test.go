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

// startPausable starts a node with two shared ports.
func startPausable(t *testing.T) (addrs []string, setHung func(bool)) {
	addrs = freeport.Addrs(t, 2)
	redfencetest.Start(t, 1, func(cfg *node.Config) {
		configure := cfg.ConfigureReplica
		cfg.Listen, cfg.Seats = addrs, nil
		cfg.ConfigureReplica = func(r *replica.Config) {
			setHung = r.OnHungAlone
			if configure != nil {
				configure(r)
			}
		}
	})
	return addrs, setHung
}

// TestPortTakenDuringAStall checks that a node serves its other ports meanwhile, and listens again once the port is free.
func TestPortTakenDuringAStall(t *testing.T) {
	addrs, setHung := startPausable(t)
	setHung(true)
	other, err := net.Listen("tcp", addrs[0])
	if err != nil {
		t.Fatal(err)
	}
	setHung(false)
	for _, addr := range []string{addrs[1], addrs[0]} {
		conn := redis.NewClient(&redis.Options{Addr: addr, DialerRetries: 100})
		if err := errors.Join(conn.Incr(t.Context(), "c").Err(), conn.Close()); err != nil {
			t.Error(err)
		}
		other.Close()
	}
}

// TestPortsOfAHungNode checks that new connections are refused while open ones go on, that the port returns, and that the node can stop
// while its ports are closed.
func TestPortsOfAHungNode(t *testing.T) {
	addrs, setHung := startPausable(t)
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
