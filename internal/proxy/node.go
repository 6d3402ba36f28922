package proxy

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"net"
	"strings"
	"time"

	"github.com/redfence/redfence/internal/onecluster"
	"github.com/redfence/redfence/internal/relay"
)

// node is one address of a node, and what its probes have shown. The router's lock guards the fields that change.
type node struct {
	name, addr string // see Config.Dial
	rank       int    // its place in Config.Nodes; behind those if a member has announced it, and last if it is listed no more

	probe      *prober           // nil while a probe runs
	askedAt    time.Time         // when the last probe began
	claim      onecluster.Answer // of the last probe that has ended, ready or not
	report     relay.Report      // of the last successful probe
	readyAt    time.Time         // when the last successful probe ended
	latency    time.Duration     // of that probe
	readySince time.Time         // zero unless the last probe has succeeded
	badSince   time.Time         // when the first of the failed probes began; zero after a successful one
	fault      fault

	pins    int
	life    context.Context // ends when the node fails, for its pinned connections
	endLife context.CancelFunc

	returnAfter time.Duration
	returnedAt  time.Time
}

// cause is why the proxy moves. It is a label of a metric.
type cause string

const (
	down      cause = "down"      // the node refuses connections or closes them
	silent    cause = "silent"    // it doesn't answer probes
	unready   cause = "unready"   // it answers that it can't serve
	stuck     cause = "stuck"     // its probes succeed, but a round doesn't
	preferred cause = "preferred" // a better node is ready again
)

var causes = [...]cause{down, silent, unready, stuck, preferred}

// fault is why a probe has failed.
type fault struct {
	cause cause
	text  string
}

// badFor returns for how long the node has been silent or unready.
func (n *node) badFor(now time.Time) time.Duration {
	switch {
	case !n.badSince.IsZero():
		return now.Sub(n.badSince)
	case n.probe == nil:
		return now.Sub(n.askedAt)
	}
	return 0
}

// why returns the fault of a node whose badFor is not 0.
func (n *node) why(now time.Time) fault {
	if n.badSince.IsZero() || n.probe == nil && n.fault.cause != down && now.Sub(n.askedAt) >= suspectAfter {
		return fault{silent, "no answer to a probe"}
	}
	return n.fault
}

// isSuspect reports whether the proxy should leave the node if another one is ready.
func (n *node) isSuspect(now time.Time) bool {
	return n.badFor(now) >= suspectAfter || !n.badSince.IsZero() && n.fault.cause == down
}

// isReady reports whether a recent probe has succeeded, and none has failed since.
func (n *node) isReady(now time.Time, within time.Duration) bool {
	return !n.readySince.IsZero() && now.Sub(n.readyAt) < within && n.badFor(now) < suspectAfter
}

// prober has the connection for the probes of one node.
type prober struct {
	conn net.Conn
	in   *bufio.Reader
	// upToDate is true once the node has shown on this connection that it has the entries that the proxy has seen.
	upToDate bool
}

// question is what a probe asks beside whether the node is ready.
type question struct {
	discover bool
	cluster  string
	since    uint64 // the newest index that the proxy has seen in that cluster
	overdue  bool   // the node has been in use for so long that it should have since
}

// answer is the result of a probe.
type answer struct {
	report     relay.Report
	members    []string
	fault      fault // zero if the node is ready
	rolledBack bool  // a quorum has confirmed that the log ends before question.since
}

// ask probes a node. A connection that was closed since the last probe says nothing about the node, so it tries a new one.
func (p *prober) ask(ctx context.Context, cfg *Config, n *node, q question) (a answer) {
	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	reused := p.conn != nil
	err := p.query(ctx, cfg, n, q, &a)
	if err != nil && reused && ctx.Err() == nil {
		err = p.query(ctx, cfg, n, q, &a)
	}
	line, replied := errors.AsType[notAFrame](err)
	switch {
	case err == nil && a.report.Unready != "":
		a.fault = fault{unready, a.report.Unready}
	case replied && strings.HasPrefix(string(line), "-ERR unknown command"):
		a.fault = fault{unready, "it is not a shared port of Redfence, or " + relay.NotUpgraded}
	case err != nil && ctx.Err() != nil:
		a.fault = fault{silent, "no answer to a probe"}
	case err != nil:
		a.fault = fault{down, err.Error()}
	}
	return a
}

// query gets the node's report. An index before q.since may mean that the node lags, or that the cluster was rolled back, and only a quorum
// can tell. That would delay the probes during an election, so it is asked only if the node may have restarted, or is overdue.
func (p *prober) query(ctx context.Context, cfg *Config, n *node, q question, a *answer) error {
	var options []string
	if q.discover {
		options = append(options, relay.WithMembers)
	}
	err := p.exchange(ctx, cfg, n, a, options...)
	serves := func() bool { return err == nil && a.report.Unready == "" && a.report.Cluster == q.cluster }
	if serves() && a.report.Index < q.since && (!p.upToDate || q.overdue) {
		err = p.exchange(ctx, cfg, n, a, relay.WithLatest)
	}
	if serves() {
		a.rolledBack = a.report.Latest && a.report.Index < q.since
		p.upToDate = p.upToDate || a.report.Index >= q.since
	}
	return err
}

func (p *prober) exchange(ctx context.Context, cfg *Config, n *node, a *answer, options ...string) (err error) {
	a.report = relay.Report{}
	if p.conn == nil {
		conn, err := cfg.Dial(ctx, n.name, n.addr)
		if err != nil {
			return err
		}
		*p = prober{conn: conn, in: bufio.NewReaderSize(conn, readBuffer)}
	}
	conn := p.conn
	stop := context.AfterFunc(ctx, func() { conn.Close() })
	defer func() {
		if !stop() || err != nil {
			p.close()
		}
	}()
	request := append([]string{relay.Name, relay.Probe}, options...)
	if _, err := conn.Write(appendRequest(nil, request...)); err != nil {
		return err
	}
	for {
		switch kind, payload, err := readFrame(p.in); {
		case err != nil:
			return err
		case kind == relay.Members:
			a.members = strings.Fields(payload)
		case kind == relay.Ready:
			return json.Unmarshal([]byte(payload), &a.report)
		}
	}
}

func (p *prober) close() {
	if p != nil && p.conn != nil {
		p.conn.Close()
		p.conn = nil
	}
}
