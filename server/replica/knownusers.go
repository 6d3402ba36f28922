package replica

import (
	"bytes"
	"encoding/json"

	"github.com/redfence/redfence/fsm"
	"github.com/redfence/redfence/fsm/acl"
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
}

// LastKnownUsers returns the users that this node had before its start: those of its copy, else those of its state. They may be out of
// date, and are for a node that has not caught up.
func (n *Node) LastKnownUsers() *acl.Users {
	if n.formerUsers != nil {
		return n.formerUsers
	}
	return n.Users()
}

// readUsers returns the users in the file, nil if there is none of this cluster.
func (n *Node) readUsers() *acl.Users {
	var stored storedUsers
	data, err := n.disk.Read(usersFile)
	if err == nil {
		err = json.Unmarshal(data, &stored)
	}
	if err != nil && !storage.IsNotExist(err) {
		n.log.Warn("the copy of the users can't be read; it is written again once this node has caught up", "file", n.disk.Path(usersFile))
	}
	if err != nil || stored.Cluster != n.self.Get().Cluster {
		return nil
	}
	var users []*acl.User
	for _, s := range stored.Users {
		u, err := acl.NewUser(s.Name).With(acl.Fields(s.Rules), fsm.ACLCommands)
		if err != nil {
			u = acl.NewUser(s.Name) // it can't log in until the node has caught up
		}
		u.NodePassword = s.NodePassword
		users = append(users, u)
	}
	return acl.NewUsers(fsm.ACLCommands).With(users...)
}

// keepUsers writes the file whenever the users change, until the node closes. The node has caught up.
func (n *Node) keepUsers() {
	for closing := false; ; {
		if err := n.writeUsers(n.Users()); err != nil {
			n.log.Warn("the copy of the users can't be written: after a start without a quorum this node would know older users", "error", err)
		}
		if closing {
			return
		}
		select {
		case <-n.usersDue:
		case <-n.stop:
			closing = true
		}
	}
}

// writeUsers writes the file unless it has these users. A cluster without users needs none.
func (n *Node) writeUsers(all *acl.Users) error {
	stored := storedUsers{Cluster: n.self.Get().Cluster}
	for _, u := range all.All() {
		stored.Users = append(stored.Users, storedUser{u.Name, u.String(), u.NodePassword})
	}
	data, err := json.Marshal(stored)
	if err != nil {
		return err
	}
	data = append(data, '\n')
	if old, err := n.disk.Read(usersFile); bytes.Equal(old, data) || storage.IsNotExist(err) && all.Initial() {
		return nil
	}
	return n.disk.Write(usersFile, data)
}
