package server

import (
	"strings"
	"testing"

	"github.com/redfence/redfence/fsm"
	"github.com/redfence/redfence/server/internal/catalog"
)

// Each front-end row has a handler and each handler a row. A container's row has none, since its subcommands have.
func TestFrontEndRowsHaveHandlers(t *testing.T) {
	rows := map[string]bool{}
	for _, spec := range fsm.Table() {
		if spec.Where != fsm.FrontEnd {
			continue
		}
		rows[spec.Name] = true
		family, _ := catalog.Select([]string{spec.Name})
		container := len(family) > 1 && !strings.Contains(spec.Name, "|") && spec.Name != "command"
		if (frontEnd[spec.Name].run != nil) == container {
			t.Errorf("row %q: container %v, handler %v", spec.Name, container, !container)
		}
	}
	for name := range frontEnd {
		if !rows[name] {
			t.Errorf("handler %q has no row of the front end", name)
		}
	}
}

// Every absent command is answered with an error that drivers take for an
// unknown command, or with the one that Redis has for it; the connection goes on.
func TestAbsentCommandsAreRefused(t *testing.T) {
	ts := serveFake(t, Config{})
	p := dial(t, ts.addr)
	for _, spec := range fsm.Table() {
		if spec.Where != fsm.Absent {
			continue
		}
		got := p.do(strings.ReplaceAll(spec.Name, "|", " ") + " a b c")
		if !strings.HasPrefix(got, "-ERR unknown command '") && spec.Name != "debug" {
			t.Errorf("%s: %q", spec.Name, got)
		}
	}
	p.want("DEBUG SLEEP 1", "-ERR DEBUG command not allowed. Redfence doesn't implement it, and no setting enables it.\r\n")
	p.want("PING", "+PONG\r\n")
}

// What a driver learns from COMMAND must be the table.
func TestCommandTellsTheTable(t *testing.T) {
	ts := serveFake(t, Config{})
	p := dial(t, ts.addr)
	p.want("COMMAND GETKEYS SET a b", "*1\r\n$1\r\na\r\n")
	p.want("COMMAND GETKEYS EVAL x 2 a b c", "*2\r\n$1\r\na\r\n$1\r\nb\r\n")
	p.want("COMMAND GETKEYS PING x", "-ERR The command has no key arguments\r\n")
	p.want("COMMAND GETKEYS NOSUCH a", "-ERR Invalid command specified\r\n")
	p.want("COMMAND INFO nosuch", "*1\r\n$-1\r\n")
	p.want("COMMAND LIST FILTERBY PATTERN psub*", "*1\r\n$10\r\npsubscribe\r\n")
	if got := p.do("COMMAND INFO _watch xadd"); got != "*2\r\n$-1\r\n$-1\r\n" {
		t.Errorf("rows that are not for clients show: %q", got)
	}
	if got := p.do("COMMAND DOCS set"); !strings.HasPrefix(got, "*2\r\n$3\r\nset\r\n*8\r\n$7\r\nsummary\r\n") {
		t.Errorf("COMMAND DOCS set: %q", got)
	}
	p.do("HELLO 3")
	if got := p.do("COMMAND DOCS set"); !strings.HasPrefix(got, "%1\r\n$3\r\nset\r\n%4\r\n") {
		t.Errorf("COMMAND DOCS set in RESP3: %q", got)
	}
}

// A command of clusterRows is found, refused and described like one of package fsm's.
func TestClusterRowsAreCommands(t *testing.T) {
	ts := serveFake(t, Config{})
	p := dial(t, ts.addr)
	p.want("REDFENCE TRANSFER", "$2\r\nn1\r\n")
	p.want("redfence transfer n2 n3", "-ERR syntax error\r\n")
	p.want("REDFENCE NOSUCH", "-ERR unknown subcommand 'NOSUCH'. Try REDFENCE HELP.\r\n")
	p.want("COMMAND LIST FILTERBY PATTERN redfence|tr*", "*1\r\n$17\r\nredfence|transfer\r\n")
	if got := p.do("REDFENCE HELP"); !strings.Contains(got, "TRANSFER [node]") {
		t.Errorf("help leaves it out: %q", got)
	}
	p.want("MULTI", "+OK\r\n")
	if got := p.do("REDFENCE TRANSFER"); !strings.HasPrefix(got, "-ERR") {
		t.Errorf("in a MULTI: %q", got)
	}
}
