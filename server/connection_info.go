package server

import (
	"bytes"
	"strconv"
	"time"

	"github.com/redfence/redfence/fsm"
	"github.com/redfence/redfence/fsm/acl"
)

// connectionInfo is what other connections see of a connection, in CLIENT LIST for example.
type connectionInfo struct {
	user       string
	name       string
	libName    string
	libVersion string
	db         uint8
	queued     int // commands in the MULTI, -1 outside of one
	tracking   bool
	redirect   int64 // the client that gets the invalidations: 0 itself, -1 none
	noEvict    bool
	noTouch    bool
}

// updateInfo changes connectionInfo. Only the connection's own goroutine may call it.
func (c *connection) updateInfo(change func(*connectionInfo)) {
	c.mu.Lock()
	defer c.mu.Unlock()
	change(&c.connectionInfo)
}

// updateClient sets client after a change of the connection's user, name or library.
func (c *connection) updateClient() {
	library := c.libName + "/" + c.libVersion
	if c.libName == "" || c.libVersion == "" {
		library = c.libName + c.libVersion
	}
	user := c.user
	if user == acl.Default {
		user = ""
	}
	c.client = fsm.Client{User: user, Name: truncate(c.name), Addr: truncate(c.addr), Library: truncate(library), Node: c.server.cfg.NodeID}
	c.conn.SetUser(user)
	c.replyMemory.SetUser(user)
}

func truncate(s string) string { return s[:min(len(s), fsm.ClientTextMax)] }

// getsEvents reports whether the connection subscribes to channels or tracks keys.
func (c *connection) getsEvents() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.tracking || c.subs.Active()
}

// clientListLine returns the connection's line in CLIENT LIST and CLIENT INFO.
func (c *connection) clientListLine() string {
	c.mu.Lock()
	s, waits := c.connectionInfo, c.waiting.active
	c.mu.Unlock()
	channels, patterns, shards := c.subs.Counts()
	flags := ""
	for _, f := range []struct {
		set    bool
		letter string
	}{
		{c.subs.Active(), "P"}, {waits, "b"}, {s.queued >= 0, "x"}, {s.tracking, "t"}, {s.noEvict, "e"}, {s.noTouch, "T"},
	} {
		if f.set {
			flags += f.letter
		}
	}
	if flags == "" {
		flags = "N"
	}
	cmd := "NULL"
	if spec := c.lastCommand.Load(); spec != nil {
		cmd = spec.Name
	}
	now := time.Now()
	var b bytes.Buffer
	field := func(name, value string) { b.WriteString(" " + name + "=" + value) }
	number := func(name string, n int64) { field(name, strconv.FormatInt(n, 10)) }
	b.WriteString("id=" + strconv.FormatInt(c.id, 10))
	field("addr", c.addr)
	field("laddr", c.localAddr)
	number("fd", -1)
	field("name", s.name)
	number("age", int64(now.Sub(c.connectedAt).Seconds()))
	number("idle", int64(now.Sub(c.ActiveAt()).Seconds()))
	field("flags", flags)
	number("db", int64(s.db))
	number("sub", int64(channels))
	number("psub", int64(patterns))
	number("ssub", int64(shards))
	number("multi", int64(s.queued))
	unread := int64(c.conn.Unread())
	// Some drivers refuse a line that has other fields than Redis's, or lacks one.
	for _, buffer := range [...]string{"qbuf", "qbuf-free", "argv-mem", "multi-mem", "rbs", "rbp", "obl", "oll"} {
		number(buffer, 0)
	}
	number("omem", unread)
	number("tot-mem", unread)
	field("events", "r")
	field("cmd", cmd)
	field("user", s.user)
	number("redir", s.redirect)
	number("resp", int64(c.conn.Protocol()))
	field("lib-name", s.libName)
	field("lib-ver", s.libVersion)
	return b.String()
}

// userName returns the name of the connection's user. It may be called from any goroutine.
func (c *connection) userName() string {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.user
}
