package cluster

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/spf13/cobra"

	"github.com/redfence/redfence/cmd/redfence/internal/exit"
	"github.com/redfence/redfence/cmd/redfence/internal/operator"
	"github.com/redfence/redfence/cmd/redfence/internal/settings"
	"github.com/redfence/redfence/cmd/redfence/internal/terminal"
	"github.com/redfence/redfence/server/model"
	"github.com/redfence/redfence/server/node"
	"github.com/redfence/redfence/server/replica"
)

// A node joins a cluster by itself. The commands add and replace tell an operator whether a node can join now, how to start it, and when
// it has its vote. The next node must wait until then.

const (
	joinWaitDefault = 10 * time.Minute
	// detectionTime is how long a leader takes to notice that a member has gone, or that it is there after an election.
	detectionTime = model.MemberSilence + time.Second
)

// guide runs the steps of an operator who starts a node without data.
type guide struct {
	operator.Target
	node   string
	wait   time.Duration
	asJSON bool
	// asConfig prints a settings file in place of the command and the steps.
	asConfig bool
	out      io.Writer
	// progress shows that the command waits.
	progress *terminal.Progress
}

func (g *guide) bind(cmd *cobra.Command) {
	g.Bind(cmd)
	cmd.Flags().DurationVar(&g.wait, "wait", joinWaitDefault, "how long to wait until the node is a voter; 0 to print the command and exit")
	cmd.Flags().BoolVar(&g.asJSON, "json", false, "print each step as a line of JSON")
	cmd.Flags().BoolVar(&g.asConfig, settings.PrintConfigFlag, false, "print the node's settings file as YAML, and exit")
}

// run checks the node id and calls do, with a context that ends at a signal.
func (g *guide) run(cmd *cobra.Command, id string, do func(context.Context) error) error {
	if !node.IsValidID(id) {
		return exit.Usagef("invalid node id %q: expected 1 to 64 characters of A-Z a-z 0-9 . _ -", id)
	}
	if g.wait < 0 {
		return exit.Usagef("--wait must not be negative")
	}
	if g.asJSON && g.asConfig {
		return exit.Usagef("--json and --%s are mutually exclusive", settings.PrintConfigFlag)
	}
	g.node, g.out = id, cmd.OutOrStdout()
	ctx, stop := exit.OnSignal(cmd.Context())
	defer stop()
	g.progress = terminal.StartProgress(cmd.ErrOrStderr(), func() string { return "waiting for " + id })
	defer g.progress.End()
	return do(ctx)
}

// temporary marks an error that can end within the time that the leader needs to detect the state of all members.
type temporary struct{ error }

// whenSafe returns the status if a node can join now, and check finds nothing against it.
func (g *guide) whenSafe(ctx context.Context, check func(*Status) error) (*Status, error) {
	for began := time.Now(); ; {
		st, err := g.status(ctx)
		if err == nil {
			err = check(st)
		}
		if _, retry := err.(temporary); !retry || time.Since(began) > detectionTime {
			return st, err
		}
		if err := operator.Pause(ctx); err != nil {
			return nil, err
		}
	}
}

// status returns the status as the leader reports it. Its members include the leader.
func (g *guide) status(ctx context.Context) (*Status, error) {
	t := g.Target // of several addresses each call takes the first that answers
	st, err := Diagnose(ctx, &t)
	switch {
	case err != nil:
		return nil, err
	case st.isMembersOnly():
		return nil, errors.New("can't add a node: clients need a login, so the nodes need a cluster secret or mTLS first; see docs/security.md#cluster-secret")
	case st.Leader == "":
		return nil, temporary{fmt.Errorf("can't add a node now: there is no leader; %s reports: %s", terminal.Safe(st.Node), terminal.Safe(st.NotReady))}
	case st.leader() == nil:
		return nil, temporary{errors.New("can't add a node now: the leader has changed; try again")}
	}
	return st, nil
}

// checkOthers returns an error unless every other member has its vote and the log. A node that catches up can't vote, so a second
// one without the log could cost the majority. A replacement needs no such check: its node is unavailable already.
func (g *guide) checkOthers(st *Status) error {
	for _, m := range st.Members {
		switch name := terminal.Safe(m.Node); {
		case m.Node == g.node:
		case m.IsAway() && m.State != stateUnknown:
			return fmt.Errorf("can't add a node now: %s is %s, so two nodes would be unavailable; see redfence cluster status", name, m.State)
		case !m.Voter:
			return fmt.Errorf("can't add a node now: %s is not a voter yet, so two nodes would be unavailable; wait until it has caught up", name)
		case m.Lag < 0:
			return temporary{fmt.Errorf("can't add a node now: the lag of %s is unknown, because the leader is unreachable from here; set --addr to the leader's address", name)}
		case m.Lag > replica.CaughtUpWithin:
			return temporary{fmt.Errorf("can't add a node now: %s is %d entries behind; wait until it has caught up", name, m.Lag)}
		}
	}
	return nil
}

