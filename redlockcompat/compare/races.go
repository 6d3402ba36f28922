package compare

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"sync"
	"sync/atomic"

	"github.com/redis/go-redis/v9"
)

// RaceRun is one series of races on one system: in each, all clients ask once for the same free name, at the same time.
type RaceRun struct {
	System  string `json:"system"`
	Command string `json:"command"` // "SET NX" or "script"
	Clients int    `json:"clients"`
	Races   int    `json:"races"`
	// NoWinner is the number of races in which no client got a majority of the masters.
	NoWinner int `json:"no_winner"`
	// Errors is the number of requests that timed out or failed. They count as refusals.
	Errors int64 `json:"errors"`
}

// ballot is a command that asks one master for its vote. ask returns redis.Nil if the name is taken.
type ballot struct {
	command string
	ask     func(ctx context.Context, master *redis.Client, name, value string) error
}

// acquireScript checks the name before it sets it, as the scripts of lock libraries do.
var acquireScript = redis.NewScript(`if redis.call("exists", KEYS[1]) == 1 then return false end
redis.call("set", KEYS[1], ARGV[1], "PX", ARGV[2])
return 1`)

var ballots = []ballot{
	{"SET NX", func(ctx context.Context, master *redis.Client, name, value string) error {
		return master.SetArgs(ctx, name, value, redis.SetArgs{Mode: "NX", TTL: lease}).Err()
	}},
	{"script", func(ctx context.Context, master *redis.Client, name, value string) error {
		return acquireScript.Run(ctx, master, []string{name}, value, lease.Milliseconds()).Err()
	}},
}

// races runs so many races, each for a name that begins with prefix.
func (s *system) races(ctx context.Context, b ballot, prefix string, races int) (*RaceRun, error) {
	var clients []*client
	for range raceClients {
		c := s.client(newReach(), 1)
		defer c.close()
		clients = append(clients, c)
	}
	// The first race connects and loads the script, and is not counted.
	b.race(ctx, clients, prefix)
	run := &RaceRun{System: s.name, Command: b.command, Clients: raceClients, Races: races}
	for i := range races {
		won, failed := b.race(ctx, clients, fmt.Sprintf("%s:%d", prefix, i))
		if ctx.Err() != nil {
			return nil, context.Cause(ctx)
		}
		if !won {
			run.NoWinner++
		}
		run.Errors += failed
	}
	return run, nil
}

// race starts all clients at the same time, and each asks its masters concurrently. It returns whether a client got a majority, and
// the number of requests that failed.
func (b ballot) race(ctx context.Context, clients []*client, name string) (won bool, failed int64) {
	votes := make([]atomic.Int64, len(clients))
	var errs atomic.Int64
	var all sync.WaitGroup
	start := make(chan struct{})
	for i, c := range clients {
		all.Go(func() {
			<-start
			for _, master := range c.conns {
				all.Go(func() {
					if err := b.ask(ctx, master, name, strconv.Itoa(i)); err == nil {
						votes[i].Add(1)
					} else if !errors.Is(err, redis.Nil) {
						errs.Add(1)
					}
				})
			}
		})
	}
	close(start)
	all.Wait()
	for i, c := range clients {
		won = won || int(votes[i].Load()) > len(c.conns)/2
	}
	return won, errs.Load()
}
