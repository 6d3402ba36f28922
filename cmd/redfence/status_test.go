package main

import (
	"net"
	"testing"
	"time"
)

// TestSilentLeader: whoever looks at a cluster whose leader has just died sees soon what the others know.
func TestSilentLeader(t *testing.T) {
	ln, err := net.Listen("tcp", "127.0.0.1:0") // nobody accepts
	if err != nil {
		t.Fatal(err)
	}
	defer ln.Close()
	began := time.Now()
	if told := (operator{}).hear(t.Context(), ln.Addr().String()); told != nil {
		t.Errorf("it said %v", told)
	}
	if took := time.Since(began); took > operatorTimeout/2 {
		t.Errorf("asking took %v", took)
	}
}

// A node that has as many clients as it may is healthy: a restart would cut them off.
func TestFullNodeIsHealthy(t *testing.T) {
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer ln.Close()
	go func() {
		for {
			conn, err := ln.Accept()
			if err != nil {
				return
			}
			conn.Write([]byte("-ERR max number of clients reached\r\n"))
			conn.Close()
		}
	}()
	o := operator{addr: ln.Addr().String()}
	if err := o.check(t.Context(), false); err != nil {
		t.Errorf("the check failed: %v", err)
	}
}

// TestAnotherNodeAtTheAddress checks a member whose address leads to the node that was asked, as a published port does inside a container.
func TestAnotherNodeAtTheAddress(t *testing.T) {
	addr := nodeFor(t).addr
	self := (operator{}).hear(t.Context(), addr)["node"]
	for node, want := range map[any]bool{self: false, "dead": true} {
		m := map[any]any{"node": node, "client": addr}
		(operator{}).findSilent(t.Context(), map[any]any{"node": "asked", "members": []any{m}})
		if m["silent"] != want {
			t.Errorf("%v: silent is %v", node, m["silent"])
		}
	}
}
