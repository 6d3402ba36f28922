package topology

import (
	"context"
	"encoding/json"
	"maps"
	"slices"
	"strings"

	"github.com/redfence/redfence/server/replica"
)

// A node needs the addresses of the others most when it can't ask for them: after it has lost its quorum, and after a start without one. So
// the nodes exchange them whenever a leader begins to serve one, and each keeps a copy on its disk.

// exchangePrefix begins a query that has the Announcement of the node that asks. The answer is that to Query.
const exchangePrefix = "my addresses for Redis clients: "

// load reads the addresses from before the start. A damaged copy counts as none.
func (d *Directory) load() {
	_ = json.Unmarshal(d.backend.KeptAddresses(), &d.kept)
}

// learn records the announcement of another node, and returns its name. It returns "" if text is none. The lock is held.
func (d *Directory) learn(text string) string {
	var a Announcement
	if json.Unmarshal([]byte(text), &a) != nil || a.Node == "" {
		return ""
	}
	old, known := d.told[a.Node]
	d.told[a.Node] = a
	if !(known && slices.Equal(old.Clients, a.Clients) && slices.Equal(old.Sentinels, a.Sentinels)) {
		all := map[string]Announcement{}
		maps.Copy(all, d.kept)
		maps.Copy(all, d.told)
		if data, err := json.Marshal(all); err == nil {
			d.backend.KeepAddresses(data)
		}
	}
	return a.Node
}

// Exchange answers the query of a node that tells its addresses. It returns false for any other query.
func (d *Directory) Exchange(query string) (answer string, ok bool) {
	text, ok := strings.CutPrefix(query, exchangePrefix)
	if !ok {
		return "", false
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	d.learn(text)
	return d.Answer(), true
}

// exchange tells the other nodes the addresses of this one and learns theirs. It waits for that only if those of the leader are unknown,
// since a node that hangs delays the answers.
func (d *Directory) exchange() {
	done := make(chan struct{})
	go func() {
		defer close(done)
		ctx, cancel := context.WithTimeout(context.Background(), surveyMax)
		defer cancel()
		answers, _ := d.backend.Survey(ctx, exchangePrefix+d.Answer()) // after an error the next leader causes another
		d.mu.Lock()
		defer d.mu.Unlock()
		for _, text := range answers {
			d.learn(text)
		}
	}()
	if !d.knowsLeader() {
		<-done
	}
}

// knowsLeader reports whether the addresses of the leader are known, or there is none. Its record in the log has one address, which is all
// where the nodes have one port for clients.
func (d *Directory) knowsLeader() bool {
	leader, _ := d.backend.Leader()
	recorded := slices.ContainsFunc(d.backend.Status().Members, func(m replica.MemberStatus) bool { return m.Node == leader && m.Client != "" })
	d.mu.Lock()
	defer d.mu.Unlock()
	_, told := d.told[leader]
	return leader == "" || told || recorded && len(d.self.Clients) <= 1
}
