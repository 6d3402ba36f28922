package fsm

import (
	"iter"
	"strings"

	"github.com/redfence/redfence/fsm/acl"
)

// Origins returns the fields that describe a Client.Origin. It must be safe for concurrent use.
type Origins func(origin string) iter.Seq2[string, string]

// clientInfo says which client made a record, holds a lock or has opened a session. All that a client
// made share one.
type clientInfo struct {
	clientKey
	account *account // of payer, while known is true
	records int      // number of records, holders and sessions that refer to it
	known   bool     // it is in clients.byClient
	listed  bool     // it is in clients.idle, also if the client has come back since
}

// clientKey identifies a clientInfo.
type clientKey struct {
	Client
	payer string // the user that the memory is charged to; Client.User unless several users have written the key
}

// clients has the clients that records refer to, and some that records referred to lately. Most clients come back, and to make
// a clientInfo takes as long as all else that a lock does.
type clients struct {
	byClient map[clientKey]*clientInfo
	accounts map[string]*account // by user: those that byClient refers to
	busy     int                 // number of clients that records refer to
	idle     [idleClients]*clientInfo
	next     int // index in idle of the client that has been there longest
}

// IsEmpty reports whether no keyspace has a record and no session is open.
func (s *State) IsEmpty() bool { return s.clients.busy == 0 }

// clientInfo returns the shared clientInfo of a client. It counts no reference.
func (s *State) clientInfo(c *Client) *clientInfo {
	if info := s.clients.byClient[clientKey{*c, c.User}]; info != nil {
		return info
	}
	own := c.Clone()
	return &clientInfo{clientKey: clientKey{own, own.User}}
}

// retainClient counts a reference to a client. It goes by the client, not by the pointer: a rollback can bring
// back a record whose clientInfo was dropped and made anew meanwhile.
func (s *State) retainClient(info *clientInfo) {
	info = s.clients.shared(info)
	if info.records == 0 {
		s.clients.busy++
	}
	info.records++
}

// releaseClient takes back what retainClient did.
func (s *State) releaseClient(info *clientInfo) {
	info = s.clients.shared(info)
	info.records--
	if info.records == 0 {
		s.clients.busy--
		s.clients.remember(info)
	}
}

// shared returns the one clientInfo that counts the references to info's client.
func (cs *clients) shared(info *clientInfo) *clientInfo {
	if info.known {
		return info
	}
	return cs.admit(info)
}

// admit is shared for a clientInfo that is not known.
func (cs *clients) admit(info *clientInfo) *clientInfo {
	if known := cs.byClient[info.clientKey]; known != nil {
		return known
	}
	a := cs.accounts[info.payer]
	if a == nil {
		a = &account{user: info.payer}
		cs.accounts[a.user] = a
	}
	a.clients++
	info.known, info.account = true, a
	cs.byClient[info.clientKey] = info
	return info
}

// remember adds a client to the idle ones, in the place of the one that has been idle longest. One goes for
// one: to forget many at once would hold up all clients.
func (cs *clients) remember(info *clientInfo) {
	if info.listed {
		return
	}
	old := cs.idle[cs.next]
	cs.idle[cs.next], info.listed = info, true
	cs.next = (cs.next + 1) % idleClients
	if old == nil {
		return
	}
	old.listed = false
	if old.records == 0 {
		old.account.clients--
		if old.account.clients == 0 {
			delete(cs.accounts, old.payer)
		}
		old.known, old.account = false, nil
		delete(cs.byClient, old.clientKey)
	}
}

// texts returns the key as a snapshot has it. It ends before the user, the payer or the origin if the rest has default values.
func (k *clientKey) texts() []string {
	texts := []string{k.Name, k.Addr, k.Library, k.Node, k.User, k.payer, k.Origin}
	switch {
	case k.Origin != "":
		return texts
	case k.payer != k.User:
		return texts[:6]
	case k.User != "":
		return texts[:5]
	}
	return texts[:4]
}

// clientKeyOf is the reverse of clientKey.texts. It returns false if there are too few or too many.
func clientKeyOf(texts []string) (k clientKey, ok bool) {
	fields := [...]*string{&k.Name, &k.Addr, &k.Library, &k.Node, &k.User, &k.payer, &k.Origin}
	if len(texts) < 4 || len(texts) > len(fields) {
		return k, false
	}
	for i, text := range texts {
		*fields[i] = text
	}
	if len(texts) < 6 {
		k.payer = k.User
	}
	return k, true
}

// sourceOf returns the user and the address of a client, with a space between them: no user has one in the name. The origin follows, if
// there is one, behind a zero byte.
func sourceOf(c *Client) string {
	return strings.TrimSuffix(userName(c.User)+" "+c.Addr+"\x00"+c.Origin, "\x00")
}

// describeClient returns a text about a client for people: its user, its name, its library and its host, as far as known. The port is left out: it differs
// for each connection.
func describeClient(c *Client) string {
	parts := make([]string, 0, 4)
	for _, p := range []string{c.User, c.Name, c.Library, hostOf(c)} {
		if p != "" {
			parts = append(parts, p)
		}
	}
	return strings.Join(parts, " ")
}

// hostOf returns the address of a client without the port.
func hostOf(c *Client) string {
	if i := strings.LastIndexByte(c.Addr, ':'); i >= 0 {
		return c.Addr[:i]
	}
	return c.Addr
}

// userName returns the name of a user, which a Client leaves out for the default one.
func userName(user string) string {
	if user == "" {
		return acl.Default
	}
	return user
}
