package main

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/redfence/redfence/client"
	"github.com/redfence/redfence/tests/bubble"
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

// TestWaitIsKept checks that a node that leaves requests unanswered makes a wait hardly longer than --wait.
func TestWaitIsKept(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		node, stop := context.WithCancel(t.Context())
		defer stop()
		c, err := client.Open(client.Options{Addresses: []string{"node:6379"}, Dial: func(context.Context, string, string) (net.Conn, error) {
			ours, theirs := net.Pipe()
			go leaveUnanswered(theirs)
			context.AfterFunc(node, func() { theirs.Close() })
			return ours, nil
		}})
		if err != nil {
			t.Fatal(err)
		}
		defer c.Close()
		h := hold{ttl: holdTTLDefault, grace: graceMax, waits: true, wait: time.Second}
		began := time.Now()
		_, err = h.acquire(t.Context(), c, "door", nil)
		if took := time.Since(began); took < h.wait || took > h.wait+reasonMax {
			t.Errorf("it gave up after %v, want %v and up to %v more", took, h.wait, reasonMax)
		}
		if !errors.Is(err, errNoAnswer) {
			t.Errorf("got %v", err)
		}
	})
}

// leaveUnanswered is a node that answers nothing about locks.
func leaveUnanswered(conn net.Conn) {
	defer conn.Close()
	f := lockFeed{conn: conn, in: bufio.NewReader(conn)}
	for {
		words, err := f.read()
		if err != nil {
			return
		}
		answer := "+OK\r\n"
		switch strings.ToLower(words[0]) {
		case "hello":
			answer = "%1\r\n+proto\r\n:3\r\n"
		case "lock.acquire", "exists", "time":
			continue
		}
		if _, err := io.WriteString(conn, answer); err != nil {
			return
		}
	}
}
