package compat_test

import (
	"os/exec"
	"testing"
)

var ruby = &toolchain{
	name:    "ruby",
	prepare: prepareRuby,
	libraries: []library{
		{Name: "ruby-redis", Language: "Ruby", TokenCode: "ruby-redis"},
		{Name: "redlock-rb", Language: "Ruby", Spoken: true, Masters: true, TokenCode: "redlock-rb",
			Quirks: "Raise `redis_timeout` from 0.1 s. Set `extend_only_if_locked`, or an extension reacquires an expired lock, with a new token."},
	},
	snippets: []snippet{
		{Title: "Ruby's redis gem", File: "snippet/redis.rb", run: rubyRun},
	},
}

func prepareRuby(*testing.T) (runner, error) {
	if err := havePackages("ruby", "ruby"); err != nil {
		return nil, err
	}
	return func(args ...string) *exec.Cmd {
		return exec.Command("ruby", append([]string{"ruby/main.rb"}, args...)...)
	}, nil
}

func rubyRun(_ runner, file string) *exec.Cmd { return exec.Command("ruby", file) }
