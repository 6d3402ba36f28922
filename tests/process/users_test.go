package process_test

import (
	"strconv"
	"strings"
	"testing"

	"github.com/redis/go-redis/v9"

	"github.com/redfence/redfence/tests/internal/process"
)

// TestUsersOfTheCluster checks that a user that one node has defined logs in on every other node at once, survives the loss of the leader
// and a restart of all nodes, and loses a right on all nodes together.
func TestUsersOfTheCluster(t *testing.T) {
	t.Parallel()
	c := process.Start(t, 3)
	as := func(n *process.Node, command ...any) (string, error) {
		client := redis.NewClient(&redis.Options{Addr: n.Client, Username: "team", Password: "secret", MaxRetries: -1})
		defer client.Close()
		return client.Do(t.Context(), command...).Text()
	}
	leader := c.Leader()
	others := c.Others(leader)
	define := func(rules ...any) {
		t.Helper()
		if err := others[0].Redis().Do(t.Context(), append([]any{"ACL", "SETUSER", "team"}, rules...)...).Err(); err != nil {
			t.Fatal(err)
		}
	}
	define("on", ">secret", "~team:*", "+@lock")
	for _, n := range c.Nodes {
		if _, err := as(n, "SET", "team:"+n.ID, "1"); err != nil {
			t.Errorf("%s: %v", n.ID, err)
		}
		if _, err := as(n, "SET", "other", "1"); err == nil || !strings.HasPrefix(err.Error(), "NOPERM") {
			t.Errorf("%s let it write another team's key: %v", n.ID, err)
		}
	}
	leader.Kill()
	process.Until(t, "the user is served without the old leader", func() bool {
		_, err := as(others[1], "SET", "team:a", "1")
		return err == nil
	})
	for _, n := range others {
		n.Kill()
	}
	for _, n := range c.Nodes {
		n.Start()
	}
	c.Ready()
	define("-set")
	for _, n := range c.Nodes {
		if _, err := as(n, "SET", "team:a", "2"); err == nil || !strings.HasPrefix(err.Error(), "NOPERM") {
			t.Errorf("%s lets it write after the right was taken away: %v", n.ID, err)
		}
	}
}

// TestManyUsersThroughAFollower checks that a change of the users doesn't wait for the empty message of an idle leader, which takes up to
// a second: the client's timeout is too short for 40 of those.
func TestManyUsersThroughAFollower(t *testing.T) {
	t.Parallel()
	c := process.Start(t, 3)
	pipe := c.Others(c.Leader())[0].Redis().Pipeline()
	for i := range 40 {
		pipe.Do(t.Context(), "ACL", "SETUSER", "team"+strconv.Itoa(i), "on", ">secret", "+@lock")
	}
	_, err := pipe.Exec(t.Context())
	check(t, err)
}
