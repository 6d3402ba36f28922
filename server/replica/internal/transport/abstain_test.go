package transport

import (
	"errors"
	"testing"

	"github.com/hashicorp/raft"
)

// TestAbstainingNodeRefusesElections checks that raft gets no call that would make it vote or take over.
func TestAbstainingNodeRefusesElections(t *testing.T) {
	stopped := make(chan struct{})
	close(stopped) // a call that passes ends with another error
	trans := newTransport(Config{Raft: longLog{}, Abstains: func() bool { return true }, Stop: stopped})
	for _, call := range []any{new(raft.RequestVoteRequest), new(raft.RequestPreVoteRequest), new(raft.TimeoutNowRequest)} {
		if err := trans.call(call, nil).Error; !errors.Is(err, errAbstains) {
			t.Errorf("%T: %v", call, err)
		}
	}
	if err := trans.call(new(raft.AppendEntriesRequest), nil).Error; errors.Is(err, errAbstains) {
		t.Error("the node takes no entries")
	}
}
