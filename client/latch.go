package client

import (
	"context"
	"crypto/rand"
	"errors"
	"slices"
	"strconv"
	"strings"
)

var (
	// ErrLatchBusy is returned by [Latch.Start] if the previous run has not reached zero.
	ErrLatchBusy = errors.New("client: the previous run of the latch has not reached zero")
	// ErrRunLost is returned by [LatchRun.Wait] if the cluster has no record of the run. The run may not have reached zero.
	ErrRunLost = errors.New("client: the run of the latch was deleted or is no longer recorded")
)

// Latch is a counter on which programs wait until it reaches zero, for example until all parts of a job are done.
// It can then be set again. Each countdown is called a run.
//
// The methods of a Latch act on the run that is current when they are called. If a part or a waiter can outlive its run,
// use [Latch.Start] and the methods of [LatchRun].
//
// A Latch is safe for concurrent use by multiple goroutines.
type Latch struct {
	c    *Client
	name string
}

// Latch returns a handle for the named latch. It sends no request. The name must not be used for a lock or any other key.
func (c *Client) Latch(name string) *Latch { return &Latch{c, name} }

// A latch is a hash. "left" is the count, "set" the ID of the run, and "done" lists the IDs of the latest runs that reached zero
// before it. Each CountDown adds a field with an ID of its own, so that a retry does not count twice. At zero the hash is replaced,
// which notifies the watchers of the name, and expires after latchKept.
//
// A latch that an older client stored may lack "done".
const (
	setLatch = `
local left, set, done = unpack(redis.call('hmget', KEYS[1], 'left', 'set', 'done'))
done = done or ''
if set == ARGV[2] or string.find(done, ARGV[2], 1, true) then return 1 end
if left and tonumber(left) > 0 then return 0 end
if not left and redis.call('exists', KEYS[1]) == 1 then return redis.error_reply('WRONGTYPE the name is not that of a latch') end
if set then done = string.sub(done .. ' ' .. set, -ARGV[3] * (#set + 1)) end
redis.call('del', KEYS[1])
redis.call('hset', KEYS[1], 'left', ARGV[1], 'set', ARGV[2], 'done', done)
return 1`

	countLatch = `
local left, set, done = unpack(redis.call('hmget', KEYS[1], 'left', 'set', 'done'))
if set ~= ARGV[1] or not left or left == '0' then return 0 end
if redis.call('hsetnx', KEYS[1], ARGV[2], '') == 0 or redis.call('hincrby', KEYS[1], 'left', -1) > 0 then return 1 end
redis.call('del', KEYS[1])
redis.call('hset', KEYS[1], 'left', 0, 'set', set, 'done', done or '')
redis.call('pexpire', KEYS[1], ARGV[3])
return 1`
)

// Start begins a run that counts down from n, which must be between 1 and [LatchMax].
// It returns [ErrLatchBusy] and changes nothing if the previous run has not reached zero.
func (l *Latch) Start(ctx context.Context, n int) (*LatchRun, error) {
	if n < 1 || n > LatchMax {
		return nil, errors.New("client: a latch counts down from 1 to " + strconv.Itoa(LatchMax))
	}
	run := l.Run(rand.Text())
	v, err := l.c.do(ctx, limited, "EVAL", setLatch, 1, l.name, n, run.id, latchHistory)
	if err != nil {
		return nil, err
	}
	if v != int64(1) {
		return nil, ErrLatchBusy
	}
	return run, nil
}

// Set is like [Latch.Start], but only reports whether it began a run. It returns false and a nil error if the previous run has not
// reached zero.
func (l *Latch) Set(ctx context.Context, n int) (bool, error) {
	_, err := l.Start(ctx, n)
	if errors.Is(err, ErrLatchBusy) {
		return false, nil
	}
	return err == nil, err
}

// Run returns a handle for the run with the given [LatchRun.ID], which another program may have started. It sends no request.
func (l *Latch) Run(id string) *LatchRun { return &LatchRun{l, id} }

// CountDown decrements the count of the current run, as [LatchRun.CountDown] does. It does nothing if the count is zero.
func (l *Latch) CountDown(ctx context.Context) error {
	s, err := l.state(ctx)
	if err != nil || s.left == 0 {
		return err
	}
	return l.Run(s.run).CountDown(ctx)
}

// Count returns the count of the current run, or 0 if the latch is not set.
func (l *Latch) Count(ctx context.Context) (int, error) {
	s, err := l.state(ctx)
	return s.left, err
}

// Wait blocks until the current run reaches zero, even if the latch is set again immediately afterwards.
// It returns an error if ctx is done first.
//
// Wait also returns nil if the latch is not set, or is deleted. [LatchRun.Wait] returns nil only for a run that reached zero.
func (l *Latch) Wait(ctx context.Context) error {
	var run string
	return l.c.until(ctx, l.name, func(ctx context.Context) (bool, error) {
		s, err := l.state(ctx)
		if run == "" {
			run = s.run
		}
		return s.left == 0 || s.run != run, err
	})
}

// latchState is the content of a latch's hash. It is zero if the latch is not set.
type latchState struct {
	left int
	run  string
	done []string
}

func (l *Latch) state(ctx context.Context) (latchState, error) {
	v, err := l.c.do(ctx, limited, "HMGET", l.name, "left", "set", "done")
	if err != nil {
		return latchState{}, err
	}
	fields, _ := v.([]any)
	if len(fields) != 3 {
		return latchState{}, errReply
	}
	if fields[0] == nil {
		return latchState{}, nil
	}
	count, _ := fields[0].(string)
	run, _ := fields[1].(string)
	done, _ := fields[2].(string)
	left, err := strconv.Atoi(count)
	if err != nil {
		return latchState{}, errReply
	}
	return latchState{left, run, strings.Fields(done)}, nil
}

// LatchRun is one countdown of a [Latch]. Its methods never act on another run.
// It is safe for concurrent use by multiple goroutines.
type LatchRun struct {
	latch *Latch
	id    string
}

// ID returns the unique ID of the run. Other programs pass it to [Latch.Run].
func (r *LatchRun) ID() string { return r.id }

// CountDown decrements the count of the run. A call counts once, even if the client retries it after a lost reply.
// It does nothing if the run has reached zero or was deleted.
func (r *LatchRun) CountDown(ctx context.Context) error {
	_, err := r.latch.c.do(ctx, limited, "EVAL", countLatch, 1, r.latch.name, r.id, rand.Text(), millis(latchKept))
	return err
}

// Wait blocks until the run reaches zero. It returns an error if ctx is done first, and [ErrRunLost] if the latch is deleted.
//
// The cluster records a completed run for at least a minute, or until 100 later runs have completed. After that Wait returns ErrRunLost.
func (r *LatchRun) Wait(ctx context.Context) error {
	return r.latch.c.until(ctx, r.latch.name, func(ctx context.Context) (bool, error) {
		s, err := r.latch.state(ctx)
		switch {
		case err != nil:
			return false, err
		case s.run == r.id && r.id != "":
			return s.left == 0, nil
		case slices.Contains(s.done, r.id):
			return true, nil
		}
		return false, ErrRunLost
	})
}
