package client

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/redis/go-redis/v9"
)

// class decides how a command shares the connections to a node.
type class int

const (
	urgent   class = iota // renewals and health checks go first
	ordinary              // releases, and the like
	limited               // lock requests and reads, of which there may be any number: requestsMax at a time
	noticed               // lock requests after a notice, sent first so that reservations do not expire: noticedMax at a time
	blocking              // the commands of Client.Do may block, so each takes a connection: blockingMax at a time
	classes
)

// pool has the connections to a node for all commands but waits and subscriptions. A command is sent at once while fewer than
// pipelinesMax are in flight. The others are queued, and share the next connection that becomes free.
type pool struct {
	*redis.Client
	now func() time.Duration

	mu sync.Mutex
	// busy counts the pipelines in flight. It is at least 1 while the queue isn't empty.
	busy int
	// queue holds the requests that wait for a connection: the urgent ones at index 0, and all others at index 1.
	queue [2][]*request
	// fullUntil is the time before which busy doesn't grow beyond 1, because a connection was refused.
	fullUntil time.Duration
}

// request is a list of commands in the queue of a pool. The pool's mutex guards taken.
type request struct {
	ctx      context.Context
	class    class
	commands [][]any
	replies  chan []*redis.Cmd
	taken    bool
}

// sender returns the sender for a class. Its context must have a deadline.
func (p *pool) sender(class class) sender {
	if class == blocking {
		return direct(p.Client)
	}
	return func(ctx context.Context, commands ...[]any) []*redis.Cmd {
		r := &request{ctx: ctx, class: min(class, ordinary), commands: commands, replies: make(chan []*redis.Cmd, 1)}
		if p.admit(r) {
			p.run([]*request{r})
		}
		return p.await(r)
	}
}

// admit reports whether r may be sent now. Otherwise it queues r.
func (p *pool) admit(r *request) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	r.taken = p.admits()
	if r.taken {
		p.busy++
	} else {
		p.queue[r.class] = append(p.queue[r.class], r)
	}
	return r.taken
}

// hasRoom reports whether a command would be sent at once.
func (p *pool) hasRoom() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.admits()
}

// admits is hasRoom for a caller that holds mu.
func (p *pool) admits() bool { return p.busy == 0 || p.busy < pipelinesMax && p.now() >= p.fullUntil }

// await returns the replies to r. Like the driver, it returns context.Canceled only for commands that it never sends, and waits for the
// others until the deadline.
func (p *pool) await(r *request) []*redis.Cmd {
	select {
	case replies := <-r.replies:
		return replies
	case <-r.ctx.Done():
	}
	p.mu.Lock()
	taken := r.taken
	p.mu.Unlock()
	if !taken {
		return r.failed(r.ctx.Err())
	}
	end, _ := r.ctx.Deadline()
	select {
	case replies := <-r.replies:
		return replies
	case <-time.After(time.Until(end)):
	}
	if len(r.replies) > 0 { // a dial that timed out shows that nothing was sent
		return <-r.replies
	}
	return r.failed(context.DeadlineExceeded)
}

// run sends requests in one pipeline, and then starts the next one.
func (p *pool) run(requests []*request) {
	ctx, commands := requests[0].ctx, requests[0].commands
	if len(requests) > 1 {
		var last time.Time
		commands = nil
		for _, r := range requests {
			commands = append(commands, r.commands...)
			if end, _ := r.ctx.Deadline(); end.After(last) {
				last = end
			}
		}
		var cancel context.CancelFunc
		ctx, cancel = context.WithDeadline(context.Background(), last)
		defer cancel()
	}
	replies := direct(p.Client)(ctx, commands...)
	if isFull(replies[0].Err()) {
		if p.putBack(requests) {
			return
		}
		if p.PoolStats().IdleConns > 0 { // one has become free meanwhile
			replies = direct(p.Client)(ctx, commands...)
		}
	}
	for _, r := range requests {
		r.replies <- replies[:len(r.commands)]
		replies = replies[len(r.commands):]
	}
	if next := p.next(); len(next) > 0 {
		go p.run(next)
	}
}

// putBack leaves requests that got no connection to the other pipelines. It returns false if there are none.
func (p *pool) putBack(requests []*request) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.fullUntil = p.now() + fullPause
	if p.busy == 1 {
		return false
	}
	p.busy--
	for _, r := range slices.Backward(requests) {
		p.queue[r.class] = slices.Insert(p.queue[r.class], 0, r)
	}
	return true
}

// next takes the requests for a connection that has become free. A large request goes alone, since a node may close the connection for it.
func (p *pool) next() (requests []*request) {
	p.mu.Lock()
	defer p.mu.Unlock()
	commands, bytes := 0, 0
	for class := range p.queue {
		for q := &p.queue[class]; len(*q) > 0; (*q)[0], *q = nil, (*q)[1:] {
			r := (*q)[0]
			if err := r.ctx.Err(); err != nil {
				r.replies <- r.failed(err)
				continue
			}
			commands, bytes = commands+len(r.commands), bytes+r.size()
			if len(requests) > 0 && (commands > batchMax || bytes > pipelineBytes) {
				return requests
			}
			r.taken, requests = true, append(requests, r)
		}
	}
	if len(requests) == 0 {
		p.busy--
	}
	return requests
}

// size returns the length of the request's strings.
func (r *request) size() (bytes int) {
	for _, args := range r.commands {
		for _, arg := range args {
			s, _ := arg.(string)
			bytes += len(s)
		}
	}
	return bytes
}

// failed returns err as the reply to each command.
func (r *request) failed(err error) []*redis.Cmd {
	return slices.Repeat([]*redis.Cmd{redis.NewCmdResult(nil, err)}, len(r.commands))
}
