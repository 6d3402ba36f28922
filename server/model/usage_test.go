package model

import (
	"fmt"
	"reflect"
	"testing"
)

// TestHeaviest: among many users the first four are the causes of the four kinds of shortage, and nothing is lost from the sums.
func TestHeaviest(t *testing.T) {
	u := Usage{Nodes: 3}
	for i := range 500 {
		u.Users = append(u.Users, UserUsage{User: fmt.Sprint("u", i), Memory: 1000, MaxMemory: 1 << 20, Connections: 10, NodeConnections: 4, MaxClients: 100})
	}
	causes := []UserUsage{
		{User: "keys", Memory: 1 << 30, Deleted: true}, {User: "full", Memory: 999, MaxMemory: 1024},
		{User: "pool", Memory: 2, Connections: 9000}, {User: "small", Memory: 1, Connections: 2, NodeConnections: 2, MaxClients: 2},
	}
	u.Users = append(u.Users, causes...)
	back := ParseUsage(u.Reply())
	if got, want := back.Heaviest(4), append(causes, UserUsage{User: OtherUsers, Memory: 500_000, Connections: 5000}); !reflect.DeepEqual(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
	idle := Usage{Users: []UserUsage{{User: "a"}, {User: "b"}}}
	if got := idle.Heaviest(4); !reflect.DeepEqual(got, idle.Users) {
		t.Errorf("got %v", got)
	}
}
