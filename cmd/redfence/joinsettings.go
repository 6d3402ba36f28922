package main

import (
	"context"
	"encoding/json"
	"errors"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/spf13/pflag"

	"github.com/redfence/redfence/server/secure"
)

// joinSettings are the settings of a node that a new member needs, too. A node reports them by CONFIG GET, and cluster add and
// replace print them. They name files and variables, and contain no secret.
type joinSettings struct {
	Node        string            `json:"node"`
	Flags       map[string]string `json:"flags"`       // values by name, without defaults
	Own         map[string]string `json:"own"`         // the same for addressFlags and startFlags, which no other node can copy
	Environment []string          `json:"environment"` // names of the variables with secrets
}

var (
	// identityFlags have a value of their own in every printed command.
	identityFlags = []string{"node-id", "data-dir", "join"}
	// addressFlags say where one node is. Of the other members it knows only one address for each port.
	addressFlags = []string{
		"listen", "unix-socket", "seats", "seats-advertise", "raft-listen", "raft-advertise", "advertise",
		"sentinel-listen", "sentinel-advertise", "http-listen", "http-advertise",
	}
	// startFlags create a cluster or replace its users, which a node that joins must not do.
	startFlags = []string{"cluster", "token-floor", "acl-replace"}
	// ownFileFlags name files that may differ between nodes.
	ownFileFlags = []string{"tls-cert-file", "tls-key-file", "raft-tls-cert-file", "raft-tls-key-file", "audit-log"}
)

// joinSettings returns the node's joinSettings as JSON.
func (c *config) joinSettings() string {
	bound, fs := defaultConfig(), pflag.NewFlagSet("", pflag.ContinueOnError)
	bound.bind(fs)
	bound = *c
	s := joinSettings{Node: c.NodeID, Flags: map[string]string{}, Own: map[string]string{}}
	fs.VisitAll(func(f *pflag.Flag) {
		value := f.Value.String()
		if value == f.DefValue || slices.Contains(identityFlags, f.Name) {
			return
		}
		if slices.Contains(addressFlags, f.Name) || slices.Contains(startFlags, f.Name) {
			s.Own[f.Name] = value
			return
		}
		if strings.HasSuffix(f.Name, "-file") || slices.Contains(ownFileFlags, f.Name) {
			value = absolute(value)
		}
		s.Flags[f.Name] = value
	})
	if c.password != "" && c.PasswordFile == "" {
		s.Environment = append(s.Environment, passwordVariable)
	}
	if len(c.clusterSecrets) > 0 && c.ClusterSecretFile == "" {
		s.Environment = append(s.Environment, clusterSecretVariable)
	}
	text, _ := json.Marshal(s) // it can't fail: the fields are strings
	return string(text)
}

// absolute returns the absolute path of an existing file, and any other value, such as stderr, unchanged.
func absolute(file string) string {
	path, err := filepath.Abs(file)
	if _, statErr := os.Stat(file); err != nil || statErr != nil {
		return file
	}
	return path
}

// askJoinSettings returns the joinSettings of the node at --addr.
func (o operator) askJoinSettings(ctx context.Context) (s joinSettings, err error) {
	const parameter = "join-settings"
	v, err := o.ask(ctx, "config", "get", parameter)
	if err != nil {
		return s, err
	}
	value := text(asMap(v)[parameter])
	if value == "" {
		return s, errors.New(o.addr + " runs a version that doesn't report them")
	}
	return s, json.Unmarshal([]byte(value), &s)
}

// flagsFor returns the settings as arguments of serve for a member.
func (s *joinSettings) flagsFor(m *member) (args []string) {
	secured := slices.ContainsFunc(append([]string{m.client, m.http}, m.seats...), hasTLS)
	for _, name := range slices.Sorted(maps.Keys(s.Flags)) {
		value := s.Flags[name]
		if strings.HasPrefix(name, "tls-") && !secured { // only the first address of a member is known
			continue
		}
		if slices.Contains(ownFileFlags, name) {
			value = renamed(value, s.Node, m.node)
		}
		args = append(args, "--"+name+"="+value)
	}
	return args
}

// lackedBy returns the settings that an operator has to add to a command, as arguments with the values of s.
func (s *joinSettings) lackedBy(command []string) (args []string) {
	for _, name := range addressFlags {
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

// valueIn returns the value of a flag in a command of serveLine.
func valueIn(command []string, name string) (value string, has bool) {
	for i, arg := range command {
		if arg == "--"+name && i+1 < len(command) {
			return command[i+1], true
		}
		if value, has = strings.CutPrefix(arg, "--"+name+"="); has {
			return value, true
		}
	}
	return "", false
}

// servesAlike reports whether two lists of addresses differ only as those of two nodes do: not in their length, in TLS, or in listening
// on all interfaces.
func servesAlike(a, b string) bool {
	return slices.EqualFunc(strings.Split(a, ","), strings.Split(b, ","), func(a, b string) bool {
		plainA, securedA := secure.Address(a)
		plainB, securedB := secure.Address(b)
		return (a == "none") == (b == "none") && securedA == securedB && isWildcard(plainA) == isWildcard(plainB)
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
