package main

import (
	"context"
	"regexp"
	"strings"

	"github.com/gomodule/redigo/redis"
)

// The commands that read the token of a replayed library. The words key and owner stand for the lock's.
var (
	byOwner = words(
		// token-begin command
		"LOCK.TOKEN key owner",
		// token-end
	)
	// The owner is the value of a field, which LOCK.TOKEN doesn't match.
	byAcquirer = words(
		// token-begin queued-locks
		`EVAL "return redis.call('HGET', KEYS[1], 'acq_id') == ARGV[1] and redis.call('LOCK.TOKEN', KEYS[1])" 1 key owner`,
		// token-end
	)
)

// words splits a command at the spaces outside double quotes.
func words(command string) []string {
	return regexp.MustCompile(`"[^"]*"|\S+`).FindAllString(command, -1)
}

// withToken gives the dialect the command that reads its token.
func (d *dialect) withToken(command []string) *dialect {
	d.tokenCommand = command
	return d
}

func (l *spokenLocker) token(context.Context) (int64, error) {
	if l.tokenCommand == nil {
		return 0, errNone
	}
	var args []any
	for _, word := range l.tokenCommand[1:] {
		switch word {
		case "key":
			args = append(args, l.keys()[0])
		case "owner":
			args = append(args, l.value)
		default:
			args = append(args, strings.Trim(word, `"`))
		}
	}
	c := l.masters[0].Get()
	defer c.Close()
	return redis.Int64(c.Do(l.tokenCommand[0], args...))
}
