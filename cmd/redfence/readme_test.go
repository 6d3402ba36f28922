package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/redis/go-redis/v9"

	"github.com/redfence/redfence/server/redfencetest"
)

// TestReadmeQuickStart: what the README shows is what a new node answers.
func TestReadmeQuickStart(t *testing.T) {
	data, err := os.ReadFile("../../README.md")
	if err != nil {
		t.Fatal(err)
	}
	client := redis.NewClient(&redis.Options{Addr: redfencetest.Start(t, 1).Addr()})
	defer client.Close()
	lines := 0
	for line := range strings.Lines(string(data)) {
		shown, want, ok := strings.Cut(strings.TrimSpace(line), "#")
		command, ok2 := strings.CutPrefix(shown, "redis-cli ")
		if !ok || !ok2 || strings.HasPrefix(command, "-p") {
			continue
		}
		lines++
		got, want := shownByCLI(client, strings.Fields(command)), strings.TrimSpace(want)
		if isToken := strings.HasPrefix(command, "LOCK.TOKEN"); isToken && len(got) == len(want) && got > want {
			continue // tokens of a later cluster are higher
		}
		if got != want {
			t.Errorf("redis-cli %s: got %s, the README says %s", command, got, want)
		}
	}
	if held := shownByCLI(client, []string{"DBSIZE"}); held != "(integer) 0" {
		t.Errorf("the commands leave locks for which the README's programs would wait: %s", held)
	}
	if lines < 3 {
		t.Errorf("the README shows %d commands", lines)
	}
}

// shownByCLI spells an answer as redis-cli does on a terminal.
func shownByCLI(client *redis.Client, words []string) string {
	args := make([]any, len(words))
	for i, w := range words {
		args[i] = w
	}
	v, err := client.Do(context.Background(), args...).Result()
	switch {
	case errors.Is(err, redis.Nil):
		return "(nil)"
	case err != nil:
		return "(error) " + err.Error()
	}
	if n, ok := v.(int64); ok {
		return fmt.Sprintf("(integer) %d", n)
	}
	return fmt.Sprint(v)
}
