package server

import (
	"slices"

	"github.com/redfence/redfence/fsm"
	"github.com/redfence/redfence/fsm/reply"
	"github.com/redfence/redfence/server/internal/catalog"
	"github.com/redfence/redfence/server/internal/resp"
	"github.com/redfence/redfence/server/internal/tracking"
)

// clientCache is the state of a connection's client-side caching.
type clientCache struct {
	mode        *tracking.Mode  // nil without client tracking
	client      tracking.Client // the connection in the invalidation table
	caching     string          // "yes" or "no" after CLIENT CACHING
	writtenKeys map[string]bool // keys that the batch may write; "" for all
}

// trackKeys adds the keys that a command is about to read to the invalidation table, if the
// client asked for that. A read behind a write of the same key waits for the write: its
// invalidation comes behind the write's reply, and only a key that is added after that is
// invalidated again. A broadcast needs no keys, but its invalidations wait for the reply, too.
func (c *connection) trackKeys(spec *fsm.Spec, args []string) {
	if c.cache.mode.OptIn && c.cache.caching != "yes" || c.cache.caching == "no" {
		return
	}
	if !spec.Has(fsm.Read) && !spec.Has(fsm.Script) {
		return
	}
	if c.cache.mode.Broadcast {
		c.server.notifier.Invalidations.Defer(&c.cache.client, nil)
		return
	}
	keys, _, refusal := catalog.Keys(args)
	if refusal.IsError() || len(keys) == 0 {
		return
	}
	c.flushWritten(keys)
	c.server.notifier.Invalidations.Read(&c.cache.client, keys)
}

// flushWritten flushes the batch if it may write one of the keys.
func (c *connection) flushWritten(keys []string) {
	if c.cache.writtenKeys[""] || slices.ContainsFunc(keys, func(key string) bool { return c.cache.writtenKeys[key] }) {
		c.flushBatch()
		c.forgetWritten()
	}
}

// forgetWritten empties writtenKeys, once all its invalidations are pushed. A map keeps the
// memory that it once needed.
func (c *connection) forgetWritten() {
	if len(c.cache.writtenKeys) > 1024 {
		c.cache.writtenKeys = nil
	}
	clear(c.cache.writtenKeys)
}

// invalidateBehind returns an after for addToBatch that puts the invalidations of a command's own
// changes right behind its reply, as Redis does. Other invalidations come behind all replies.
// Two commands that may change a key which the client caches are not in one batch, since it
// would not be known which of them changed it.
func (c *connection) invalidateBehind(spec *fsm.Spec, queue []queuedCommand, after func(fsm.Answer) reply.Value) func(fsm.Answer) reply.Value {
	if spec.Has(fsm.Read) && !spec.Has(fsm.Write) && !spec.Has(fsm.Script) {
		return after
	}
	keys, all := keysOfQueue(queue)
	if c.server.notifier.Invalidations.Defer(&c.cache.client, keys) {
		c.flushWritten(keys)
	}
	if c.cache.writtenKeys == nil {
		c.cache.writtenKeys = map[string]bool{}
	}
	for _, key := range keys {
		c.cache.writtenKeys[key] = true
	}
	if all {
		c.cache.writtenKeys[""] = true
	}
	if c.replyMode.isSilent() {
		return after
	}
	return func(got fsm.Answer) reply.Value {
		v := got.Value
		if after != nil {
			v = after(got)
		}
		if v.IsError() { // the caller counts errors, and must see that it is one
			return v
		}
		invalidations := c.server.notifier.Invalidations.Take(&c.cache.client, keys, all)
		if len(invalidations) == 0 {
			return v
		}
		return resp.Several(append([]reply.Value{v}, invalidations...)...)
	}
}

// keysOfQueue returns the keys of commands, and whether one of them concerns all keys.
func keysOfQueue(queue []queuedCommand) (keys []string, all bool) {
	for i := range queue {
		q := &queue[i]
		all = all || q.spec.Name == "flushall" || q.spec.Name == "flushdb"
		if own, _, refusal := catalog.Keys(q.args); !refusal.IsError() {
			keys = append(keys, own...)
		}
	}
	return keys, all
}
