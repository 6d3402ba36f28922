package main

import (
	"context"
	"crypto/tls"
	"io"
	"log/slog"
	"net/http"
	"strings"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/redfence/redfence/fsm"
	"github.com/redfence/redfence/server"
	"github.com/redfence/redfence/server/replica"
	"github.com/redfence/redfence/server/replica/raftmetrics"
	"github.com/redfence/redfence/server/secure"
)

// node is a replica and the server in front of it.
type node struct {
	replica *replica.Node
	server  *server.Server
	http    *http.Server
	log     *slog.Logger
	failed  chan error // has the first error that ends the node
}

// startNode starts the replica and puts a server in front of it, which accepts
// nothing yet. Only the nodes of redfence compare have faults.
func startNode(ctx context.Context, c *config, p *ports, faults *faultInjector, log *slog.Logger) (*node, error) {
	n := &node{log: log, failed: make(chan error, 1)}
	// The replica has events before the server exists. They have no subscribers.
	var front atomic.Pointer[server.Server]
	settings := replicaConfig(c, p, log)
	// Raft counts from its start on, and the server that exports the metrics is created later.
	raftNumbers := prometheus.NewRegistry()
	var err error
	if settings.Metrics, err = raftmetrics.NewSink(raftNumbers); err != nil {
		return nil, err
	}
	if faults != nil {
		faults.inject(&settings)
	}
	settings.Fatal = func(err error) {
		n.fail(err)
		select {} // the process ends: raft would panic over some faults, and the stack would hide this one
	}
	settings.OnEvents = func(events []fsm.Event) {
		if s := front.Load(); s != nil {
			s.Events(events)
		}
	}
	settings.OnEarlyEvents = func(events []fsm.Event) {
		if s := front.Load(); s != nil {
			s.EarlyEvents(events)
		}
	}
	tell := func(f func(*server.Server)) func() {
		return func() {
			if s := front.Load(); s != nil {
				f(s)
			}
		}
	}
	settings.OnMissedEvents = tell((*server.Server).DropSubscribers)
	settings.OnOutOfTouch = tell((*server.Server).EmptyCaches)
	settings.OnCutOff = tell((*server.Server).CutOff)
	settings.OnLeader = tell((*server.Server).LeaderChanged)
	settings.OnUsersChanged = tell((*server.Server).UsersChanged)
	settings.CountsSubscribers = server.CountsSubscribers
	settings.OnSurvey = func(question string) string {
		if s := front.Load(); s != nil {
			return s.Surveyed(question)
		}
		return ""
	}
	if n.replica, err = replica.Start(ctx, settings); err != nil {
		return nil, err
	}
	n.server, err = server.New(n.replica, server.Config{
		NodeID: c.NodeID, Version: version, Password: c.password, MaxClients: c.MaxClients, IdleTimeout: c.Timeout,
		NotifyKeyspaceEvents: c.KeyEvents, MemoryMax: uint64(c.MaxMemory), Profiles: c.Profiles, DataDir: c.DataDir, Log: log,
		Advertised: c.clientAddresses(p), Sentinels: c.sentinelAddresses(p), SentinelNames: c.SentinelNames, Heartbeat: c.Heartbeat,
		ExactAddresses: len(c.Advertise) > 0, JoinSettings: c.joinSettings(), RedisMode: c.RedisMode,
		ACLFile: c.ACLFile, ACLReplace: c.ACLReplace, CertificateUsers: c.TLSUsers, VerifyClient: c.clientVerifier(), Audit: c.audit.writer(),
	})
	if err != nil {
		n.replica.Close()
		return nil, err
	}
	front.Store(n.server)
	n.server.Registry().MustRegister(raftNumbers)
	c.identities.register(n.server.Registry())
	n.http = n.server.HTTPServer()
	return n, nil
}

func replicaConfig(c *config, p *ports, log *slog.Logger) replica.Config {
	r := replica.Config{
		NodeID: c.NodeID, Dir: c.DataDir, RaftListen: c.RaftListen, RaftAdvertise: c.raftAddress(), Join: c.Join, TokenFloor: c.TokenFloor,
		TLS: c.identities.raft, TLSOptional: c.RaftTLSOpen, Secrets: c.clusterSecrets, SecretOptional: c.ClusterSecretOpen,
		Seats: uint8(len(c.Seats)), Version: version,
		Addresses: c.announced(p),
		LogStore:  c.LogStore, EntriesInFlight: c.InFlight, SnapshotBytes: int64(c.SnapshotBytes), MemoryMax: uint64(c.MaxMemory), ReplyMemory: int64(c.ReplyMemory),
		Heartbeat: c.Heartbeat, NoLeaderWait: c.NoLeaderWait,
		KeyEvents: c.KeyEvents != "", ScriptLog: scriptLog(log), Log: log,
	}
	if strings.HasSuffix(c.RaftListen, ":0") {
		r.RaftAdvertise = c.RaftAdvertise // the port is known once it is open
	}
	for _, x := range c.Cluster {
		r.Cluster = append(r.Cluster, replica.Peer{ID: x.id, Addr: x.addr})
	}
	return r
}

// scriptLinesMax is the number of script lines that are logged per second, and scriptLineMax the
// number of bytes of each.
const (
	scriptLinesMax = 100
	scriptLineMax  = 1 << 10
)

