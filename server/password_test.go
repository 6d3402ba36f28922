package server

import (
	"bytes"
	"context"
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/redfence/redfence/server/internal/auth"
	"github.com/redfence/redfence/server/replica"
	"github.com/redfence/redfence/tests/bubble"
)

// clusterFake is a Backend whose cluster has other nodes.
type clusterFake struct {
	*fake
	others []*Server
}

func (b *clusterFake) Survey(_ context.Context, question string) (answers []string, err error) {
	for _, s := range b.others {
		answers = append(answers, s.Surveyed(question))
	}
	return answers, nil
}

// A node that asks for another password than the others says so, and what it tells of its own is a byte.
func TestOtherPasswordIsNoticed(t *testing.T) {
	var others []*Server
	for i, c := range []struct{ password, warns string }{{"secret", ""}, {"secret", ""}, {"other", "[n1 n2]"}, {"", "[n1 n2 n3]"}} {
		var log bytes.Buffer
		s, err := New(&clusterFake{newFake(t), others}, Config{
			NodeID: "n" + string(rune('1'+i)), Password: c.password, Log: slog.New(slog.NewTextHandler(&log, nil)),
		})
		if err != nil {
			t.Fatal(err)
		}
		if told := s.Surveyed(auth.PasswordQuery); told != "" {
			t.Errorf("before it has compared it tells %q", told)
		}
		s.ComparePasswords(t.Context())
		if warns := strings.Contains(log.String(), "password differs"); warns != (c.warns != "") || !strings.Contains(log.String(), c.warns) {
			t.Errorf("password %q: %q, want %q", c.password, log.String(), c.warns)
		}
		if told := s.Surveyed(auth.PasswordQuery); len(told) > 32 {
			t.Errorf("it tells %d bytes: %q", len(told), told)
		}
		others = append(others, s)
	}
}

// leaderlessFake is a Backend that refuses a number of surveys at once.
type leaderlessFake struct {
	*fake
	refusals int
}

func (b *leaderlessFake) Survey(context.Context, string) ([]string, error) {
	b.refusals--
	if b.refusals >= 0 {
		return nil, replica.ErrNoLeader
	}
	return nil, nil
}

func TestPasswordCheckPausesWithoutALeader(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		a, began := auth.New(t.Context(), &leaderlessFake{newFake(t), 100}, auth.Config{}), time.Now()
		a.ComparePasswords(t.Context(), "c")
		if time.Since(began) < time.Second {
			t.Errorf("100 attempts took %v", time.Since(began))
		}
	})
}
