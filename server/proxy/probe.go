package proxy

import (
	"bufio"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"net"
	"strings"
	"time"

	"github.com/redfence/redfence/internal/relay"
	"github.com/redfence/redfence/internal/respio"
)

// upgradeNodes is the advice for a node that lacks a part of package relay's protocol.
const upgradeNodes = "upgrade the nodes to 0.8.0 or later"

// prober has the connection for the probes of one node.
type prober struct {
	conn net.Conn
	in   *bufio.Reader
	// upToDate is true once the node has shown on this connection that it has the entries that the proxy has seen.
	upToDate bool
	reported reported
}

// question is what a probe asks beside whether the node is ready.
type question struct {
	discover bool
	cluster  string
	since    uint64 // the newest index that the proxy has seen in that cluster
	padded   bool   // the probe must be longer than one packet
	redial   bool   // it must take a new connection, as links will
	overdue  bool   // the node has been in use for so long that it should have since
	// listed has the addresses for relay.AboutListed.
	listed []string
	// Only a node of the proxy's cluster learns about the proxy and its clients.
	about     string
	processes *processes
}

// answer is the result of a probe.
type answer struct {
	report     relay.Report
	members    []string
	latency    time.Duration // of the first exchange, without a dial
	fault      fault         // zero if the node is ready
	dialed     bool          // it has come over a new connection
	rolledBack bool          // a quorum has confirmed that the log ends before question.since
}

// ask probes a node. A connection that was closed since the last probe says nothing about the node, so it tries a new one.
func (p *prober) ask(ctx context.Context, cfg *Config, n *node, q question) (a answer) {
	if q.redial && p.conn != nil {
		return p.redial(ctx, cfg, n, q)
	}
	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	reused := p.conn != nil
	err := p.query(ctx, cfg, n, q, &a)
	if err != nil && reused && ctx.Err() == nil {
		err = p.query(ctx, cfg, n, q, &a)
	}
	line, replied := errors.AsType[notAFrame](err)
	switch {
	case err == nil && a.report.Level < relay.Level:
		a.fault = fault{unready, "it is too old: " + upgradeNodes}
	case err == nil && a.report.Unready != "":
		a.fault = fault{unready, a.report.Unready}
	case replied && strings.HasPrefix(string(line), "-ERR unknown command"):
		a.fault = fault{unready, "it is not a shared port of Redfence, or it is too old: " + upgradeNodes}
	case err != nil && ctx.Err() != nil:
		a.fault = noAnswer
	case err != nil:
		a.fault = fault{down, err.Error()}
	}
	return a
}

// redial probes on a new connection. The old one stays open until that has worked: a free descriptor would hide that the proxy or the
// node has run out of them.
func (p *prober) redial(ctx context.Context, cfg *Config, n *node, q question) answer {
	var fresh prober
	a := fresh.ask(ctx, cfg, n, q)
	if fresh.conn != nil {
		p.close()
		*p = fresh
	}
	return a
}

// query gets the node's report. An index before q.since may mean that the node lags, or that the cluster was rolled back, and only a quorum
// can tell. That would delay the probes during an election, so it is asked only if the node may have restarted, or is overdue.
func (p *prober) query(ctx context.Context, cfg *Config, n *node, q question, a *answer) error {
	*a = answer{}
	var options []string
	if q.discover {
		options = append(options, relay.WithMembers)
	}
	if q.cluster != "" { // the choice of a cluster must not wait for a quorum
		options = append(options, relay.WithQuorum)
	}
	if q.listed != nil {
		options = append(options, relay.AboutListed+strings.Join(q.listed, " "))
	}
	if q.padded {
		options = append(options, strings.Repeat(" ", paddingBytes))
	}
	dials := p.conn == nil
	if dials {
		conn, err := cfg.Dial(ctx, n.name, n.addr)
		if err != nil {
			return err
		}
		*p = prober{conn: conn, in: bufio.NewReaderSize(conn, readBuffer)}
	}
	if q.about != "" {
		options = append(options, q.about, relay.AboutProcesses+q.processes.report(&p.reported))
	}
	err := p.exchange(ctx, a, options...)
	a.dialed = dials && err == nil
	serves := func() bool { return err == nil && a.report.Unready == "" && a.report.Cluster == q.cluster }
	if serves() && a.report.Index < q.since && (!p.upToDate || q.overdue) {
		err = p.exchange(ctx, a, relay.WithLatest)
	}
	if serves() {
		a.rolledBack = a.report.Latest && a.report.Index < q.since
		p.upToDate = p.upToDate || a.report.Index >= q.since
	}
	return err
}

func (p *prober) exchange(ctx context.Context, a *answer, options ...string) (err error) {
	a.report = relay.Report{}
	conn := p.conn
	stop := context.AfterFunc(ctx, func() { conn.Close() })
	defer func() {
		if !stop() {
			err = cmp.Or(err, ctx.Err())
		}
		if err != nil {
			p.close()
		}
	}()
	request := append([]string{relay.Name, relay.Probe}, options...)
	began := time.Now()
	if _, err := conn.Write(respio.AppendCommand(nil, request...)); err != nil {
		return err
	}
	for {
		switch kind, payload, err := readFrame(p.in); {
		case err != nil:
			return err
		case kind == relay.Members:
			a.members = strings.Fields(payload)
		case kind == relay.Ready:
			a.latency = cmp.Or(a.latency, time.Since(began))
			return json.Unmarshal([]byte(payload), &a.report)
		}
	}
}

func (p *prober) close() {
	if p.conn != nil {
		p.conn.Close()
		p.conn = nil
	}
}
