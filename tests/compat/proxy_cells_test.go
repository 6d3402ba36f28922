package compat_test

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
	"testing"
	"time"
)

// Where a library connects.
const (
	proxyPort  = "port"
	proxySeats = "seats"
	nodesSeats = "nodes' seats" // without the proxy, for comparison
)

const (
	// electionTime is more than an election takes.
	electionTime = time.Second
	// moveTime is more than the proxy takes to leave a follower. TestProxyPauses measures that against a lower aim.
	moveTime = 200 * time.Millisecond
	// usualTimeout is the shortest default timeout of the libraries that ownTimeouts lacks: that of Jedis.
	usualTimeout = 2 * time.Second
	// impatientFile has the results of the libraries in ownTimeouts.
	impatientFile = "impatient.json"
)

// using is node-redlock's block that renews by itself. The matrix has no row for it.
var using = &library{Name: "redlock 5/ioredis 5, using", Masters: true}

// ownTimeouts has the libraries that give a call less than electionTime by default.
var ownTimeouts = map[string]time.Duration{
	"rueidislock/PXAT":        20 * time.Millisecond,
	"redlock-ng":              100 * time.Millisecond,
	"redlock-ng/asyncio":      100 * time.Millisecond,
	"redlock-universal/GLIDE": 250 * time.Millisecond,
	"redsync/go-redis":        500 * time.Millisecond, // 5 % of the lease
	"redsync/redigo":          500 * time.Millisecond,
	"redsync/rueidis":         500 * time.Millisecond,
	using.Name:                500 * time.Millisecond,
}

// gateCells are those of the gate.
var gateCells = []string{"Redisson RLock, port", "redlock 5/ioredis 5, port", "redlock 5/ioredis 5, seats"}

// cell is a library on one kind of address.
type cell struct {
	library  *library
	run      runner
	where    string
	duels    []*duel
	failures map[string]int // the rounds with a failure, by the victim's role
}

func (c *cell) name() string { return c.library.Name + ", " + c.where }

func (c *cell) timeout() time.Duration { return cmp.Or(ownTimeouts[c.library.Name], usualTimeout) }

func (c *cell) lease() time.Duration {
	if c.library == using {
		return 600 * time.Millisecond // it renews 500 ms before the end, so every fault meets a renewal
	}
	return 10 * time.Second
}

// polls reports whether a waiter repeats single tries. The retries of redlock 5 and its fork keep the votes of failed tries, so they can
// split a lock's votes on the nodes' seats, as on Redis. The proxy merges them.
func (c *cell) polls() bool {
	splits := c.library.Quirks == redlock5Quirks || c.library.Name == "@sesamecare-oss/redlock"
	return c.library.None["wait"] != "" || splits && c.where == nodesSeats
}

// faultLibraries returns the libraries of a toolchain that run through faults. A replay has none of its library's timeouts or retries.
// The programs of Ruby, Perl and C have only replays and bare drivers, and "rueidislock" has tuned settings.
func (c *toolchain) faultLibraries() []*library {
	if c == ruby || c == perl || c == languageC {
		return nil
	}
	var all []*library
	for i := range c.libraries {
		if l := &c.libraries[i]; !l.Spoken && l.Name != "redis-rs" && l.Name != "rueidislock" {
			all = append(all, l)
		}
	}
	if c == node {
		all = append(all, using)
	}
	return all
}

// cells returns the cells of a library that the flags select.
func (c *toolchain) cells(l *library) []*cell {
	all := []*cell{{library: l, where: proxyPort}}
	if l.Masters {
		all = append(all, &cell{library: l, where: proxySeats})
	}
	if l.Masters && ownTimeouts[l.Name] != 0 {
		all = append(all, &cell{library: l, where: nodesSeats})
	}
	return slices.DeleteFunc(all, func(x *cell) bool {
		return !strings.Contains(c.name+" "+x.name(), *only) || !*allCells && !slices.Contains(gateCells, x.name())
	})
}

// prepareCells installs the programs of the selected cells.
func prepareCells(t *testing.T) (all []*cell) {
	for _, chain := range toolchains {
		var cells []*cell
		for _, l := range chain.faultLibraries() {
			cells = append(cells, chain.cells(l)...)
		}
		if len(cells) == 0 {
			continue
		}
		run, err := chain.prepare(t)
		if err != nil {
			notRun(t, chain, err)
			continue
		}
		for _, c := range cells {
			c.run, c.failures = run, map[string]int{}
		}
		all = append(all, cells...)
	}
	return all
}

// start starts the four programs of a cell.
func (c *cell) start(s deployment) {
	addresses := map[string]string{
		proxyPort: s.proxy.Client, proxySeats: strings.Join(s.proxy.Seats, ","), nodesSeats: seats(s.cluster, 0, 1, 2),
	}[c.where]
	start := func(l *library) *rival {
		prefix := namePrefix + (&library{Name: c.name()}).slug()
		cmd := c.run(l.Name, urls(addresses), prefix, "steps")
		cmd.Env = append(cmd.Environ(), "DEFAULT_SETTINGS=1")
		return &rival{startStepper(s.t, cmd, time.Hour), l, c.polls()}
	}
	other := c.library
	if other.Name == "Redisson RReadWriteLock, read" { // readers don't exclude each other
		other = named("Redisson RReadWriteLock, write")
	}
	for _, keeps := range []bool{true, false} {
		c.duels = append(c.duels, &duel{holder: start(c.library), waiter: start(other), keeps: keeps})
	}
}

// impatience has the failures of the cells in ownTimeouts, by their names.
type impatience map[string]map[string]int

func readImpatience(t *testing.T) (table impatience) {
	text, err := os.ReadFile(impatientFile)
	if err == nil {
		err = json.Unmarshal(text, &table)
	}
	if err != nil {
		t.Fatal(err)
	}
	return table
}

// recordImpatience writes the results of the cells that ran, and keeps the others.
func recordImpatience(t *testing.T, cells []*cell) {
	table := readImpatience(t)
	for _, c := range cells {
		if ownTimeouts[c.library.Name] != 0 {
			table[c.name()] = c.failures
		}
	}
	writeJSON(t, impatientFile, table)
}

// rows returns the table of FAILOVER.md.
func (table impatience) rows() (rows []string) {
	for _, name := range slices.Sorted(maps.Keys(ownTimeouts)) {
		cells := []string{name, fmt.Sprint(ownTimeouts[name].Milliseconds())}
		for _, where := range []string{proxyPort, proxySeats, nodesSeats} {
			text := ""
			if where == proxyPort || name == using.Name || named(name).Masters {
				text = "**not run**"
			}
			if failures, ran := table[name+", "+where]; ran {
				text = fmt.Sprint(failures[roleName(false)], ", ", failures[roleName(true)])
			}
			cells = append(cells, text)
		}
		rows = append(rows, tableRow(cells...))
	}
	return rows
}
