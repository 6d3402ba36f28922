package cluster

import (
	"bytes"
	"encoding/json"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/pflag"

	"github.com/redfence/redfence/cmd/redfence/internal/settings"
	"github.com/redfence/redfence/cmd/redfence/internal/terminal"
	"github.com/redfence/redfence/server/model"
	"github.com/redfence/redfence/server/secure"
)

// A node that joins gets the leader's ports on its own host, and other ports where it has none of its own.
func TestNewMemberServesLikeTheLeader(t *testing.T) {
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
		leader := model.Member{Node: "n1", Leader: true, Raft: c.leader, Client: c.client, HTTP: c.http, Seats: []string{c.client}}
		got := newMember(&Member{Member: leader}, "n4", c.raft)
		if got.Client != c.wantClient || got.HTTP != c.wantHTTP || !slices.Equal(got.Seats, []string{c.wantClient}) {
			t.Errorf("%s: serves at %q, seats %q, HTTP %q", c.name, got.Client, got.Seats, got.HTTP)
		}
	}
}

// The command of a new node has the settings that the nodes share, and is valid.
func TestServeLineHasSharedSettings(t *testing.T) {
	old := settings.NewServe(pflag.NewFlagSet("", pflag.ContinueOnError))
	old.TLS = secure.Files{Cert: "/pki/n1.crt", Key: "/pki/n1/tls.key"}
	old.RaftTLS = secure.Files{Cert: "/n1/pki/n10.crt", Key: "/pki/raft-n1.key", CA: "/pki/n1-ca.crt"}
	old.ACLFile, old.ACLReplace, old.Insecure, old.MaxMemory, old.Password = "/etc/users", true, true, 3<<20, "hidden"
	var s settings.Join
	if err := json.Unmarshal([]byte(old.ForJoin()), &s); err != nil || strings.Contains(old.ForJoin(), "hidden") {
		t.Fatalf("%s: %v", old.ForJoin(), err)
	}
	if !slices.Equal(s.Environment, []string{settings.PasswordVariable}) {
		t.Errorf("variables %v", s.Environment)
	}
	for client, wantTLS := range map[string]secure.Files{"tls://10.0.0.3:6380": {Cert: "/pki/n3.crt", Key: "/pki/n3/tls.key"}, "10.0.0.3:6379": {}, "": {}} {
		fs := pflag.NewFlagSet("", pflag.ContinueOnError)
		c := settings.NewServe(fs)
		line := serveCommand(&Member{Member: model.Member{Node: "n3", Client: client, Raft: "10.0.0.3:7379"}}, "10.0.0.1:7379", &s)
		if err := errors.Join(fs.Parse(line[2:]), c.Validate()); err != nil {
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
		"a priority":    {client: "10.0.0.3:6379", noted: []string{"--leader-priority=2"}},
		"a first start": {client: "10.0.0.3:6379", noted: []string{"--cluster=n1=10.0.0.1:7379", "--token-floor=7", "--acl-replace=true"}},
	} {
		fs := pflag.NewFlagSet("", pflag.ContinueOnError)
		asked := settings.NewServe(fs)
		var s settings.Join
		if err := errors.Join(fs.Parse(slices.Concat(c.printed, c.noted)), json.Unmarshal([]byte(asked.ForJoin()), &s)); err != nil {
			t.Fatal(err)
		}
		command := serveCommand(&Member{Member: model.Member{Node: "n3", Client: c.client, Raft: "10.0.0.3:7379"}}, "10.0.0.1:7379", &s)
		note := settingsNote(command, &s, nil)
		for _, arg := range c.printed {
			if flag, _, _ := strings.Cut(arg, "="); !strings.Contains(terminal.ShellLine(command), flag) {
				t.Errorf("%s: %s is not in %v", name, flag, command)
			}
		}
		missing := slices.DeleteFunc(slices.Clone(c.noted), func(arg string) bool { return strings.Contains(note, arg) })
		if len(missing) > 0 || strings.Count(note, "--") != len(c.noted) || strings.Contains(note, "The files") != c.files {
			t.Errorf("%s: want a note of %v, and of files %t:\n%s", name, c.noted, c.files, note)
		}
	}
}

// A node that is replaced keeps its own priority, not that of the asked node. The note says so if the leader doesn't know it.
func TestReplacedNodeKeepsItsPriority(t *testing.T) {
	s := settings.Join{Node: "n1", Own: map[string]string{settings.PriorityFlag: "2"}}
	for priority, want := range map[int]string{7: "7", 0: "", -1: ""} {
		m := &Member{Member: model.Member{Node: "n2", Client: "10.0.0.2:6379", Raft: "10.0.0.2:7379", Priority: priority}}
		command := serveCommand(m, "10.0.0.1:7379", &s)
		if got, _ := valueIn(command, settings.PriorityFlag); got != want {
			t.Errorf("priority %d: %v", priority, command)
		}
		note := settingsNote(command, &s, nil) + priorityNote(m)
		if strings.Contains(note, "joins has 0") != (priority <= 0) || strings.Contains(note, "doesn't know") != (priority < 0) {
			t.Errorf("priority %d: %s", priority, note)
		}
	}
}

// The printed settings file is valid, and gives the node the asked node's kind of addresses on its own host.
func TestPrintedConfig(t *testing.T) {
	const shared = "--node-id=n1 --maxmemory=1gb --tls-cert-file=/pki/n1.crt --tls-key-file=/pki/n1.key --password-file=/etc/a#b:c "
	for name, c := range map[string]struct{ args, client, raft, want string }{
		"wildcards": {
			"--listen=tls://:6379 --raft-listen=0.0.0.0:7379 --sentinel-listen=:26379", "tls://10.0.0.1:6379", "10.0.0.4:7379",
			"--listen=tls://:6379 --raft-listen=0.0.0.0:7379 --sentinel-listen=:26379",
		},
		"two addresses": {
			"--listen=10.0.0.1:6379,tls://10.0.0.1:6380 --raft-listen=10.0.0.1:7379 --unix-socket=/run/n1.sock", "10.0.0.1:6379", "[2001:db8::4]:7000",
			"--listen=[2001:db8::4]:6379,tls://[2001:db8::4]:6380 --raft-listen=[2001:db8::4]:7000 --unix-socket=/run/n3.sock",
		},
		"advertised": {
			"--listen=tls://:6379 --advertise=tls://10.0.0.1:16379 --raft-listen=:7000 --raft-advertise=10.0.0.1:7379", "tls://10.0.0.1:16379", "n4.lan:7379",
			"--listen=tls://:6379 --advertise=tls://n4.lan:16379 --raft-listen=:7000 --raft-advertise=n4.lan:7379",
		},
		"the same machine": {
			"--listen=tls://:6379 --raft-listen=10.0.0.1:7379", "tls://10.0.0.1:6379", "10.0.0.1:7579", "--listen=tls://:6579 --raft-listen=10.0.0.1:7579",
		},
	} {
		fs := pflag.NewFlagSet("", pflag.ContinueOnError)
		asked := settings.NewServe(fs)
		var s settings.Join
		if err := errors.Join(fs.Parse(strings.Fields(shared+c.args)), json.Unmarshal([]byte(asked.ForJoin()), &s)); err != nil {
			t.Fatal(err)
		}
		st := &Status{Members: []Member{
			{Member: model.Member{Node: "n1", Raft: "10.0.0.1:7379", Client: c.client}}, {Member: model.Member{Node: "n3", Raft: "10.0.0.3:7379"}},
		}}
		var text bytes.Buffer
		file := filepath.Join(t.TempDir(), "redfence.yaml")
		fs = pflag.NewFlagSet("", pflag.ContinueOnError)
		got := settings.NewServe(fs)
		err := errors.Join(writeConfig(&text, st, newMember(&st.Members[0], "n3", c.raft), &s), os.WriteFile(file, text.Bytes(), 0o600),
			settings.Load(fs, file, func(string) (string, bool) { return "", false }), got.Validate())
		if err != nil || got.MaxMemory != asked.MaxMemory {
			t.Fatalf("%s: %v\n%s", name, err, &text)
		}
		for _, arg := range strings.Fields(c.want + " --node-id=n3 --tls-key-file=/pki/n3.key --password-file=/etc/a#b:c --cluster=n1=10.0.0.1:7379,n3=" + c.raft) {
			if flag, want, _ := strings.Cut(arg[2:], "="); fs.Lookup(flag).Value.String() != want {
				t.Errorf("%s: want %s in:\n%s", name, arg, &text)
			}
		}
	}
}

// A node that keeps its machine keeps its addresses on the clients' network.
func TestPrintedConfigWithTwoNetworks(t *testing.T) {
	from := &Member{Member: model.Member{Node: "n1", Raft: "10.0.0.1:7379", Client: "192.168.1.1:6379"}}
	m := &Member{Member: model.Member{Node: "n3", Raft: "10.0.0.3:7379", Client: "192.168.1.3:6379"}}
	got := addressesFor(m, from, &settings.Join{Node: "n1", Own: map[string]string{
		"listen": "192.168.1.1:6379,10.0.0.1:6380,127.0.0.1:6379", "sentinel-listen": "192.168.1.1:26379", "raft-listen": "10.0.0.1:7379",
	}})
	for flag, want := range map[string]string{
		"listen": "192.168.1.3:6379,10.0.0.3:6380,127.0.0.1:6379", "sentinel-listen": "192.168.1.3:26379", "raft-listen": "10.0.0.3:7379",
	} {
		if got[flag] != want {
			t.Errorf("%s is %q, want %q", flag, got[flag], want)
		}
	}
}

// Without the flag, the node that joins would take a limit from its cgroup.
func TestJoinSettingsKeepAGivenDefault(t *testing.T) {
	fs := pflag.NewFlagSet("", pflag.ContinueOnError)
	asked := settings.NewServe(fs)
	var s settings.Join
	if err := errors.Join(fs.Parse([]string{"--maxmemory=0"}), json.Unmarshal([]byte(asked.ForJoin()), &s)); err != nil {
		t.Fatal(err)
	}
	if len(s.Flags) != 1 || s.Flags["maxmemory"] != "0" {
		t.Errorf("got %v, want only maxmemory", s.Flags)
	}
}
