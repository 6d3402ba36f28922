// Package origin says which host and process a client of a proxy is.
//
// The proxy knows its host name and the client's socket at once. They go with each command, together with a random id of the connection, so
// the log and the snapshots have them. Finding the process takes milliseconds, for which no command may wait. So the proxy looks it up in the
// background, and reports it to every node with its probes. A node keeps it in its Directory, and adds it wherever it shows the client.
//
// A node can verify none of this. It is for display, and never a basis for access.
package origin

import (
	"cmp"
	"crypto/rand"
	"net"
	"net/netip"
	"strings"
	"time"
)

// Origin describes a client of a proxy. It is zero for any other client. Each field is a Word.
type Origin struct {
	ID     string // of the connection to the proxy
	Host   string // the proxy's host name
	Socket string // the client's address as the proxy sees it, or UnixSocket
	Process
}

// Process is the process at the other end of a connection. Unknown fields are empty.
type Process struct {
	PID, Program string
	OSUser       string // a name, or else a number
}

// UnixSocket is the Socket of a client without an address.
const UnixSocket = "unix"

// Proxy is what a proxy reports about itself.
type Proxy struct {
	ID, Host, Version string
	Node              string // in use
	Clients           int64
	Moved             time.Duration // since the last move, if there is a Cause
	Cause             string
}

// New returns the origin of a client that has connected to a proxy on host, which is a Word.
func New(host string, client net.Addr) Origin {
	o := Origin{ID: rand.Text()[:idLength], Host: host, Socket: UnixSocket}
	if client.Network() != "unix" {
		o.Socket = client.String()
	}
	return o
}

// Word returns the first WordMax bytes of s, with "_" for each character that is a space or not printable ASCII.
func Word(s string) string {
	return strings.Map(func(r rune) rune {
		if r < '!' || r > '~' {
			return '_'
		}
		return r
	}, s[:min(len(s), WordMax)])
}

// Encode returns the origin as it goes with a command, without the process. It is empty for the zero value.
func (o Origin) Encode() string {
	if o.ID == "" {
		return ""
	}
	return o.ID + " " + o.Host + " " + o.Socket
}

// Decode is the reverse of Encode. It accepts any string.
func Decode(s string) (o Origin) {
	decodeWords(s, &o.ID, &o.Host, &o.Socket)
	return o
}

// Report returns the line that tells a Directory the process.
func (o Origin) Report() string {
	return o.ID + " " + o.PID + " " + o.Program + " " + o.OSUser + "\n"
}

func decodeWords(s string, words ...*string) {
	for _, w := range words {
		*w, s, _ = strings.Cut(s, " ")
		*w = Word(*w)
	}
}

type field struct {
	name  string
	value *string
}

// fields has the names by which replies and logs show an origin.
func (o *Origin) fields() [5]field {
	return [...]field{
		{"proxy-host", &o.Host}, {"client-socket", &o.Socket}, {"client-pid", &o.PID}, {"client-program", &o.Program}, {"client-os-user", &o.OSUser},
	}
}

// Fields yields the name and the value of each known field. It leaves out the id, with which a peer could report another process.
func (o Origin) Fields(yield func(name, value string) bool) {
	for _, f := range o.fields() {
		if *f.value != "" && !yield(f.name, *f.value) {
			return
		}
	}
}

// FromFields is the reverse of Fields. get returns the value of a field, or "".
func FromFields(get func(name string) string) (o Origin) {
	for _, f := range o.fields() {
		*f.value = Word(get(f.name))
	}
	return o
}

// isLocal reports whether the client is known to run on the proxy's host.
func (o Origin) isLocal() bool {
	addr, _ := netip.ParseAddrPort(o.Socket)
	return o.OSUser != "" || o.Socket == UnixSocket || addr.Addr().IsLoopback()
}

// Describe returns the process and the host for people, or the socket if the process is unknown. It is empty for the zero value.
func (o Origin) Describe() string {
	switch {
	case o.Socket == "":
		return ""
	case o.PID != "":
		return cmp.Or(o.Program, "process") + " (pid " + o.PID + ") on " + o.Host
	case !o.isLocal():
		return o.Socket + " through the proxy on " + o.Host
	case o.OSUser != "":
		return o.Socket + " (OS user " + o.OSUser + ") on " + o.Host
	}
	return o.Socket + " on " + o.Host
}

// Short is Describe in one word, for a column.
func (o Origin) Short() string {
	switch {
	case o.Socket == "":
		return ""
	case o.PID != "":
		return o.Program + "[" + o.PID + "]@" + o.Host
	case o.isLocal():
		return o.Socket + "@" + o.Host
	}
	return o.Socket
}

// FindCommand returns the command that names all processes that have the connection now, on the client's host. It is empty without an address.
func (o Origin) FindCommand() []string {
	addr, err := netip.ParseAddrPort(o.Socket)
	if err != nil {
		return nil
	}
	return []string{"sudo", "ss", "-tnp", "src", addr.String()}
}
