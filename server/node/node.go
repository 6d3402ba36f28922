package node

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"path/filepath"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/redfence/redfence/fsm"
	"github.com/redfence/redfence/internal/address"
	"github.com/redfence/redfence/server"
	"github.com/redfence/redfence/server/internal/incident"
	"github.com/redfence/redfence/server/internal/raftmetrics"
	"github.com/redfence/redfence/server/model"
	"github.com/redfence/redfence/server/replica"
)

// Node is one node of a cluster. Its methods may be called from any goroutine, but not while Start runs.
type Node struct {
	cfg     Config
	certs   certificates
	ports   ports
	replica *replica.Node
	server  *server.Server
	http    *http.Server

	failed chan error    // has the first failure
	stop   chan bool     // has the first request to stop: true to transfer leadership first
	done   chan struct{} // closed after the shutdown
	err    error         // the failure that caused it
}

// Start is New followed by Node.Start.
func Start(ctx context.Context, cfg Config) (*Node, error) {
	n, err := New(cfg)
	if err == nil {
		err = n.Start(ctx)
	}
	if err != nil {
		return nil, err
	}
	return n, nil
}

// New returns a node that has not started. It validates cfg, resolves the names to listen on, reads the certificates and the ACL file, and
// refuses ports that other machines could use without credentials. It opens no port and writes no file, so an error always means wrong settings.
func New(cfg Config) (*Node, error) {
	if cfg.Log == nil {
		cfg.Log = slog.New(slog.DiscardHandler)
	}
	if err := cfg.Validate(); err != nil {
		return nil, err
	}
	if err := cfg.checkListenHosts(); err != nil {
		return nil, err
	}
	certs, err := readCertificates(&cfg)
	if err != nil {
		return nil, err
	}
	if err := cfg.guard(); err != nil {
		return nil, err
	}
	return &Node{cfg: cfg, certs: certs, failed: make(chan error, 1), stop: make(chan bool, 1), done: make(chan struct{})}, nil
}

// Start opens the ports and the data directory, and serves in the background until Stop, Close or a failure. It doesn't wait for a leader:
// see WaitReady. ctx applies to the start alone. A Node starts once; for a restart, make a new one with the same Config.
func (n *Node) Start(ctx context.Context) (err error) {
	if n.server != nil {
		return errors.New("the node has already been started")
	}
	n.ports, err = openPorts(&n.cfg)
	if err != nil {
		return err
	}
	n.cfg.warnIfUnreachable()
	if err := n.assemble(ctx); err != nil {
		n.ports.close()
		return err
	}
	n.accept()
	go n.run()
	return nil
}

// assemble starts the replica and creates the server in front of it.
func (n *Node) assemble(ctx context.Context) (err error) {
	advertised := n.cfg.Advertised(n.ports.addrs())
	settings := n.cfg.replicaConfig(advertised, n.certs.raft)
	settings.Fatal = func(err error) {
		n.fail(err)
		select {} // if this returned, raft would panic over some errors
	}
	settings.OnHungAlone = n.ports.pause
	var front atomic.Pointer[server.Server]
	forwardEvents(&settings, &front)
	frontSettings := n.cfg.serverConfig(advertised, n.certs.clients)
	frontSettings.Incidents = incident.New(incident.Config{
		NodeID: n.cfg.NodeID, Dir: filepath.Join(n.cfg.DataDir, "history"),
		MetricsPrefixes: n.cfg.MetricsPrefixes, StandbyPrefixes: n.cfg.StandbyPrefixes, Log: n.cfg.Log,
	})
	settings.OnApplied, settings.Origins = frontSettings.Incidents.Applied, frontSettings.Incidents.Processes.Fields
	raftMetrics := prometheus.NewRegistry() // raft counts before the server and its registry exist
	if n.cfg.RaftMetrics {
		settings.Metrics, err = raftmetrics.NewSink(raftMetrics)
		if err != nil {
			return err
		}
	}
	if n.cfg.ConfigureReplica != nil {
		n.cfg.ConfigureReplica(&settings)
	}
	n.replica, err = replica.Start(ctx, settings)
	if err != nil {
		return err
	}
	n.server, err = server.New(n.replica, frontSettings)
	if err != nil {
		return errors.Join(err, n.replica.Close())
	}
	front.Store(n.server)
	n.server.Registry().MustRegister(raftMetrics)
	n.certs.register(n.server.Registry())
	n.http = n.server.HTTPServer()
	return nil
}

