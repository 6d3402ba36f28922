package proxy

import (
	"slices"
	"strings"

	"github.com/redfence/redfence/fsm"
	"github.com/redfence/redfence/internal/relay"
	"github.com/redfence/redfence/server/internal/resp"
)

// traits are what the proxy must know of a command, or of any command of a round. They come from the command table.
type traits uint16

const (
	writes     traits = 1 << iota // it must not run twice
	waits                         // it may block, so it is a round of its own
	opaque                        // it has no tag, yet may have an effect
	sets                          // it may change the state of the connection
	subscribes                    // it changes subscriptions; such commands are a round of their own
	counts                        // it counts subscribers, as the users of a lock that is a subscription do
	pins                          // from here on the connection stays with its node
	binding                       // it takes a lock or opens a session that ends with the connection
	redirected                    // it subscribes to the invalidations of other connections, which must be on its node
	poolable                      // another client's link may carry it
)

// classify returns the traits of a request. It replaces one that the node must not get by its refusal.
func classify(req *resp.Request) traits {
	if req.Refusal == "" && req.Args[0] == relay.Name {
		req.Refusal = fsm.UnknownCommand(req.Args).Str
	}
	if req.Refusal != "" {
		req.Args = []string{relay.Name, relay.Refuse, req.Refusal}
		return 0
	}
	spec, _ := fsm.Resolve(req.Args)
	switch {
	case spec == nil: // a newer node may know it
		return writes
	case spec.Where == fsm.StateMachine:
		return classifyData(spec, req.Args)
	case spec.Name == "subscribe" && slices.Contains(req.Args, "__redis__:invalidate"):
		return pins | redirected
	case strings.HasSuffix(spec.Name, "subscribe"):
		return subscribes | sets
	case spec.Has(fsm.Pins) && !(spec.Name == "client|tracking" && tracksNothingYet(req.Args[2:])):
		return pins
	case spec.Name == "pubsub|numsub" || spec.Name == "pubsub|shardnumsub":
		return counts | sets
	case spec.Name == "exec":
		return writes | sets
	case spec.Name == "wait" || spec.Name == "waitaof":
		return waits | opaque
	case spec.Has(fsm.Admin):
		return opaque | sets
	case spec.Name == "ping" || spec.Name == "echo":
		return 0
	}
	return sets
}

// classifyData returns the traits of a command of the state machine.
func classifyData(spec *fsm.Spec, args []string) (t traits) {
	if !spec.Has(fsm.Read) || spec.Has(fsm.Write) || spec.Has(fsm.Script) {
		t = writes
	}
	if fsm.MayWait(spec, args) {
		t |= waits | opaque
	}
	switch ephemeral, async := relay.LockOptions(spec, args); {
	case ephemeral:
		t |= pins | binding
	case async:
		t |= pins
	case relay.Poolable(spec, args):
		t |= poolable
	}
	return t
}

// tracksNothingYet reports whether options of CLIENT TRACKING leave the tracking to a later CLIENT CACHING, or turn it off. rueidis
// begins each connection with ON OPTIN.
func tracksNothingYet(options []string) bool {
	return slices.Contains([]string{"off", "on optin", "on optin noloop", "on noloop optin"}, strings.ToLower(strings.Join(options, " ")))
}
