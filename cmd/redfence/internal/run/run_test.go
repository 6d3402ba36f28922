package run

import (
	"errors"
	"fmt"
	"testing"

	"github.com/redfence/redfence/client"
	"github.com/redfence/redfence/cmd/redfence/internal/exit"
)

// TestOutcome: the status is the command's, and one line tells what else is to be told.
func TestOutcome(t *testing.T) {
	lost := fmt.Errorf("release: %w", client.ErrLost)
	silent := errors.New("release: no answer")
	ended := fmt.Errorf("the command was terminated: %w", client.ErrExpired)
	for _, tt := range []struct {
		ended, released error
		code            int
		text            string
	}{
		{nil, silent, 0, "release: no answer"},
		{exit.Error{Status: 3}, silent, 3, "release: no answer"},
		{nil, lost, 1, lost.Error()},
		{exit.Error{Status: 3}, lost, 3, lost.Error()},
		{ended, lost, 1, ended.Error()},
		{ended, silent, 1, ended.Error()},
		{exit.Error{Status: 127, Err: errors.New("not there")}, silent, 127, "not there"},
	} {
		err := outcome(tt.ended, tt.released)
		if got := exit.StatusOf(err); got != tt.code || err.Error() != tt.text {
			t.Errorf("%v and %v: status %d, %q", tt.ended, tt.released, got, err)
		}
	}
	if outcome(nil, nil) != nil || outcome(exit.Error{Status: 3}, nil) != error(exit.Error{Status: 3}) {
		t.Error("what was released changes the outcome")
	}
}
