package replica

import (
	"encoding/json"
	"slices"

	"github.com/redfence/redfence/server/replica/storage"
)

// loginsFile has the front end's record of its ACL file and password setting.
const loginsFile = "logins.json"

type storedLogins struct {
	Cluster string `json:"cluster"`
	Record  []byte `json:"record"`
}

// KeptLogins returns the last data of KeepLogins, or nil if there is none of this cluster or of one that it was recovered from.
func (n *Node) KeptLogins() []byte {
	var stored storedLogins
	data, err := n.disk.Read(loginsFile)
	if err == nil {
		err = json.Unmarshal(data, &stored)
	}
	if err != nil && !storage.IsNotExist(err) {
		n.log.Warn("failed to read the record of logins; this start applies no change of --acl-file or the password", "error", err)
	}
	if id := n.self.Get(); stored.Cluster != id.Cluster && !slices.Contains(id.ReplacedClusters, stored.Cluster) {
		return nil
	}
	return stored.Record
}

// KeepLogins writes data to disk for the next start, and logs a failure. It does nothing once the node is closed.
func (n *Node) KeepLogins(data []byte) {
	if !n.running.add() {
		return
	}
	defer n.running.done()
	text, _ := json.Marshal(storedLogins{n.self.Get().Cluster, data}) // a string and bytes: it can't fail
	if err := n.disk.Write(loginsFile, append(text, '\n')); err != nil {
		n.log.Warn("failed to save the record of logins; the next start may miss a change of --acl-file or the password", "error", err)
	}
}