// forwardEvents makes a replica notify the server in front. Events from before the server exists have no subscribers, and are dropped.
func forwardEvents(r *replica.Config, front *atomic.Pointer[server.Server]) {
	notify := func(f func(*server.Server)) {
		if s := front.Load(); s != nil {
			f(s)
		}
	}
	r.OnEvents = func(events []fsm.Event) { notify(func(s *server.Server) { s.Events(events) }) }
	r.OnEarlyEvents = func(events []fsm.Event) { notify(func(s *server.Server) { s.EarlyEvents(events) }) }
	r.OnRepeatedEvents = func(events []fsm.Event) { notify(func(s *server.Server) { s.RepeatedEvents(events) }) }
	r.OnMissedEvents = func() { notify((*server.Server).DropSubscribers) }
	r.OnOutOfTouch = func() { notify((*server.Server).EmptyCaches) }
	r.OnCutOff = func() { notify((*server.Server).CutOff) }
	r.OnLeader = func() { notify((*server.Server).LeaderChanged) }
	r.OnUsersChanged = func() { notify((*server.Server).UsersChanged) }
	r.OnMembersChanged = func(event, object, addr string) {
		notify(func(s *server.Server) { s.MembersChanged(event, object, addr) })
	}
	r.CountsSubscribers = server.CountsSubscribers
	r.OnSurvey = func(query string) (answer string) {
		notify(func(s *server.Server) { answer = s.Surveyed(query) })
		return answer
	}
}

// accept serves every port.
func (n *Node) accept() {
	if len(n.cfg.HTTPListen) > 0 {
		go n.server.RecordCharts()
	}
	for _, p := range n.ports {
		go func() {
			if err := n.serve(p); err != nil && !errors.Is(err, http.ErrServerClosed) {
				n.fail(err)
			}
		}()
	}
}

func (n *Node) serve(p port) error {
	if p.kind == httpPort {
		ln := n.server.HTTPListener(p.Listener)
		if p.tls {
			ln = tls.NewListener(ln, n.certs.clients.ForVisitors()) // probes have no certificates
		}
		return n.http.Serve(ln)
	}
	var config *tls.Config
	if p.tls {
		config = n.certs.clients.ForServer(false)
	}
	if p.kind == sentinelPort {
		return n.server.ServeSentinel(p.Listener, config)
	}
	return n.server.ServeTLS(p.Listener, p.space, config)
}

// Addrs returns the addresses that the node listens on, with the ports that were picked for port 0.
func (n *Node) Addrs() Addrs {
	a := n.ports.addrs()
	if n.server != nil {
		a.Raft = n.replica.RaftAddr()
	}
	return a
}

// Replica returns the node's replica, for its status or for commands without a connection; nil before Start. The caller must not close it.
func (n *Node) Replica() *replica.Node { return n.replica }

// ReloadCertificates reads the certificates again, in the background, and logs a refusal. A node also notices changed files by itself.
func (n *Node) ReloadCertificates() { n.certs.reload() }

// WaitReady returns nil when the node can serve: it has a leader and has caught up. If ctx ends or the node stops first, the error has the
// reason why the node is not ready.
func (n *Node) WaitReady(ctx context.Context) error {
	if n.server == nil {
		return errors.New("the node has not started")
	}
	tick := time.NewTicker(10 * time.Millisecond)
	defer tick.Stop()
	for {
		reason := n.replica.Ready()
		if reason == nil {
			return nil
		}
		select {
		case <-ctx.Done():
			return fmt.Errorf("%w: %w", context.Cause(ctx), reason)
		case <-n.done:
			return cmp.Or(n.err, replica.ErrClosed)
		case <-tick.C:
		}
	}
}

// announce logs the addresses when the node is ready. Then it checks the size of the tokens.
func (n *Node) announce(ctx context.Context) {
	log := n.cfg.Log
	late := time.AfterFunc(5*time.Second, func() { log.Warn("not ready yet", "reason", n.replica.Ready()) })
	err := n.WaitReady(ctx)
	late.Stop()
	if err != nil {
		return
	}
	s, a := n.replica.Status(), n.Addrs()
	log.Info("ready", "node", s.Node, "cluster", s.Cluster, "role", s.Role, "shared", address.List(a.Shared),
		"seats", address.List(a.Seats), "raft", a.Raft, "sentinel", address.List(a.Sentinel), "http", address.List(a.HTTP))
	_ = n.replica.CatchUp(ctx) // after an error, the tokens of the applied entries are still a lower bound
	if floor := n.replica.TokenFloor(); model.IsRounded(floor) {
		log.Warn(model.RoundedWarning, "tokens_above", floor)
	}
}
