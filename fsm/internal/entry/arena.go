package entry

// slabKept is how many elements of a type an Arena keeps between entries.
const slabKept = 4096

// slabStep is how many elements are allocated at once, if that many may follow.
const slabStep = 256

// Arena holds the slices of a decoded entry, and is reused for the next one. Code that keeps a part of a command for longer must copy it.
type Arena struct {
	args     slab[string]
	clients  slab[Client]
	commands slab[Command]
	senders  slab[Sender]
}

// Reset releases the last entry, so that its strings can be collected.
func (r *Arena) Reset() {
	r.args.reset()
	r.clients.reset()
	r.commands.reset()
	r.senders.reset()
}

type slab[T any] struct {
	all  []T
	used int
}

// take returns n elements. If it must allocate, it includes up to follow elements for later calls.
func (r *slab[T]) take(n, follow int) []T {
	if n > len(r.all)-r.used || r.all == nil {
		r.all, r.used = make([]T, max(n, min(follow, slabStep), min(2*len(r.all), slabKept))), 0
	}
	part := r.all[r.used : r.used+n : r.used+n]
	r.used += n
	return part
}

func (r *slab[T]) reset() {
	if len(r.all) > slabKept {
		r.all = nil
	}
	clear(r.all[:min(r.used, len(r.all))])
	r.used = 0
}
