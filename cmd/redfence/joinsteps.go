package main

import (
	"context"
	"encoding/json"
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/redfence/redfence/server/secure"
)

// step is the progress of a node that joins.
type step struct {
	Node  string `json:"node"`
	State string `json:"state"`
	Lag   int64  `json:"lag"`      // entries that it lacks
	Votes int    `json:"votes"`    // of the whole cluster
	Spare int    `json:"may_fail"` // how many nodes may
}

const (
	stepAbsent  = "absent" // it has not joined
	stepCatches = "catching up"
	stepVotes   = "voter"
)

// start prints the command line of the node and waits until the node has its vote.
func (g *guide) start(ctx context.Context, list []member, m member) error {
	settings, unread := g.askJoinSettings(ctx)
	command := serveLine(&m, leaderOf(list).raft, &settings)
	err := g.progress.Above(func() error { return g.tellCommand(&m, command, &settings, unread) })
	if err != nil || g.wait == 0 {
		return err
	}
	return g.await(ctx)
}

// tellCommand prints the command line of a node. unread is the reason why the command lacks the settings of the other nodes, or nil.
func (g *guide) tellCommand(m *member, command []string, settings *joinSettings, unread error) error {
	note := settingsNote(command, settings, unread)
	if g.asJSON {
		return json.NewEncoder(g.out).Encode(map[string]any{"node": g.node, "note": note, "state": stepAbsent, "command": command})
	}
	how := "Start it with an empty data directory"
	switch {
	case m.state == stateHalted:
		how = "Stop its process. Then start it with its usual flags and an empty data directory, or with"
	case m.state != "":
		how = "Start it with its usual flags and an empty data directory, or with"
	}
	_, err := fmt.Fprintf(g.out, "%s can join now. %s:\n\n  %s\n\n%s\n", g.node, how, shellLine(command), note)
	return err
}

// settingsNote says what a command needs beside its flags.
func settingsNote(command []string, s *joinSettings, unread error) string {
	if unread != nil {
		return "Add the flags for further addresses, certificates, users and secrets that the other nodes have. Their settings can't be read: " + shown(unread.Error())
	}
	note := fmt.Sprintf("The settings are those of %s.", shown(s.Node))
	hasFlag := func(suffix string) bool {
		return slices.ContainsFunc(command, func(arg string) bool {
			name, _, _ := strings.Cut(arg, "=")
			return strings.HasPrefix(name, "--") && strings.HasSuffix(name, suffix)
		})
	}
	switch {
	case hasFlag("-cert-file"):
		note += " The files must exist on the node's machine, and a certificate must name its host."
	case hasFlag("-file"):
		note += " The files must exist on the node's machine."
	}
	if lacked := s.lackedBy(command); len(lacked) > 0 {
		note += fmt.Sprintf("\n%s also has these settings. Put them into the command, with the addresses and paths of the node that joins:", shown(s.Node))
		for _, arg := range lacked {
			note += "\n  " + shown(shellLine([]string{arg}))
		}
	}
	for _, name := range startFlags {
		if value, given := s.Own[name]; given {
			note += fmt.Sprintf("\nA node that joins doesn't need %s.", shown("--"+name+"="+value))
		}
	}
	if len(s.Environment) > 0 {
		note += fmt.Sprintf("\nFirst set %s as on %s.", shown(strings.Join(s.Environment, " and ")), shown(s.Node))
	}
	return note
}

// await prints the progress of the node until it has its vote. If g.wait is 0, it prints the progress once.
func (g *guide) await(ctx context.Context) error {
	var last step
	for began := time.Now(); ; {
		list, err := g.look(ctx)
		if now := g.stepOf(list); err == nil && now != last {
			if err := g.progress.Above(func() error { return g.tell(&now) }); err != nil {
				return err
			}
			last = now
		}
		switch {
		case last.State == stepVotes, g.wait == 0 && err == nil:
			return nil
		case time.Since(began) < g.wait:
		case err != nil:
			return err
		case last.State == stepAbsent:
			return fmt.Errorf("%s has not joined within %v: its log says why", g.node, g.wait)
		default:
			return fmt.Errorf("%s has no vote after %v: it lacks %d entries", g.node, g.wait, last.Lag)
		}
		if err := rest(ctx); err != nil {
			return fmt.Errorf("%s has no vote yet: %w", g.node, err)
		}
	}
}

// stepOf returns the progress of the node. A member that has not answered the leader yet counts as absent: its vote can be that of the
// node's former disk.
func (g *guide) stepOf(list []member) step {
	all, _, needed := votes(list)
	s := step{Node: g.node, State: stepAbsent, Votes: all, Spare: all - needed}
	for i := range list {
		m := &list[i]
		switch {
		case m.node != g.node || m.isAway() || m.lag < 0:
		case m.voter:
			s.State = stepVotes
		default:
			s.State, s.Lag = stepCatches, m.lag
		}
	}
	return s
}

func (g *guide) tell(s *step) error {
	if g.asJSON {
		return json.NewEncoder(g.out).Encode(s)
	}
	var err error
	switch s.State {
	case stepAbsent:
		_, err = fmt.Fprintf(g.out, "waiting for %s to join\n", s.Node)
	case stepCatches:
		_, err = fmt.Fprintf(g.out, "%s has joined and lacks %d entries\n", s.Node, s.Lag)
	case stepVotes:
		_, err = fmt.Fprintf(g.out, "%s has its vote: %d nodes vote, and %d of them may fail\n", s.Node, s.Votes, s.Spare)
	}
	return err
}

// serveLine returns the command that starts a node without data.
func serveLine(m *member, join string, settings *joinSettings) []string {
	line := []string{
		"redfence", "serve", "--node-id", m.node, "--data-dir", "redfence-" + m.node, "--listen", orNone(strings.Fields(m.client)),
		"--seats", orNone(m.seats), "--raft-listen", m.raft, "--http-listen", orNone(strings.Fields(m.http)), "--join", join,
	}
	if m.client == "" { // it served only a unix socket
		line = append(line, "--unix-socket", "redfence-"+m.node+".sock")
	}
	return append(line, settings.flagsFor(m)...)
}

// newcomer returns a new node with the leader's ports on the host of raft.
func newcomer(list []member, node, raft string) member {
	like := leaderOf(list)
	m := member{node: node, raft: raft, client: moved(like.client, like.raft, raft), http: moved(like.http, like.raft, raft)}
	for _, seat := range like.seats {
		m.seats = append(m.seats, moved(seat, like.raft, raft))
	}
	return m
}

// moved returns the address addr of the node with raft address from, changed to fit a node with raft address to. If both run on one
// host, the port moves by the distance of their raft ports.
func moved(addr, from, to string) string {
	plain, secured := secure.Address(addr)
	host, port, err := net.SplitHostPort(plain)
	if err != nil {
		return addr
	}
	fromHost, fromPort, _ := net.SplitHostPort(from)
	toHost, toPort, _ := net.SplitHostPort(to)
	if fromHost == toHost {
		port = strconv.Itoa(number(port) + number(toPort) - number(fromPort))
		if n := number(port); n < 1 || n > 65535 {
			port = "0" // any that is free
		}
	}
	if isOpen(plain) || !isOpen(from) {
		host = toHost
	}
	if plain = net.JoinHostPort(host, port); secured {
		return secure.Scheme + plain
	}
	return plain
}

func number(port string) int {
	n, _ := strconv.Atoi(strings.TrimSpace(port))
	return n
}
