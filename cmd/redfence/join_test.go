package main

import (
	"encoding/json"
	"errors"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/pflag"

	"github.com/redfence/redfence/server/secure"
)

// A node that joins gets the leader's ports on its own host, and other ports where it has none of its own.
func TestNewcomerServesLikeTheLeader(t *testing.T) {
	for _, c := range []struct {
		name, leader, client, http string
		raft                       string
		wantClient, wantHTTP       string
	}{
		{"another machine", "10.0.0.1:7379", "10.0.0.1:6379", "127.0.0.1:8379", "10.0.0.4:7379", "10.0.0.4:6379", "127.0.0.1:8379"},
		{"another name, TLS", "n1.lan:7379", "tls://n1.lan:6380", "", "n4.lan:7000", "tls://n4.lan:6380", ""},
		{"the same machine", "127.0.0.1:7379", "127.0.0.1:6379", "127.0.0.1:8379", "127.0.0.1:7679", "127.0.0.1:6679", "127.0.0.1:8679"},
		{"no such port", "[::1]:7379", "[::1]:65000", "[::1]:8379", "[::1]:9379", "[::1]:0", "[::1]:10379"},
	} {
		leader := member{node: "n1", leader: true, raft: c.leader, client: c.client, http: c.http, seats: []string{c.client}}
		got := newcomer([]member{{node: "n0"}, leader}, "n4", c.raft)
		if got.client != c.wantClient || got.http != c.wantHTTP || !slices.Equal(got.seats, []string{c.wantClient}) {
			t.Errorf("%s: serves at %q, seats %q, HTTP %q", c.name, got.client, got.seats, got.http)
		}
	}
}

// What other machines say is data: it neither moves the cursor nor becomes a command.
func TestNamesAreData(t *testing.T) {
	if got, want := shown("n1\x1b[2J"), `"n1\x1b[2J"`; got != want {
		t.Errorf("shown: %s, want %s", got, want)
	}
	if got, want := shellLine([]string{"redfence", "--node-id", "n1;it's", "[::1]:1", ""}), `redfence --node-id 'n1;it'\''s' '[::1]:1' ''`; got != want {
		t.Errorf("as a command: %s, want %s", got, want)
	}
}

// The command of a new node has the settings that the nodes share, and is valid.
func TestServeLineHasSharedSettings(t *testing.T) {
	old := defaultConfig()
	old.TLS = secure.Files{Cert: "/pki/n1.crt", Key: "/pki/n1/tls.key"}
	old.RaftTLS = secure.Files{Cert: "/n1/pki/n10.crt", Key: "/pki/raft-n1.key", CA: "/pki/n1-ca.crt"}
	old.ACLFile, old.ACLReplace, old.Insecure, old.MaxMemory, old.password = "/etc/users", true, true, 3<<20, "hidden"
	var s joinSettings
	if err := json.Unmarshal([]byte(old.joinSettings()), &s); err != nil || strings.Contains(old.joinSettings(), "hidden") {
		t.Fatalf("%s: %v", old.joinSettings(), err)
	}
	if !slices.Equal(s.Environment, []string{passwordVariable}) {
		t.Errorf("variables %v", s.Environment)
	}
	for client, wantTLS := range map[string]secure.Files{"tls://10.0.0.3:6380": {Cert: "/pki/n3.crt", Key: "/pki/n3/tls.key"}, "10.0.0.3:6379": {}, "": {}} {
		c, fs := defaultConfig(), pflag.NewFlagSet("", pflag.ContinueOnError)
		c.bind(fs)
		c.nodeIDGiven = true
		line := serveLine(&member{node: "n3", client: client, raft: "10.0.0.3:7379"}, "10.0.0.1:7379", &s)
		if err := errors.Join(fs.Parse(line[2:]), c.validate()); err != nil {
			t.Errorf("%v: %v", line, err)
		}
		wantRaft := secure.Files{Cert: "/n1/pki/n10.crt", Key: "/pki/raft-n3.key", CA: "/pki/n1-ca.crt"}
		if c.TLS != wantTLS || c.RaftTLS != wantRaft || c.ACLFile != old.ACLFile || c.ACLReplace || !c.Insecure || c.MaxMemory != old.MaxMemory {
			t.Errorf("got %v", line)
		}
	}
}

