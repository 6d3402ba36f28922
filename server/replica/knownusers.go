package replica

import (
	"bytes"
	"encoding/json"
	"strings"
	"unicode/utf8"

	"github.com/redfence/redfence/fsm"
	"github.com/redfence/redfence/fsm/acl"
	"github.com/redfence/redfence/internal/sleep"
	"github.com/redfence/redfence/server/replica/peers"
	"github.com/redfence/redfence/server/replica/storage"
)

// A node applies its log only when a leader says what is committed. One that starts without a quorum would not know the users of the
// log, and no operator could log in to ask what is wrong. So it keeps a copy of them in a file. The copy may be out of date, and the
// node works without it.

// usersFile has the users as the node last applied them.
const usersFile = "users.json"

type storedUsers struct {
	Cluster string       `json:"cluster"`
	Users   []storedUser `json:"users"`
}

type storedUser struct {
	Name         string `json:"name"`
	Rules        string `json:"rules"`
	NodePassword bool   `json:"node_password,omitempty"`
	// Raw has the name, a space and the rules, if they are not valid UTF-8: a JSON string would change them.
	Raw []byte `json:"raw,omitempty"`
}

// LastKnownUsers returns the users that this node had before its start: those of its copy, else those of its state. They may be out of
// date, and are for a node that has not caught up.
func (n *Node) LastKnownUsers() *acl.Users {
	if n.formerUsers != nil {
		return n.formerUsers
	}
	return n.Users()
}

// admitsMembersOnly reports whether clients need a login for some of the data, and a new node has no means to prove itself. The nodes of a
// --cluster list have no data before their bootstrap, in which they learn one another's disk ids.
func (n *Node) admitsMembersOnly() bool {
	cfg := &n.cfg
	if cfg.Insecure || cfg.TLS != nil || len(cfg.Secrets) > 0 || len(cfg.Cluster) > 0 && !n.self.Get().Phase.HasCluster() {
		return false
	}
	users := n.Users()
	if !n.hasCaughtUp() {
		users = n.LastKnownUsers()
	}
	u := users.Find(acl.Default)
	return cfg.HasLogins || !u.Open("") || !u.Unrestricted()
}

// RestoredUsers returns the users in a directory that was restored or recovered and has not run since. It returns nil for any other one,
// and if no users were defined.
func RestoredUsers(dir string) *acl.Users {
	d, err := openStopped(dir, false, true)
	if err != nil {
		return nil
	}
	defer d.Close()
	id, err := identityIn(d)
	if err != nil || id.Phase != peers.PhaseRestored {
		return nil
	}
	users, _ := readUsers(d, id.Cluster) // Start warns
	return users
}

// readUsers returns the users in the file, nil if there is none of the cluster.
func readUsers(disk storage.Disk, cluster string) (*acl.Users, error) {
	var stored storedUsers
	data, err := disk.Read(usersFile)
	if storage.IsNotExist(err) {
		return nil, nil
	}
	if err == nil {
		err = json.Unmarshal(data, &stored)
	}
	if err != nil || stored.Cluster != cluster {
		return nil, err
	}
	var users []*acl.User
	for _, s := range stored.Users {
		if s.Raw != nil {
			s.Name, s.Rules, _ = strings.Cut(string(s.Raw), " ")
		}
		u, err := acl.ParseStored(s.Name, s.Rules, fsm.ACLCommands)
		if err != nil {
			u = acl.NewUser(s.Name) // it can't log in until the node has caught up
		}
		u.NodePassword = s.NodePassword
		users = append(users, u)
	}
	return acl.NewUsers(fsm.ACLCommands).With(users...), nil
}

// keepUsers writes the file whenever the users change, until the node closes. The node has caught up.
func (n *Node) keepUsers() {
	for closing := false; ; {
		if err := writeUsers(n.disk, n.self.Get().Cluster, n.Users()); err != nil {
			n.log.Warn("failed to save ACL users; after a restart without a quorum this node would use outdated users", "error", err)
		}
		if closing {
			return
		}
		closing = !sleep.Until(n.usersDue, n.stop)
	}
}

// writeUsers writes the file unless it has these users. A cluster without users needs none.
func writeUsers(disk storage.Disk, cluster string, all *acl.Users) error {
	stored := storedUsers{Cluster: cluster}
	for _, u := range all.All() {
		s := storedUser{Name: u.Name, Rules: u.String(), NodePassword: u.NodePassword}
		if raw := []byte(s.Name + " " + s.Rules); !utf8.Valid(raw) {
			s.Raw = raw
		}
		stored.Users = append(stored.Users, s)
	}
	data, err := json.Marshal(stored)
	if err != nil {
		return err
	}
	data = append(data, '\n')
	if old, err := disk.Read(usersFile); bytes.Equal(old, data) || storage.IsNotExist(err) && all.Initial() {
		return nil
	}
	return disk.Write(usersFile, data)
}
