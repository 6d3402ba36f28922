package supervisor

import (
	"reflect"
	"testing"
)

// TestLineage follows a job through the process tables of a system without subreapers.
func TestLineage(t *testing.T) {
	const self, command = 10, 11
	var l lineage
	l.follow(command)
	for _, step := range []struct {
		name  string
		table []process // pid, parent, group, start time
		want  map[int][]int
	}{
		{
			"descendants in any group, but no neighbour",
			[]process{{13, 12, 13, 1}, {command, self, command, 1}, {12, command, 12, 1}, {9, 1, 9, 1}, {14, 9, 9, 1}},
			map[int][]int{self: {command}, command: {12}, 12: {13}},
		},
		{
			"a known orphan, and an unknown one in the command's group",
			[]process{{13, 1, 13, 1}, {15, 1, command, 2}, {16, 13, 13, 2}},
			map[int][]int{self: {13, 15}, 13: {16}},
		},
		{"a reused PID", []process{{13, 1, 13, 3}, {16, 1, 13, 2}}, map[int][]int{self: {16}}},
		{"the command's PID is reused", []process{{command, 1, command, 4}}, map[int][]int{}},
	} {
		if got := l.update(step.table, self); !reflect.DeepEqual(got, step.want) {
			t.Errorf("%s: got %v, want %v", step.name, got, step.want)
		}
	}
}
