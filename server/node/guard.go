package node

import (
	"fmt"
	"slices"
	"strings"

	"github.com/redfence/redfence/internal/address"
	"github.com/redfence/redfence/internal/oddspace"
	"github.com/redfence/redfence/server"
	"github.com/redfence/redfence/server/replica"
)

// guard returns an error if other machines can use a port without credentials, unless --insecure allows it.
func (c *Config) guard() (err error) {
	var users []string
	if c.ACLFile != "" {
		users, err = server.ReadACLFile(c.ACLFile)
		if err != nil {
			return fmt.Errorf("--acl-file: %w", err)
		}
	}
	open := c.unguarded(users)
	if len(open) > 0 && !c.Insecure {
		return fmt.Errorf("%s. Or listen on 127.0.0.1; or give --insecure if only trusted hosts can reach the node", strings.Join(open, ". "))
	}
	for _, why := range open {
		c.Log.Warn(why)
	}
	return nil
}

// restoredUsersAreOpen reports whether the data is that of a restore or a recovery, with a default user that needs no password. An ACL file or a
// password is not enough there: the cluster may have seen it before.
func (c *Config) restoredUsersAreOpen(aclLines []string) bool {
	users := replica.RestoredUsers(c.DataDir)
	if users == nil || c.ACLReplace && slices.ContainsFunc(aclLines, func(line string) bool { return strings.HasPrefix(line+" ", "default ") }) {
		return false
	}
	return users.Find("default").Open(c.Password)
}

// unguarded describes the ports that other machines can use without credentials, each with its remedy. aclLines are the users of ACLFile.
func (c *Config) unguarded(aclLines []string) (open []string) {
	restored := c.restoredUsersAreOpen(aclLines)
	for i, addr := range slices.Concat(c.Listen, c.Seats) {
		// The users of an ACL file are there before a client is served.
		hasUsers := aclLines != nil && !server.LeavesOpen(aclLines, c.Password)
		if hasCredentials := (c.Password != "" || hasUsers) && !restored || address.HasTLS(addr) && c.TLS.CA != ""; !address.IsExternal(addr) || hasCredentials {
			continue
		}
		flag := "--listen "
		if i >= len(c.Listen) {
			flag = "--seats "
		}
		why := "the settings have no password for clients (one from ACL SETUSER doesn't count): " +
			"set REDFENCE_PASSWORD, --password-file, or --acl-file with the line \"user default off\""
		if err := oddspace.Check(strings.Join(aclLines, " ")); err != nil {
			why += " (in --acl-file, " + err.Error() + ")"
		}
		if restored {
			why = "clients need no password: the restored default user has none. " +
				"Replace the users by --acl-replace and an --acl-file with the line \"user default off\""
		}
		open = append(open, flag+addr+" is open to other machines, and "+why)
		break // the other ports have the same remedy
	}
	hasTLS, hasSecret := c.RaftTLS.Cert != "", len(c.ClusterSecrets) > 0
	if address.IsExternal(c.RaftListen) && !(hasTLS && !c.RaftTLSOptional) && !(hasSecret && !c.ClusterSecretOptional) {
		why := ", and anyone who can connect can write to the raft log: give all nodes the same --cluster-secret-file (openssl rand -hex 32 " +
			"makes a secret) or certificates"
		switch optional := ", and accepts unauthenticated nodes: remove "; {
		case hasSecret:
			why = optional + "--cluster-secret-optional"
		case hasTLS:
			why = optional + "--raft-tls-optional"
		}
		open = append(open, "--raft-listen "+c.RaftListen+" is open to other machines"+why)
	}
	return open
}
