package secure

import (
	"crypto"
	"crypto/tls"
	"net"
	"regexp"
	"strings"
)

// A node can't know all names and addresses that lead to it, and its resolver may differ from a client's. So it adds the host that a client
// has dialed to its issued certificate. Any client may ask for any name, but gets only a certificate: the key stays in the node. What remains
// is that a client which trusts the CA accepts a node under every name, so docs/security.md limits that trust to the cluster's connections.
//
// The certificate is signed for each handshake, with the same bytes until the usual one is renewed, since a browser's exception holds for one
// certificate. A cache would save that signature, but strangers would choose its keys.

// serverNameMax is the length of the longest DNS name, in bytes.
const serverNameMax = 253

// serverNameForm matches a DNS name in lower case, and no wildcard.
var serverNameForm = regexp.MustCompile(`^[a-z0-9_-]+(\.[a-z0-9_-]+)*$`)

// certificateFor returns the certificate for a client: usual, with the dialed host added if the node has issued it.
func (i *Identity) certificateFor(hello *tls.ClientHelloInfo, usual *tls.Certificate) (*tls.Certificate, error) {
	if i.policy.Authority == nil {
		return usual, nil
	}
	host := dialedHost(hello)
	if host == "" || usual.Leaf.VerifyHostname(host) == nil {
		return usual, nil
	}
	// The usual hosts stay: a client that sends no name may have dialed any of them.
	pair, err := i.policy.Authority.sign(usual.PrivateKey.(crypto.Signer), usual.Leaf.NotBefore, append(hostsOf(usual.Leaf), host))
	return &pair.tls, err
}

// dialedHost returns the DNS name that a client has sent (SNI), or else the IP address at which it has arrived, or "".
func dialedHost(hello *tls.ClientHelloInfo) string {
	if name := strings.ToLower(hello.ServerName); len(name) <= serverNameMax && serverNameForm.MatchString(name) {
		return name
	}
	if local, isTCP := hello.Conn.LocalAddr().(*net.TCPAddr); isTCP {
		return local.IP.String()
	}
	return ""
}
