package client

import (
	"context"
	"errors"
	"strconv"
)

// A Barrier synchronizes a fixed number of participants at the start and the end of their
// work. No participant starts before all have entered, and none continues before all have
// left. A Barrier can be reused for any number of rounds.
type Barrier struct{ lock }

// Barrier returns the barrier with the given name. participants must be from 1 to
// [BarrierMax], and the same for all clients that use the name. [WithSession],
// [WithOwner], [WithDelay] and [WithNote] are not supported.
func (c *Client) Barrier(name string, participants int, options ...Option) *Barrier {
	return &Barrier{lock{c: c, names: []string{name}, terms: newTerms(options), barrier: true, together: participants}}
}

// enterBarrier takes the lock that all participants share. The last participant begins the round: it gives each holder a note
// with its own token, which no other round has. The lock is granted to no other client until all of them have left.
const enterBarrier = `
local function field(pairs, name)
  for i = 1, #pairs, 2 do if pairs[i] == name then return pairs[i + 1] end end
end
local owner, holders, present = ARGV[1], field(redis.call('lock.info', KEYS[1]) or {}, 'holders') or {}, false
for _, h in ipairs(holders) do present = present or field(h, 'owner') == owner end
if not present and holders[1] and field(holders[1], 'note') ~= '' then return false end
local got = redis.call('lock.acquire', KEYS[1], owner, ARGV[2], 'shared')
if not got or present or #holders + 1 < tonumber(ARGV[3]) then return got end
local round = string.format('round %.0f', got[1])
for _, h in ipairs(holders) do redis.call('lock.acquire', KEYS[1], field(h, 'owner'), 1, 'shared', 'note', round) end
redis.call('lock.acquire', KEYS[1], owner, 1, 'shared', 'note', round)
return got`

// A Passage is one participant's place in one round of a [Barrier]. Its context is
// canceled if its lease is lost, and the other participants then continue without it.
type Passage struct {
	*Grant
	round string
}

// Enter blocks until all participants have entered or ctx is done. A participant that
// crashes while it waits is counted until its lease expires. Enter returns [ErrLost] if
// the caller's own lease is lost during the wait.
func (b *Barrier) Enter(ctx context.Context) (*Passage, error) {
	var g *Grant
	err := b.c.until(ctx, b.names[0], func(ctx context.Context) (_ bool, err error) {
		g, err = b.acquire(ctx, false)
		if errors.Is(err, ErrHeld) { // the last round isn't over
			return false, nil
		}
		return err == nil, err
	})
	if err != nil {
		return nil, err
	}
	p := &Passage{Grant: g}
	err = b.c.until(ctx, b.names[0], func(ctx context.Context) (bool, error) {
		rounds, err := b.rounds(ctx)
		if err != nil {
			return false, err
		}
		if !g.lease.check() {
			return false, context.Cause(g.lease.inner)
		}
		round, present := rounds[g.Owner()]
		if !present {
			return false, ErrLost
		}
		p.round = round
		return round != "", nil
	})
	if err != nil {
		return nil, errors.Join(err, p.giveUp())
	}
	return p, nil
}

// giveUp releases the place of a participant that didn't wait for the others.
func (p *Passage) giveUp() error {
	ctx, cancel := context.WithTimeout(context.Background(), closeMax)
	defer cancel()
	if err := p.Unlock(ctx); !errors.Is(err, ErrLost) && !errors.Is(err, ErrClosed) {
		return err
	}
	return nil
}

// Leave gives up the participant's place, and blocks until all other participants have
// left or ctx is done. It returns [ErrLost] if the lease had already ended. Leave may be
// called again to resume waiting.
func (p *Passage) Leave(ctx context.Context) error {
	if err := p.Unlock(ctx); err != nil && !errors.Is(err, ErrReleased) {
		return err
	}
	b := &Barrier{lock{c: p.request.c, names: p.request.names}}
	return b.c.until(ctx, b.names[0], func(ctx context.Context) (bool, error) {
		rounds, err := b.rounds(ctx)
		for _, round := range rounds {
			if round == p.round {
				return false, err
			}
		}
		return err == nil, err
	})
}

// rounds returns the round of each participant by its owner, "" before it has begun.
func (b *Barrier) rounds(ctx context.Context) (map[string]string, error) {
	v, err := b.c.do(ctx, limited, "LOCK.INFO", b.names[0])
	if err != nil || v == nil {
		return nil, err
	}
	info, _ := v.(map[any]any)
	holders, _ := info["holders"].([]any)
	rounds := map[string]string{}
	for _, h := range holders {
		holder, _ := h.(map[any]any)
		owner, _ := holder["owner"].(string)
		rounds[owner], _ = holder["note"].(string)
	}
	return rounds, nil
}

// checkBarrier validates the number of participants and the options of a barrier.
func (l *lock) checkBarrier() error {
	if l.together < 1 || l.together > BarrierMax {
		return errors.New("client: a barrier has 1 to " + strconv.Itoa(BarrierMax) + " participants")
	}
	return l.terms.checkGroup("Barrier")
}
