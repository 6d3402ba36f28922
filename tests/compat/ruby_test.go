package compat_test

import (
	"os/exec"
	"testing"
)

var ruby = &toolchain{
	name:    "ruby",
	prepare: prepareRuby,
	libraries: []library{
		{Name: "ruby-redis", Language: "Ruby", TokenCode: "ruby-redis",
			Quirks: "It doesn't fall back from `EVALSHA`: rescue a `Redis::CommandError` that begins with `NOSCRIPT`, and send `EVAL`."},
		{Name: "redlock-rb", Language: "Ruby", Spoken: true, Masters: true, TokenCode: "redlock-rb", Token: "`lock_info` is the result of `lock`. Without `extend_only_if_locked`, an extension reacquires an expired lock, with a new token.",
			Quirks: "Raise `redis_timeout`: the default is 0.1 s. " + silentRelease},
	},
	snippets: []snippet{
		{Title: "Ruby's redis gem", Install: "gem install redis", File: "snippet/redis.rb", run: rubyRun},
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
