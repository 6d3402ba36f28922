package compat_test

import (
	"os/exec"
	"testing"
)

var perl = &toolchain{
	name:    "perl",
	prepare: preparePerl,
	libraries: []library{
		{Name: "Redis.pm", Language: "Perl", TokenCode: "redis-pm"},
		{Name: "Redis::DistLock", Language: "Perl", Spoken: true, Masters: true, TokenCode: "redis-distlock",
			Token:  "Read the token before any extension.",
			Quirks: "An extension overwrites another holder's lock."},
	},
	snippets: []snippet{
		{Title: "Perl's Redis module", File: "snippet/redis.pl", run: perlRun},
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
