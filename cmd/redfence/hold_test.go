package main

import (
	"errors"
	"fmt"
	"testing"

	"github.com/redfence/redfence/client"
)

// TestOutcome: the status is the command's, and one line tells what else is to be told.
func TestOutcome(t *testing.T) {
	lost := fmt.Errorf("release: %w", client.ErrLost)
	silent := errors.New("release: no answer")
	ended := fmt.Errorf("the command was ended: %w", client.ErrExpired)
	for _, tt := range []struct {
		ended, released error
		code            int
		text            string
	}{
		{nil, silent, 0, "release: no answer"},
		{exitError{code: 3}, silent, 3, "release: no answer"},
		{nil, lost, 1, lost.Error()},
		{exitError{code: 3}, lost, 3, lost.Error()},
		{ended, lost, 1, ended.Error()},
		{ended, silent, 1, ended.Error()},
		{exitError{code: 127, err: errors.New("not there")}, silent, 127, "not there"},
	} {
		err := outcome(tt.ended, tt.released)
		if got := statusCode(err); got != tt.code || err.Error() != tt.text {
			t.Errorf("%v and %v: status %d, %q", tt.ended, tt.released, got, err)
		}
	}
	if outcome(nil, nil) != nil || outcome(exitError{code: 3}, nil) != error(exitError{code: 3}) {
		t.Error("what was released changes the outcome")
	}
}

func statusCode(err error) int {
	var exit exitError
	if errors.As(err, &exit) {
		return exit.code
	}
	return exitFailed
}
