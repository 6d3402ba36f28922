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
			Quirks: "it never falls back from EVALSHA: rescue `Redis::CommandError` that begins with NOSCRIPT and send EVAL"},
		{Name: "redlock-rb", Language: "Ruby", Spoken: true, Masters: true, TokenCode: "redlock-rb", Token: "`lock` returns `lock_info`. Without `extend_only_if_locked` an extension takes an expired lock again, with a new token",
			Quirks: "gives a server 0.1 s to answer: set `redis_timeout` higher; its release looks at no answer"},
	},
	snippets: []snippet{
		{Title: "The gem redis", Install: "gem install redis", File: "snippet/redis.rb", run: rubyRun},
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
