package model

import (
	"fmt"
	"reflect"
	"testing"
	"time"

	"github.com/redfence/redfence/fsm/reply"
	"github.com/redfence/redfence/server/replica"
)

func pairs(fields map[string]reply.Value) reply.Value {
	v := reply.Pairs()
	for name, value := range fields {
		v.Elems = append(v.Elems, reply.String(name), value)
	}
	return v
}

func TestStates(t *testing.T) {
	type fields = map[string]reply.Value
	text, one := reply.String, reply.Integer(1)
	reserved, holder := pairs(fields{"offered": one}), pairs(fields{"token": one})
	for _, c := range []struct {
		fields fields
		want   State
	}{
		{nil, Free},
		{fields{"type": text("string"), "owner": text("")}, Held},
		{fields{"type": text("string"), "owner": reply.Null}, Value},
		{fields{"type": text("hash"), "pttl": one}, Held},
		{fields{"type": text("hash"), "pttl": reply.Integer(-1)}, Value},
		{fields{"type": text("list"), "pttl": one}, Value},
		{fields{"type": text("string"), "owner": text("a"), "through": text("seat ports")}, Undecided},
		{fields{"type": text("string"), "owner": text("a"), "through": text("seat ports"), "token": one}, Held},
		{fields{"type": text("lock"), "mode": text("delay"), "holders": reply.List()}, Delayed},
		{fields{"type": text("lock"), "holding": one, "holders": reply.List(reserved)}, Reserved},
		{fields{"type": text("lock"), "holding": reply.Integer(2), "holders": reply.List(reserved, holder)}, Held},
	} {
		if got := ParseLock(pairs(c.fields)).State(); got != c.want {
			t.Errorf("%v: got %s, want %s", c.fields, got, c.want)
		}
	}
}

func TestMembersRoundTrip(t *testing.T) {
	members := []replica.MemberStatus{
		{Node: "n1", Voter: true, Leader: true, Raft: "a:1", Client: "a:2", Seats: []string{"a:3", "a:4"}, HTTP: "tls://a:5", Version: "v1"},
		{Node: "n2", Lag: 7, Heard: 3 * time.Second, Priority: 5},
		{Node: "n3", Voter: true, Lag: -1, Heard: -1, Priority: -1, HTTP: "c:5"},
	}
	got := ParseMembers(MemberList(members))
	for i, want := range []string{"leader false https://a:5/", "no vote true ", "follower false http://c:5/"} {
		m := got[i]
		if !reflect.DeepEqual(replica.MemberStatus(m), members[i]) || fmt.Sprintf("%s %t %s", m.Role(), m.IsSilent(), m.ConsoleURL()) != want {
			t.Errorf("got %+v, want %+v and %q", m, members[i], want)
		}
	}
}
