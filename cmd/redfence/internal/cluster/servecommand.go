package cluster

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/redfence/redfence/cmd/redfence/internal/operator"
	"github.com/redfence/redfence/cmd/redfence/internal/settings"
	"github.com/redfence/redfence/cmd/redfence/internal/terminal"
	"github.com/redfence/redfence/internal/address"
)

// The command line of `redfence serve` that cluster add and cluster replace print.

// advertiseFlags has the flag with the advertised addresses for each flag that opens a port.
var advertiseFlags = map[string]string{
	"listen": "advertise", "sentinel-listen": "sentinel-advertise", "seats": "seats-advertise", "http-listen": "http-advertise",
}

// readJoinSettings returns the settings that the node at --addr reports for new members.
func readJoinSettings(ctx context.Context, t operator.Target) (s settings.Join, err error) {
	const parameter = "join-settings"
	v, err := t.Do(ctx, "config", "get", parameter)
	if err != nil {
		return s, err
	}
	fields, _ := v.(map[any]any)
	value, _ := fields[parameter].(string)
	if value == "" {
		return s, errors.New(t.Addr + " runs a version that doesn't report them")
	}
	return s, json.Unmarshal([]byte(value), &s)
}

// serveCommand returns the command that starts a node without data.
func serveCommand(m *Member, join string, s *settings.Join) []string {
	line := []string{
		"redfence", "serve", "--node-id", m.Node, "--data-dir", "redfence-" + m.Node, "--listen", address.List(strings.Fields(m.Client)),
		"--seats", address.List(m.Seats), "--raft-listen", m.Raft, "--http-listen", address.List(strings.Fields(m.HTTP)), "--join", join,
	}
	if m.Client == "" { // it served only a unix socket
		line = append(line, "--unix-socket", "redfence-"+m.Node+".sock")
	}
	if m.Priority > 0 {
		line = append(line, fmt.Sprintf("--%s=%d", settings.PriorityFlag, m.Priority))
	}
	return append(line, flagsFor(m, s)...)
}

// priorityNote returns a line for a member whose priority is unknown, else "". A leader knows only those of nodes that have followed it.
func priorityNote(m *Member) string {
	if m.Priority >= 0 {
		return ""
	}
	return fmt.Sprintf("\nThe leader doesn't know the priority of %s. Add --%s if it had one.", terminal.Safe(m.Node), settings.PriorityFlag)
}

// settingsNote returns what a command needs beside its flags. unread is the reason why the other nodes' settings are unknown, or nil.
func settingsNote(command []string, s *settings.Join, unread error) string {
	if unread != nil {
		return "Add the flags for further addresses, certificates, users and secrets that the other nodes have. Their settings can't be read: " + terminal.Safe(unread.Error())
	}
	note := fmt.Sprintf("The settings are those of %s.", terminal.Safe(s.Node))
	hasFlag := func(suffix string) bool {
		return slices.ContainsFunc(command, func(arg string) bool {
			name, _, _ := strings.Cut(arg, "=")
			return strings.HasPrefix(name, "--") && strings.HasSuffix(name, suffix)
		})
	}
	switch {
	case hasFlag("-cert-file"):
		note += " The files must exist on the node's machine, and a certificate must name its host."
	case hasFlag("-file"):
		note += " The files must exist on the node's machine."
	}
	if lacked := missingFrom(command, s); len(lacked) > 0 {
		note += fmt.Sprintf("\n%s also has these settings. Put them into the command in place of any of the same name, with the addresses and paths of the node that joins:", terminal.Safe(s.Node))
		for _, arg := range lacked {
			note += "\n  " + terminal.Safe(terminal.ShellLine([]string{arg}))
		}
	}
	for _, name := range settings.StartFlags {
		if value, given := s.Own[name]; given {
			note += fmt.Sprintf("\nA node that joins doesn't need %s.", terminal.Safe("--"+name+"="+value))
		}
	}
	if value, given := s.Own[settings.PriorityFlag]; given && !hasFlag(settings.PriorityFlag) {
		note += fmt.Sprintf("\n%s has %s. The node that joins has 0, unless you add the flag.", terminal.Safe(s.Node), terminal.Safe("--"+settings.PriorityFlag+"="+value))
	}
	if len(s.Environment) > 0 {
		note += fmt.Sprintf("\nFirst set %s as on %s.", terminal.Safe(strings.Join(s.Environment, " and ")), terminal.Safe(s.Node))
	}
	return note
}

// flagsFor returns the settings as arguments of serve for a member.
func flagsFor(m *Member, s *settings.Join) (args []string) {
	secured := slices.ContainsFunc(append([]string{m.Client, m.HTTP}, m.Seats...), address.HasTLS)
	for _, name := range slices.Sorted(maps.Keys(s.Flags)) {
		value := s.Flags[name]
		if strings.HasPrefix(name, "tls-") && !secured { // only the first address of a member is known
			continue
		}
		if slices.Contains(settings.OwnFileFlags, name) {
			value = renamed(value, s.Node, m.Node)
		}
		args = append(args, "--"+name+"="+value)
	}
	return args
}

// missingFrom returns the settings that an operator has to add to a command, as arguments with the values of s.
func missingFrom(command []string, s *settings.Join) (args []string) {
	for _, name := range settings.AddressFlags {
		value, given := s.Own[name]
		printed, has := valueIn(command, name)
		advertised := s.Own[advertiseFlags[name]] != "" // the command has the advertised address instead
		if given && value != "none" && (!has || advertised || !servesAlike(value, printed)) {
			args = append(args, "--"+name+"="+value)
		}
	}
	for _, name := range slices.Sorted(maps.Keys(s.Flags)) {
		if _, has := valueIn(command, name); !has {
			args = append(args, "--"+name+"="+s.Flags[name])
		}
	}
	return args
}

// valueIn returns the value of a flag in a command of serveCommand.
func valueIn(command []string, name string) (value string, has bool) {
	for i, arg := range command {
		if arg == "--"+name && i+1 < len(command) {
			return command[i+1], true
		}
		value, has = strings.CutPrefix(arg, "--"+name+"=")
		if has {
			return value, true
		}
	}
	return "", false
}

// servesAlike reports whether two lists of addresses differ only as those of two nodes do: not in their length, in TLS, or in listening
// on all interfaces.
func servesAlike(a, b string) bool {
	return slices.EqualFunc(strings.Split(a, ","), strings.Split(b, ","), func(a, b string) bool {
		return (a == "none") == (b == "none") && address.HasTLS(a) == address.HasTLS(b) && address.IsWildcard(a) == address.IsWildcard(b)
	})
}

// renamed returns the path of a node's file for another node: n1.crt becomes n3.crt, and n1/tls.crt becomes n3/tls.crt.
func renamed(path, from, to string) string {
	word := regexp.MustCompile(`(^|[^A-Za-z0-9])` + regexp.QuoteMeta(from) + `($|[^A-Za-z0-9])`)
	parts := strings.Split(path, "/")
	for i := len(parts) - 1; i >= max(len(parts)-2, 0); i-- {
		if at := word.FindStringSubmatchIndex(parts[i]); at != nil {
			parts[i] = parts[i][:at[3]] + to + parts[i][at[4]:]
			break
		}
	}
	return strings.Join(parts, "/")
}
