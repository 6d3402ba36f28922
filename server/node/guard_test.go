package node

import (
	"bytes"
	"log/slog"
	"strings"
	"testing"

	"github.com/redfence/redfence/server/replica/peers"
	"github.com/redfence/redfence/server/replica/storage"
	"github.com/redfence/redfence/server/secure"
)

// TestUnguardedPorts: which ports are open to everyone, and what closes them.
func TestUnguardedPorts(t *testing.T) {
	const open = "192.0.2.1:7379"
	secret, files := []string{"0123456789abcdef"}, secure.Files{Cert: "c", Key: "k", CA: "a"}
	list := strings.Fields
	for _, c := range []struct {
		Config
		users []string
		want  []string // a part of each message
	}{
		{DefaultConfig(), nil, nil},
		{Config{Listen: list("localhost:1 [::1]:1"), RaftListen: "127.0.0.2:7379"}, nil, nil},
		{Config{Listen: list("127.0.0.1:1 192.0.2.1:1")}, nil, []string{"--listen 192.0.2.1:1 is open to other machines, and the settings have no password for clients (one from ACL SETUSER doesn't count): set REDFENCE_PASSWORD, --password-file, or --acl-file with the line \"user default off\""}},
		{Config{Listen: list(":1"), Seats: list("0.0.0.0:2 :3")}, nil, []string{"--listen :1"}},
		{Config{Seats: list("0.0.0.0:2 :3")}, nil, []string{"--seats 0.0.0.0:2"}},
		{Config{Listen: list(":1"), Seats: list(":2"), Password: "x"}, nil, nil},
		{Config{Listen: list(":1")}, []string{"ops on nopass", "default off"}, nil},
		{Config{Listen: list(":1")}, []string{"ops on nopass"}, []string{"--listen :1"}},
		{Config{Listen: list("tls://:1"), TLS: secure.Files{Cert: "c", Key: "k"}}, nil, []string{"--listen tls://:1"}},
		{Config{Listen: list("tls://:1"), TLS: files}, nil, nil},
		{Config{RaftListen: open, Password: "x"}, nil, []string{"--raft-listen 192.0.2.1:7379 is open to other machines, and anyone who can connect can write to the raft log: give all nodes the same --cluster-secret-file (openssl rand -hex 32"}},
		{Config{RaftListen: open, ClusterSecrets: secret}, nil, nil},
		{Config{RaftListen: open, ClusterSecrets: secret, ClusterSecretOptional: true}, nil, []string{"remove --cluster-secret-optional"}},
		{Config{RaftListen: open, RaftTLS: files}, nil, nil},
		{Config{RaftListen: open, RaftTLS: files, RaftTLSOptional: true}, nil, []string{"remove --raft-tls-optional"}},
		{Config{RaftListen: open, RaftTLS: files, RaftTLSOptional: true, ClusterSecrets: secret}, nil, nil},
		{Config{RaftListen: open, RaftTLS: files, ClusterSecrets: secret, ClusterSecretOptional: true}, nil, nil},
	} {
		c.DataDir = t.TempDir()
		got := c.unguarded(c.users)
		if len(got) != len(c.want) {
			t.Errorf("%+v: got %q, want %q", c.Config, got, c.want)
			continue
		}
		for i, want := range c.want {
			if !strings.Contains(got[i], want) {
				t.Errorf("%+v: got %q, want %q", c.Config, got[i], want)
			}
		}
	}
}

// TestOpenPortNeedsInsecure: a node is refused whatever version has created its data, and warns with --insecure.
func TestOpenPortNeedsInsecure(t *testing.T) {
	dirs := map[string]string{"none": t.TempDir(), "older": t.TempDir(), "new": t.TempDir()}
	for name, create := range map[string]func(storage.Disk) error{
		"older": func(d storage.Disk) error { return peers.CreateSelf(d, peers.Identity{Node: "n1", LogStore: "wal"}) },
		"new": func(d storage.Disk) error {
			_, err := peers.OpenSelf(d, peers.Settings{Node: "n1", LogStore: "wal"})
			return err
		},
	} {
		d, err := storage.OpenDirectory(dirs[name])
		if err != nil {
			t.Fatal(err)
		}
		if err := create(d); err != nil {
			t.Fatal(err)
		}
		d.Close()
	}
	for name, dir := range dirs {
		for _, insecure := range []bool{false, true} {
			var log bytes.Buffer
			c := DefaultConfig()
			c.Listen, c.DataDir, c.Insecure, c.Log = []string{"192.0.2.1:1"}, dir, insecure, slog.New(slog.NewTextHandler(&log, nil))
			_, err := New(c)
			if refused := !insecure; refused != (err != nil) {
				t.Errorf("data: %s, --insecure %t: got %v", name, insecure, err)
			} else if !refused && !strings.Contains(log.String(), "no password for clients") {
				t.Errorf("data: %s, --insecure %t: there is no warning: %s", name, insecure, &log)
			}
		}
	}
}
