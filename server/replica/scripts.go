package replica

import (
	"github.com/redfence/redfence/fsm"
	"github.com/redfence/redfence/internal/ratelog"
)

// reportStoppedScripts counts and logs the scripts of an entry that exceeded their budget. Only the leader that proposed the entry does
// so, and a replay therefore reports nothing.
func (n *Node) reportStoppedScripts(res *fsm.Result) {
	const text = "script exceeded its budget and was rolled back; fix the script, or raise --script-budget"
	for _, s := range res.StoppedScripts {
		if t := n.leader.Term(); t == nil || t.Number != res.Term {
			return
		}
		if label := n.counters.ScriptsStopped.Add(s.SHA1); n.limiter.Allow(text+label, ratelog.RepeatMax) {
			n.log.Warn(text, "sha1", s.SHA1, "user", s.User)
		}
	}
}
