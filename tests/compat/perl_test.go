package compat_test

import (
	"os/exec"
	"testing"
)

var perl = &toolchain{
	name:    "perl",
	prepare: preparePerl,
	libraries: []library{
		{Name: "Redis.pm", Language: "Perl", TokenCode: "redis-pm",
			Quirks: "it never falls back from EVALSHA: it dies with NOSCRIPT in the message"},
		{Name: "Redis::DistLock", Language: "Perl", Spoken: true, Masters: true, TokenCode: "redis-distlock",
			Token:  "read it before any extension",
			Quirks: "its extension takes the lock from whoever has it, so that the expiry case doesn't ask the former holder; votes of a failed try stay until they run out; its release dies at a master that has died since `new`"},
	},
	snippets: []snippet{
		{Title: "The module Redis", File: "snippet/redis.pl", run: perlRun},
	},
}

func preparePerl(*testing.T) (runner, error) {
	if err := havePackages("perl", "perl"); err != nil {
		return nil, err
	}
	return func(args ...string) *exec.Cmd {
		return exec.Command("perl", append([]string{"perl/main.pl"}, args...)...)
	}, nil
}

func perlRun(_ runner, file string) *exec.Cmd { return exec.Command("perl", file) }