// step is the progress of a node that joins.
type step struct {
	Node  string `json:"node"`
	State string `json:"state"`
	Lag   int64  `json:"lag"`      // entries that it lacks
	Votes int    `json:"votes"`    // of the whole cluster
	Spare int    `json:"may_fail"` // how many nodes may fail
}

const (
	stepAbsent  = "absent" // it has not joined
	stepCatches = "catching up"
	stepVotes   = "voter"
)

// start prints the command line of the node and waits until the node has its vote, or prints its settings file.
func (g *guide) start(ctx context.Context, st *Status, m *Member) error {
	s, unread := readJoinSettings(ctx, g.Target)
	if g.asConfig && unread != nil {
		return fmt.Errorf("can't read the nodes' settings by CONFIG GET join-settings: %w", unread)
	} else if g.asConfig {
		return g.progress.Above(func() error { return writeConfig(g.out, st, m, &s) })
	}
	command := serveCommand(m, st.leader().Raft, &s)
	err := g.progress.Above(func() error {
		return g.printCommand(m, command, settingsNote(command, &s, unread)+priorityNote(m)+addressNote(st, m))
	})
	if err != nil || g.wait == 0 {
		return err
	}
	return g.await(ctx)
}

// addressNote returns a line for a node that the --cluster lists of the others don't have at its address, else "".
func addressNote(st *Status, m *Member) string {
	if old := st.Member(m.Node); old != nil && old.Raft == m.Raft {
		return ""
	}
	return fmt.Sprintf("\nAfterwards give clients and proxies the new address, and all nodes this list for their next start: %s", terminal.Safe(clusterList(st, m)))
}

// printCommand prints the command line of a node, and a note about it.
func (g *guide) printCommand(m *Member, command []string, note string) error {
	if g.asJSON {
		return json.NewEncoder(g.out).Encode(map[string]any{"node": g.node, "note": note, "state": stepAbsent, "command": command})
	}
	how := "Start it with an empty data directory"
	switch {
	case m.State == stateHalted:
		how = "Stop its process. Then start it with its usual flags and an empty data directory, or with"
	case m.State != "":
		how = "Start it with its usual flags and an empty data directory, or with"
	}
	_, err := fmt.Fprintf(g.out, "%s can join now. %s:\n\n  %s\n\n%s\n", g.node, how, terminal.ShellLine(command), note)
	return err
}

// await prints the progress of the node until it has its vote. If g.wait is 0, it prints the progress once.
func (g *guide) await(ctx context.Context) error {
	var last step
	for began := time.Now(); ; {
		st, err := g.status(ctx)
		if err == nil && g.stepOf(st) != last {
			last = g.stepOf(st)
			if err := g.progress.Above(func() error { return g.printStep(&last) }); err != nil {
				return err
			}
		}
		switch {
		case last.State == stepVotes, g.wait == 0 && err == nil:
			return nil
		case time.Since(began) < g.wait:
		case err != nil:
			return err
		case last.State == stepAbsent:
			return fmt.Errorf("%s has not joined within %v: check its log", g.node, g.wait)
		default:
			return fmt.Errorf("%s is not a voter after %v: it is %s behind", g.node, g.wait, terminal.Plural(last.Lag, "entry"))
		}
		if err := operator.Pause(ctx); err != nil {
			return fmt.Errorf("%s is not a voter yet: %w", g.node, err)
		}
	}
}

// stepOf returns the progress of the node. A member that has not answered the leader yet counts as absent: its vote can be that of the
// node's former disk.
func (g *guide) stepOf(st *Status) step {
	all, _, quorum := st.Votes()
	s := step{Node: g.node, State: stepAbsent, Votes: all, Spare: all - quorum}
	switch m := st.Member(g.node); {
	case m == nil || m.IsAway() || m.Lag < 0:
	case m.Voter:
		s.State = stepVotes
	default:
		s.State, s.Lag = stepCatches, m.Lag
	}
	return s
}

func (g *guide) printStep(s *step) error {
	if g.asJSON {
		return json.NewEncoder(g.out).Encode(s)
	}
	var err error
	switch s.State {
	case stepAbsent:
		_, err = fmt.Fprintf(g.out, "waiting for %s to join\n", s.Node)
	case stepCatches:
		_, err = fmt.Fprintf(g.out, "%s has joined and is %s behind\n", s.Node, terminal.Plural(s.Lag, "entry"))
	case stepVotes:
		_, err = fmt.Fprintf(g.out, "%s is now a voter: the cluster has %d voters, and %d of them may fail\n", s.Node, s.Votes, s.Spare)
	}
	return err
}