// Each setting of the asked node is in the command, or in the note with that node's value.
func TestNoSettingIsDroppedSilently(t *testing.T) {
	certificate := []string{"--tls-cert-file=/pki/n1.crt", "--tls-key-file=/pki/n1.key"}
	for name, c := range map[string]struct {
		client         string
		printed, noted []string
		files          bool
	}{
		"a second address with TLS": {client: "10.0.0.3:6379", noted: append([]string{
			"--listen=10.0.0.1:6379,tls://10.0.0.1:6380", "--sentinel-listen=10.0.0.1:26379", "--advertise=n1.lan:6379",
			"--raft-advertise=n1.lan:7379", "--unix-socket=/run/n1.sock", "--http-listen=10.0.0.1:8379", "--tls-certificate-users=true",
		}, certificate...)},
		"only TLS":       {client: "tls://10.0.0.3:6380", printed: append([]string{"--listen=tls://10.0.0.1:6380"}, certificate...), files: true},
		"all interfaces": {client: "10.0.0.3:6379", noted: []string{"--listen=0.0.0.0:6379", "--raft-listen=0.0.0.0:7379"}},
		"behind NAT":     {client: "n3.lan:6379", noted: []string{"--listen=10.0.0.1:6379", "--advertise=n1.lan:6379"}},
		"mapped ports": {client: "n3.lan:6379", noted: []string{
			"--sentinel-listen=:26379", "--sentinel-advertise=n1.lan:36379", "--seats=10.0.0.1:6381", "--seats-advertise=n1.lan:16381",
			"--http-listen=10.0.0.1:8379", "--http-advertise=n1.lan:18379",
		}},
		"users":         {client: "10.0.0.3:6379", printed: []string{"--acl-file=/etc/users", "--seats=none"}, files: true},
		"a first start": {client: "10.0.0.3:6379", noted: []string{"--cluster=n1=10.0.0.1:7379", "--token-floor=7", "--acl-replace=true"}},
	} {
		asked, fs := defaultConfig(), pflag.NewFlagSet("", pflag.ContinueOnError)
		asked.bind(fs)
		var s joinSettings
		if err := errors.Join(fs.Parse(slices.Concat(c.printed, c.noted)), json.Unmarshal([]byte(asked.joinSettings()), &s)); err != nil {
			t.Fatal(err)
		}
		command := serveLine(&member{node: "n3", client: c.client, raft: "10.0.0.3:7379"}, "10.0.0.1:7379", &s)
		note := settingsNote(command, &s, nil)
		for _, arg := range c.printed {
			if flag, _, _ := strings.Cut(arg, "="); !strings.Contains(shellLine(command), flag) {
				t.Errorf("%s: %s is not in %v", name, flag, command)
			}
		}
		missing := slices.DeleteFunc(slices.Clone(c.noted), func(arg string) bool { return strings.Contains(note, arg) })
		if len(missing) > 0 || strings.Count(note, "--") != len(c.noted) || strings.Contains(note, "The files") != c.files {
			t.Errorf("%s: want a note of %v, and of files %t:\n%s", name, c.noted, c.files, note)
		}
	}
}

// A hint reaches the same node as the command that prints it.
func TestCommandLine(t *testing.T) {
	t.Setenv(variableOf("cacert"), "ca.crt")
	o := operator{addr: "tls://[::1]:6380", user: "ops", passwordFile: "my password", db: 2, shown: secure.Files{CA: "ca.crt"}}
	const flags = "--addr 'tls://[::1]:6380' --user ops --password-file 'my password' --db 2"
	for arg, want := range map[string]string{"a*": "redfence locks 'a*' " + flags, "-a": "redfence locks " + flags + " -- -a"} {
		if got := o.commandLine("locks", arg); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}
