package server

import (
	"context"

	"github.com/redfence/redfence/fsm/acl"
	"github.com/redfence/redfence/server/internal/auth"
	"github.com/redfence/redfence/server/internal/closing"
)

// ReadACLFile reads the users of an ACL file as Redis has them: a line for each, "user name rule ...". It returns the lines without the first
// word and with hashes instead of passwords. Blank lines and comments (#) are left out. An error names the line.
func ReadACLFile(path string) ([]string, error) { return auth.ReadACLFile(path) }

// LeavesOpen reports whether clients of a new cluster with the lines of an ACL file need no password. node is the password in the settings
// of the node.
func LeavesOpen(lines []string, node string) bool { return auth.LeavesOpen(lines, node) }

// SeedUsers reports Config.ACLFile and Config.Password to the cluster, which applies them if they are new. A node with either setting
// serves no client until then, except during a rolling upgrade. SeedUsers returns when its work is done, when ctx ends, or if the file can't
// be used. Its work lasts until the end of that upgrade, and while a setting waits for the other members.
func (s *Server) SeedUsers(ctx context.Context) error { return s.auth.SeedUsers(ctx) }

// UsersChanged closes the connections of users that were deleted, and of subscribers who lost the right to a channel. It returns at once, and
// may be called from any goroutine.
func (s *Server) UsersChanged() {
	s.usersChanged.Store(true)
	go func() {
		s.sweeping.Lock()
		defer s.sweeping.Unlock()
		if !s.usersChanged.Swap(false) {
			return // another call has looked at the same users
		}
		all := s.auth.KnownUsers()
		for _, c := range s.conns.matching(anyConnection) {
			if !c.isStillPermitted(all) {
				c.Close(closing.AccessRevoked, closing.Now)
			}
		}
	}()
}

// isStillPermitted reports whether a connection can stay open. It may be called from any goroutine.
func (c *connection) isStillPermitted(all *acl.Users) bool {
	u := all.Find(c.userName())
	return c.sentinel || u != nil && (u.Unrestricted() || c.subs.Permitted(u))
}
