package settings

import (
	"encoding/json"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/pflag"
)

// Join has the settings of a node that a new member needs, too. A node reports them by CONFIG GET, and cluster add and
// replace print them. They name files and variables, and contain no secret.
type Join struct {
	Node        string            `json:"node"`
	Flags       map[string]string `json:"flags"`       // values by name, without defaults
	Own         map[string]string `json:"own"`         // the same for AddressFlags, StartFlags and PriorityFlag, which no other node can copy
	Environment []string          `json:"environment"` // names of the variables with secrets
}

// PriorityFlag depends on where a node is, so a node that joins doesn't copy it.
const PriorityFlag = "leader-priority"

var (
	// identityFlags have a value of their own in every printed command.
	identityFlags = []string{"node-id", "data-dir", "join"}
	// AddressFlags have the addresses of one node. It knows only one address for each port of the other members.
	AddressFlags = []string{
		"listen", "unix-socket", "seats", "seats-advertise", "raft-listen", "raft-advertise", "advertise",
		"sentinel-listen", "sentinel-advertise", "http-listen", "http-advertise",
	}
	// StartFlags create a cluster or replace its users, which a node that joins must not do.
	StartFlags = []string{"cluster", "auto-init", "token-floor", "acl-replace"}
	// OwnFileFlags name files that may differ between nodes.
	OwnFileFlags = []string{"tls-cert-file", "tls-key-file", "raft-tls-cert-file", "raft-tls-key-file", "audit-log"}
)

// ForJoin returns the node's Join as JSON.
func (c *Serve) ForJoin() string {
	s := Join{Node: c.NodeID, Flags: map[string]string{}, Own: map[string]string{}}
	c.flags.VisitAll(func(f *pflag.Flag) {
		value := f.Value.String()
		// In a cgroup, these are lowered unless they are given.
		pinned := f.Changed && (f.Name == "maxmemory" || f.Name == "reply-memory" || f.Name == "maxclients")
		if !isSetting(f) || value == f.DefValue && !pinned || slices.Contains(identityFlags, f.Name) {
			return
		}
		if slices.Contains(AddressFlags, f.Name) || slices.Contains(StartFlags, f.Name) || f.Name == PriorityFlag {
			s.Own[f.Name] = value
			return
		}
		if strings.HasSuffix(f.Name, "-file") || slices.Contains(OwnFileFlags, f.Name) {
			value = absolute(value)
		}
		s.Flags[f.Name] = value
	})
	if c.Password != "" && c.PasswordFile == "" {
		s.Environment = append(s.Environment, PasswordVariable)
	}
	if len(c.ClusterSecrets) > 0 && c.ClusterSecretFile == "" {
		s.Environment = append(s.Environment, ClusterSecretVariable)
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
