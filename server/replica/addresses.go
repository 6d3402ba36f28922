package replica

import (
	"bytes"
	"sync/atomic"

	"github.com/redfence/redfence/internal/sleep"
	"github.com/redfence/redfence/server/replica/internal/wake"
)

// addressesFile has the addresses at which clients reach the members, as the front end last knew them. A node that starts without a quorum
// sends its clients there. The node works without the file.
const addressesFile = "addresses.json"

// keptAddresses is the content of addressesFile.
type keptAddresses struct {
	atStart []byte
	latest  atomic.Pointer[[]byte]
	due     wake.Signal
}

// KeptAddresses returns what KeepAddresses was last given before this node's start, nil if there is nothing or it can't be read.
func (n *Node) KeptAddresses() []byte { return n.addresses.atStart }

// KeepAddresses stores data in the background, for KeptAddresses after the next start. data must not change any more.
func (n *Node) KeepAddresses(data []byte) {
	n.addresses.latest.Store(&data)
	n.addresses.due.Notify()
}

// writeAddresses writes the file whenever its content changes, until the node closes.
func (n *Node) writeAddresses() {
	written := n.addresses.atStart
	for sleep.Until(n.addresses.due, n.stop) {
		data := *n.addresses.latest.Load()
		if bytes.Equal(data, written) {
			continue
		}
		if err := n.disk.Write(addressesFile, data); err != nil {
			n.log.Warn("failed to save member addresses; after a restart without a quorum this node may not redirect clients", "error", err)
			continue
		}
		written = data
	}
}