// scriptLog returns a function that logs the lines of redis.log, by Redis's levels. One script can log hundreds
// of thousands of lines, on every node and again at each start, and the log may be on the disk of the data. So
// lines above the limit are only counted. The function is not safe for concurrent use.
func scriptLog(log *slog.Logger) func(int, string) {
	levels := []slog.Level{slog.LevelDebug, slog.LevelDebug, slog.LevelInfo, slog.LevelWarn}
	var began time.Time // start of the second that is counted
	lines := 0
	return func(level int, text string) {
		at := levels[max(0, min(level, len(levels)-1))]
		if !log.Enabled(context.Background(), at) {
			return
		}
		if now := time.Now(); now.Sub(began) >= time.Second {
			if lines > scriptLinesMax {
				log.Warn("scripts logged too much: lines are left out", "lines", lines-scriptLinesMax)
			}
			began, lines = now, 0
		}
		if lines++; lines > scriptLinesMax {
			return
		}
		if len(text) > scriptLineMax {
			text = text[:scriptLineMax] + "..."
		}
		log.Log(context.Background(), at, "script", "text", text)
	}
}

// fail records the error that ends the node. Only the first one counts.
func (n *node) fail(err error) {
	select {
	case n.failed <- err:
	default:
	}
}

// serve accepts on every port.
func (n *node) serve(p *ports) {
	for _, ln := range p.clients {
		go func() {
			if err := n.serveClients(ln, p.shown); err != nil {
				n.fail(err)
			}
		}()
	}
	for _, ln := range p.sentinel {
		go func() {
			var identity *tls.Config
			if ln.tls {
				identity = p.shown.ForServer(false)
			}
			if err := n.server.ServeSentinel(ln.Listener, identity); err != nil {
				n.fail(err)
			}
		}()
	}
	if len(p.http) > 0 {
		go n.server.RecordCharts()
	}
	for _, ln := range p.http {
		web := n.server.HTTPListener(ln)
		if ln.tls {
			// Probes have no certificates, so HTTP needs none.
			web = tls.NewListener(web, p.shown.ForVisitors())
		}
		go func() {
			if err := n.http.Serve(web); err != nil && err != http.ErrServerClosed {
				n.fail(err)
			}
		}()
	}
}

func (n *node) serveClients(ln port, shown *secure.Identity) error {
	if ln.tls {
		return n.server.ServeTLS(ln.Listener, ln.space, shown.ForServer(false))
	}
	return n.server.Serve(ln.Listener, ln.space)
}

// announce waits until the node can serve, and then logs its addresses in one line. It also checks the size of the tokens, and
// compares the password with that of the other nodes.
func (n *node) announce(ctx context.Context, p *ports) {
	const look = 10 * time.Millisecond
	tick := time.NewTicker(look)
	defer tick.Stop()
	began := time.Now()
	for said := false; n.replica.Ready() != nil; {
		if !said && time.Since(began) > 5*time.Second {
			n.log.Warn("not ready yet", "reason", n.replica.Ready())
			said = true
		}
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
		}
	}
	s := n.replica.Status()
	n.log.Info("ready", "node", s.Node, "cluster", s.Cluster, "role", s.Role, "shared", orNone(p.of(fsm.SharedSpace)),
		"seats", orNone(p.seats()), "raft", n.replica.RaftAddr(), "sentinel", orNone(addrsOf(p.sentinel)), "http", orNone(addrsOf(p.http)))
	n.warnIfRounded(ctx)
	n.server.ComparePasswords(ctx)
}

// farewell returns what the log says about the end of the node. A single node has no other to hand leadership to.
func (n *node) farewell() string {
	if s := n.replica.Status(); s.Role == "leader" && len(s.Members) > 1 {
		return "handing leadership over and answering what is in flight"
	}
	return "answering what is in flight"
}

// end hands leadership over, answers what is in flight, and closes everything.
// After a failure it hands nothing over and doesn't wait: a leader whose write hangs still sends
// heartbeats, and the others can't elect a new one.
func (n *node) end(failed bool) {
	most := shutdownMax
	if failed {
		most = failedMax
	}
	ctx, cancel := context.WithTimeout(context.Background(), most)
	defer cancel()
	n.server.Leave()
	if !failed {
		n.handOver(ctx)
	}
	answer, cancelAnswer := context.WithTimeout(ctx, answerMax)
	defer cancelAnswer()
	if err := n.server.Shutdown(answer); err != nil {
		n.log.Warn("some commands in flight were given up", "error", err)
	}
	n.http.Close()
	closed := make(chan error, 1)
	go func() { closed <- n.replica.Close() }()
	select {
	case err := <-closed:
		if err != nil {
			n.log.Warn("the data was not closed cleanly", "error", err)
		}
		n.log.Info("ended")
	case <-ctx.Done():
		// All acknowledged writes are on disk, and a store that hangs must not delay the end.
		n.log.Warn("the data could not be closed in time")
	}
}

// handOver waits for the handover, but not for a store that hangs in it.
func (n *node) handOver(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, handoverMax)
	defer cancel()
	done := make(chan error, 1)
	go func() { done <- n.replica.Handover(ctx) }()
	select {
	case err := <-done:
		if err != nil {
			n.log.Warn("leadership was not handed over", "error", err)
		}
	case <-ctx.Done():
		n.log.Warn("leadership was not handed over in time")
	}
}

// newLogger returns a logger that writes to w. end waits until everything is written; lines that are logged later may be lost.
func newLogger(c *config, w io.Writer) (log *slog.Logger, end func()) {
	var level slog.Level
	// validate has checked the level.
	_ = level.UnmarshalText([]byte(c.LogLevel))
	to := func(w io.Writer) *slog.Logger {
		options := &slog.HandlerOptions{Level: level}
		if c.LogFormat == "json" {
			return slog.New(slog.NewJSONHandler(w, options))
		}
		return slog.New(slog.NewTextHandler(w, options))
	}
	q := newLogQueue(w, func(missing int) {
		to(w).Warn("lines of the log are missing here: whoever reads it did not keep up", "lines", missing)
	})
	return to(q), q.end
}
