package main

import (
	"log/slog"
	"slices"
	"strings"

	"github.com/redfence/redfence/server"
	"github.com/redfence/redfence/server/replica"
	"github.com/redfence/redfence/server/secure"
)

// guard returns an error if other machines can use a port without proving anything, unless --insecure allows it. A node whose data
// is of an earlier version only logs it: it ran with these settings before.
func (c *config) guard(log *slog.Logger) error {
	open := c.unguarded()
	if len(open) > 0 && !c.Insecure && replica.IsGuarded(c.DataDir) {
		return usagef("%s. Or listen on 127.0.0.1; or give --insecure if a network keeps everyone else out", strings.Join(open, ". "))
	}
	for _, why := range open {
		log.Warn(why)
	}
	return nil
}

// restoredUsersAreOpen reports whether the data is that of a restore or a recovery, with users that let everybody in. An ACL file doesn't
// change the users that a cluster has.
func (c *config) restoredUsersAreOpen() bool {
	users := replica.RestoredUsers(c.DataDir)
	if users == nil || c.ACLReplace && slices.ContainsFunc(c.aclLines, func(line string) bool { return strings.HasPrefix(line+" ", "default ") }) {
		return false
	}
	return users.Find("default").Open(c.password)
}

// unguarded describes the ports that other machines can use without proving anything, and says how to close each.
func (c *config) unguarded() (open []string) {
	restored := c.restoredUsersAreOpen()
	for i, shown := range slices.Concat(c.Listen, c.Seats) {
		addr, secured := secure.Address(shown)
		// The users of an ACL file are there before a client is served.
		hasUsers := c.aclLines != nil && !server.LeavesOpen(c.aclLines, c.password)
		if hasProof := (c.password != "" || hasUsers) && !restored || secured && c.TLS.CA != ""; !isOpen(addr) || hasProof {
			continue
		}
		flag := "--listen "
		if i >= len(c.Listen) {
			flag = "--seats "
		}
		remedy := "set " + passwordVariable + ", --password-file, or --acl-file with the line \"user default off\""
		if restored {
			remedy = "the restored default user has none. Replace the users by --acl-replace and an --acl-file with the line \"user default off\""
		}
		open = append(open, flag+shown+" is open to other machines, and clients need no password: "+remedy)
		break // the other ports have the same remedy
	}
	hasTLS, hasSecret := c.RaftTLS.Cert != "", len(c.clusterSecrets) > 0
	if isOpen(c.RaftListen) && !(hasTLS && !c.RaftTLSOpen) && !(hasSecret && !c.ClusterSecretOpen) {
		why := ", and whoever reaches it can write to the log: give all nodes the same --cluster-secret-file (openssl rand -hex 32 makes a secret) or certificates"
		switch optional := ", and accepts nodes that prove nothing: take away "; {
		case hasSecret:
			why = optional + "--cluster-secret-optional"
		case hasTLS:
			why = optional + "--raft-tls-optional"
		}
		open = append(open, "--raft-listen "+c.RaftListen+" is open to other machines"+why)
	}
	return open
}
