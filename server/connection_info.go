package server

import (
	"cmp"
	"fmt"
	"strings"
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
	client := fsm.Client{
		User: user, Name: truncate(c.name), Addr: truncate(c.addr), Library: truncate(library), Node: c.server.cfg.NodeID, Origin: c.origin,
	}
	c.updateInfo(func(*connectionInfo) { c.client = client })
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
	s, waits, proxied := c.connectionInfo, c.waiting.active, c.proxied
	c.mu.Unlock()
	channels, patterns, shards := c.subs.Counts()
	flags := ""
	for _, f := range []struct {
		set    bool
		letter string
	}{
		{c.subs.Active(), "P"}, {waits, "b"}, {s.queued >= 0, "x"}, {s.tracking, "t"}, {s.noEvict, "e"}, {s.noTouch, "T"}, {proxied, "y"},
	} {
		if f.set {
			flags += f.letter
		}
	}
	cmd := "NULL"
	if spec := c.lastCommand.Load(); spec != nil {
		cmd = spec.Name
	}
	// Some drivers refuse a CLIENT INFO that has other fields than Redis's, or lacks one.
	const format = "id=%d addr=%s laddr=%s fd=-1 name=%s age=%d idle=%d flags=%s db=%d sub=%d psub=%d ssub=%d multi=%d " +
		"qbuf=0 qbuf-free=0 argv-mem=0 multi-mem=0 rbs=0 rbp=0 obl=0 oll=0 omem=%d tot-mem=%d events=r " +
		"cmd=%s user=%s redir=%d resp=%d lib-name=%s lib-ver=%s"
	age, idle, unread := time.Since(c.connectedAt)/time.Second, time.Since(c.ActiveAt())/time.Second, c.conn.Unread()
	return fmt.Sprintf(format, c.id, c.addr, c.localAddr, s.name, age, idle, cmp.Or(flags, "N"), s.db, channels, patterns, shards, s.queued,
		unread, unread, cmd, s.user, s.redirect, c.conn.Protocol(), s.libName, s.libVersion)
}

// originFields returns the fields that CLIENT LIST adds for a client of a proxy. CLIENT INFO lacks them, for the drivers that parse it.
func (c *connection) originFields() string {
	var fields strings.Builder
	client, _, _ := c.identity()
	for name, value := range c.server.processes.Fields(client.Origin) {
		fields.WriteString(" " + name + "=" + value)
	}
	return fields.String()
}

// identity returns the connection's client, database and keyspace. It may be called from any goroutine.
func (c *connection) identity() (client fsm.Client, db, space uint8) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.client, c.db, c.space
}

// userName returns the name of the connection's user. It may be called from any goroutine.
func (c *connection) userName() string {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.user
}
