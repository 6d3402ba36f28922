package wire

import (
	"encoding/binary"
	"errors"
	"io"
)

// Purposes of a connection.
const (
	ForRaft     byte = 1 // raft's own messages
	ForCommands byte = 2 // batches, reads, results and events: see Message
	ForControl  byte = 3 // bootstrap and membership: one request and one answer, both in JSON
)

// Verdicts on a handshake.
const (
	Accepted byte = iota
	OtherCluster
	OtherNode // another node has this address now
	OtherDisk // the node is on record with another disk
	UnknownNode
	NotReady // the node has no data, or has not started raft
	OtherArch
	OtherVersion
	OtherSecret
	NoSecret  // one of the two has no cluster secret, and the other requires one
	TooOld    // the other node's version is before Oldest
	Unproven  // the dialer is no member, and the acceptor has no means to authenticate new ones
	PlainText // both have a cluster secret, and the connection has no TLS
)

// Challenge is the code of the acceptor's first answer if both ends have a cluster secret: the dialer must prove that it has
// the same one, and gets the verdict then.
const Challenge byte = 255

// UpgradeSteps says how to upgrade a cluster whose version is before Oldest.
const UpgradeSteps = "upgrade all nodes to 0.8.0 first, or stop all nodes and start them with this version"

var verdicts = map[byte]string{
	OtherCluster: "it belongs to another cluster: the directory of one of the two must be emptied",
	OtherNode:    "the connection was meant for another node",
	OtherDisk:    "the node id is registered with a different data directory",
	UnknownNode:  "the node is not a member",
	NotReady:     "it has no data yet, or is still starting",
	OtherArch:    "it runs on another CPU architecture",
	OtherVersion: "the two have incompatible versions: upgrade the older one",
	OtherSecret:  "the two have different cluster secrets: give both the same --cluster-secret-file",
	NoSecret: "one of the two has no cluster secret: give both the same --cluster-secret-file. While adding a secret to a running cluster, " +
		"give --cluster-secret-optional to the nodes that have one",
	TooOld:    "it runs Redfence 0.7.0 or older: " + UpgradeSteps,
	Unproven:  "clients need a login, so a node can join only with a cluster secret or mTLS: give all nodes the same --cluster-secret-file",
	PlainText: "it connected without TLS: a proxy between the nodes must pass TLS through",
}

// VerdictText returns the reason of a refusal.
func VerdictText(verdict byte) string { return verdicts[verdict] }

// Handshake is the first message in each direction of a connection. The node that has dialed sends it first.
type Handshake struct {
	Version Version
	Code    byte // the purpose, in the answer the verdict
	Cluster string
	Node    string
	Disk    string
	Arch    string
	Target  string // the node that the dialer wants to reach; "" is any

	Nonce  string // random bytes for the other end's proof; "" if the node has no cluster secret
	Proof  string // "" if none was asked for
	Strict bool   // the node accepts only ends that prove themselves
}

const (
	magic = "RFNC"
	// handshakeMax is how long a handshake may be behind its first 8 bytes.
	handshakeMax = 4 << 10
)

var errHandshake = errors.New("not a Redfence peer handshake")

// Append appends the handshake to b. Texts are cut to 255 bytes.
func (h *Handshake) Append(b []byte) []byte {
	b = append(b, magic...)
	b = append(b, byte(h.Version), h.Code, 0, 0)
	start := len(b)
	for _, field := range h.texts() {
		s := (*field)[:min(len(*field), 255)]
		b = append(append(b, byte(len(s))), s...)
	}
	b = appendBool(b, h.Strict)
	binary.BigEndian.PutUint16(b[start-2:], uint16(len(b)-start))
	return b
}

// texts returns the fields that are sent as short strings.
func (h *Handshake) texts() []*string {
	return []*string{&h.Cluster, &h.Node, &h.Disk, &h.Arch, &h.Target, &h.Nonce, &h.Proof}
}

// ReadHandshake reads a handshake. If it has an unknown version, only Version and Code are set.
func ReadHandshake(r io.Reader) (h Handshake, err error) {
	var head [8]byte
	if _, err := io.ReadFull(r, head[:]); err != nil {
		return h, err
	}
	if string(head[:4]) != magic {
		return h, errHandshake
	}
	h.Version, h.Code = Version(head[4]), head[5]
	n := int(binary.BigEndian.Uint16(head[6:]))
	if n > handshakeMax {
		return h, errHandshake
	}
	body := make([]byte, n)
	if _, err := io.ReadFull(r, body); err != nil {
		return h, err
	}
	if h.Version < Oldest || h.Version > Latest {
		return h, nil
	}
	for _, field := range h.texts() {
		if len(body) == 0 || len(body) < 1+int(body[0]) {
			return h, errHandshake
		}
		end := 1 + int(body[0])
		*field, body = string(body[1:end]), body[end:]
	}
	if len(body) == 0 || body[0] > 1 { // one form for one meaning: Prove appends what was read
		return h, errHandshake
	}
	h.Strict, body = body[0] == 1, body[1:]
	if len(body) != 0 {
		return h, errHandshake
	}
	return h, nil
}
