package compat_test

import (
	"cmp"
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"sync"
	"time"

	"github.com/redfence/redfence/internal/relay"
)

const (
	// sleepLimit is how long a free lock may have a waiter, on the clock of a plain client of the same proxy.
	sleepLimit = time.Second
	// countWait is how long a count of subscribers waits for a silent node, and then for the subscribers that it had before its restart.
	countWait = 4*time.Second + relay.CountedTime
	// workTime is the mean time between a holder's calls.
	workTime = 100 * time.Millisecond
	// longestTurn is well within a lease, and within the time after which some waiters give up.
	longestTurn = 4 * time.Second
)

var errTwoHolders = errors.New("two holders")

// rival is a program in the mode "steps" that competes for a lock.
type rival struct {
	stepper
	library *library
	polls   bool // it waits by repeating "acquire"
}

// answer is the result of a rival's call.
type answer struct {
	call
	err error
}

// begin sends a request.
func (r *rival) begin(request string, args ...any) <-chan answer {
	polls := request == "wait" && r.polls
	if polls {
		request = "acquire"
	}
	result := make(chan answer, 1)
	go func() {
		c, err := r.exchange(append([]any{request}, args...)...)
		for polls && err == nil && !c.ok && c.note == "" {
			<-time.After(retryPause)
			c, err = r.exchange(request)
		}
		if err == nil && !c.ok && c.note != untold {
			err = fmt.Errorf("%s failed at %s after %d ms: %.1000s", request, stamp(c.end), c.end-c.start, c.note)
		}
		result <- answer{c, err}
	}()
	return result
}

// await returns the answer of a call. It ends a program that gives none.
func (r *rival) await(result <-chan answer) (call, error) {
	select {
	case a := <-result:
		return a.call, a.err
	case <-time.After(programLimit):
		r.cmd.Process.Kill()
		<-result
		return call{}, fmt.Errorf("a call has not returned within %v", programLimit)
	}
}

func (r *rival) do(request string, args ...any) (call, error) {
	return r.await(r.begin(request, args...))
}

// sleepLimit returns how long the rival may sleep on a free lock, if it had waited for some time before the release.
func (r *rival) sleepLimit(waited time.Duration) time.Duration {
	switch {
	case r.library.Name == "portalocker": // its count of subscribers has to wait for an absent node
		return sleepLimit + countWait
	case strings.Contains(r.library.Quirks, redissonDrops) && waited < 2*workTime: // it may not be blocked yet
		return programLimit
	}
	return sleepLimit
}

func stamp(unixMilli int64) string { return time.UnixMilli(unixMilli).Format("15:04:05.000") }

// round is the play of all duels during one fault.
type round struct {
	plain        *control
	started      sync.WaitGroup // until each duel has a holder
	struck, over chan struct{}  // closed when the fault has begun, and after the recovery
}

// duel is two rivals that take turns with one lock: one holds it, and the other waits.
type duel struct {
	holder, waiter *rival
	// keeps makes a holder renew the lock through the fault. Otherwise it releases as the fault begins, and short turns follow.
	keeps bool
}

// play takes turns with a new name until the round is over, or a turn fails.
func (d *duel) play(r *round, name string, lease time.Duration) error {
	newLock := []any{lease.Milliseconds(), name}
	_, err := d.holder.do("wait", newLock...)
	r.started.Done()
	if err != nil {
		return err
	}
	err = d.turn(r, newLock...)
	for err == nil && !isClosed(r.over) {
		err = d.turn(r)
	}
	_, lastErr := d.holder.do("release")
	return cmp.Or(err, lastErr)
}

// turn passes the lock from the holder to the waiter, and swaps their roles.
func (d *duel) turn(r *round, newLock ...any) error {
	waiting := d.waiter.begin("wait", newLock...)
	began := r.plain.served()
	workErr := d.work(r)
	waited := r.plain.served() - began
	release, releaseErr := d.holder.do("release")
	freed := r.plain.served()
	grant, waitErr := d.waiter.await(waiting)
	slept := r.plain.served() - freed
	d.holder, d.waiter = d.waiter, d.holder
	err := errors.Join(workErr, releaseErr, waitErr)
	switch {
	case grant.ok && grant.end < release.start:
		return errors.Join(err, fmt.Errorf("%w from %s to %s", errTwoHolders, stamp(grant.end), stamp(release.start)))
	case releaseErr == nil && slept > d.holder.sleepLimit(waited):
		return errors.Join(err, fmt.Errorf("the waiter slept for %v after the release at %s", slept, stamp(release.end)))
	}
	return err
}

// work is what the holder does in its turn.
func (d *duel) work(r *round) error {
	end := r.struck
	if d.keeps {
		end = r.over
	} else if isClosed(r.struck) {
		<-time.After(workTime/2 + rand.N(workTime))
	}
	for limit := time.After(longestTurn); ; {
		select {
		case <-end:
			return nil
		case <-limit:
			return nil
		case <-time.After(workTime):
		}
		if d.keeps && d.holder.library.None["extend"] == "" {
			if _, err := d.holder.do("extend"); err != nil {
				return err
			}
		}
	}
}

func isClosed(c <-chan struct{}) bool {
	select {
	case <-c:
		return true
	default:
		return false
	}
}
