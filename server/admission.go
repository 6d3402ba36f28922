package server

import "maps"

// connectionsByUser returns how many connections to this node each user has. Users without any are left out, as are connections that
// have not logged in and those of Sentinel clients.
func (s *Server) connectionsByUser() map[string]int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return maps.Clone(s.byUser)
}

// countAs counts a connection for a user from now on, or for none if user is "". s.mu is held.
func (s *Server) countAs(c *session, user string) {
	if c.counted != "" {
		if s.byUser[c.counted]--; s.byUser[c.counted] == 0 {
			delete(s.byUser, c.counted)
		}
	}
	if c.counted = user; user != "" {
		s.byUser[user]++
	}
}

// recount counts the connection for the user that it has now.
func (c *session) recount() {
	user := ""
	if c.authenticated && !c.sentinel {
		user = c.user
	}
	c.server.mu.Lock()
	defer c.server.mu.Unlock()
	c.server.countAs(c, user)
}
