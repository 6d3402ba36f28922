package server

import (
	"log/slog"
	"strings"
	"testing"
)

// TestMissingCommandsAreLogged checks that a missing command gives one warning with its client and without its arguments, and a probe none.
func TestMissingCommandsAreLogged(t *testing.T) {
	const script = `EVAL "return redis.call(ARGV[1], 'secret')" 0 `
	for commands, want := range map[string]string{
		"XADD secret * a b":                    "command=xadd",
		"FUNCTION LOAD secret":                 `command="function load"`,
		`JSON.SET " script: secret";FT.SEARCH`: "command=json.set",
		"MULTI;SETBIT secret 1 1;EXEC":         "command=setbit",
		script + "PFADD":                       `command=pfadd script="`,
		script + "JSON.GET":                    "on @user_script:1",
		"MULTI;" + script + "XLEN;EXEC":        "command=xlen",

		"CLIENT MAINT_NOTIFICATIONS on;CLIENT CAPA redirect;GET":        "",
		"CLIENT SETINFO LIB-NAME SE.Redis;SENTINEL MASTERS":             "",
		`EVAL "redis.pcall('xlen', 'k') return 1" 0;DEBUG PROTOCOL map`: "",
	} {
		var log lines
		c := dial(t, serveFake(t, Config{Log: slog.New(slog.NewTextHandler(&log, nil))}).addr)
		for command := range strings.SplitSeq("CLIENT SETNAME worker;"+commands+";"+commands, ";") {
			c.do(command)
		}
		got := log.String()
		if strings.Count(got, "client_name=worker") != min(len(want), 1) || !strings.Contains(got, want) || strings.Contains(got, "secret") {
			t.Errorf("%s: want %q in the log:\n%s", commands, want, got)
		}
	}
}
