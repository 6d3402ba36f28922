package server

import (
	"cmp"
	"context"
	"errors"
	"math"
	"math/rand/v2"
	"net"
	"slices"
	"strings"

	"github.com/redfence/redfence/internal/lobby"
	"github.com/redfence/redfence/internal/ratelog"
	"github.com/redfence/redfence/internal/sleep"
	"github.com/redfence/redfence/internal/uptime"
	"github.com/redfence/redfence/internal/web"
	"github.com/redfence/redfence/server/internal/admission"
	"github.com/redfence/redfence/server/internal/audit"
	"github.com/redfence/redfence/server/internal/auth"
	"github.com/redfence/redfence/server/internal/clock"
	"github.com/redfence/redfence/server/internal/closing"
	"github.com/redfence/redfence/server/internal/console"
	"github.com/redfence/redfence/server/internal/ephemeral"
	"github.com/redfence/redfence/server/internal/incident"
	"github.com/redfence/redfence/server/internal/notify"
	"github.com/redfence/redfence/server/internal/stats"
	"github.com/redfence/redfence/server/internal/topology"
)

// New returns a Server in front of backend. It serves no clients before Serve.
func New(backend Backend, cfg Config) (*Server, error) {
	if strings.Trim(cfg.NotifyKeyspaceEvents, KeyspaceEventLetters) != "" {
		return nil, errors.New("notify-keyspace-events: unknown letter in " + cfg.NotifyKeyspaceEvents)
	}
	cfg.RedisMode = cmp.Or(cfg.RedisMode, RedisModeAuto)
	if !slices.Contains(RedisModes(), cfg.RedisMode) {
		return nil, errors.New("redis-mode: unknown mode " + cfg.RedisMode)
	}
	if cfg.Elapsed == nil {
		cfg.Elapsed = uptime.Boot
	}
	if cfg.Incidents == nil {
		cfg.Incidents = incident.New(incident.Config{})
	}
	s := &Server{
		cfg: cfg, log: ratelog.New(cfg.Log), backend: backend, clock: clock.Clock{Elapsed: cfg.Elapsed}, stats: stats.New(),
		conns: registry{byID: map[int64]*connection{}, listeners: map[net.Listener]endpoint{}},
		audit: audit.New(cfg.NodeID, cfg.Audit), masters: masterNames{fixed: cfg.SentinelNames},
		walks: make(semaphore, WalksMax), longReplies: make(semaphore, LongRepliesMax), broadcasts: make(semaphore, LongRepliesMax),
	}
	s.ctx, s.cancel = context.WithCancel(context.Background())
	// A CLIENT KILL that arrives at another node, or after a restart, must find no other client.
	s.conns.lastID.Store(int64(rand.Uint32N(1<<20)) << 32) // exact in JavaScript, too
	s.idleSeconds.Store(int64(math.Ceil(cfg.IdleTimeout.Seconds())))
	s.admission = admission.New(cfg.MaxClients, FilesKept, &s.stats.Rejected, s.log)
	s.auth = auth.New(s.ctx, backend, auth.Config{
		NodeID: cfg.NodeID, Password: cfg.Password, ACLFile: cfg.ACLFile, ACLReplace: cfg.ACLReplace, CertificateUsers: cfg.CertificateUsers,
		Ready: s.ready, Audit: s.audit, Log: s.log.Logger,
	})
	s.directory = topology.New(topology.Announcement{Node: cfg.NodeID, Clients: cfg.Advertised, Sentinels: cfg.Sentinels}, backend, cfg.Elapsed)
	s.directory.Heartbeat = cfg.Heartbeat
	s.releaser = ephemeral.NewReleaser(s.ctx, cfg.NodeID, backend)
	s.notifier = notify.New(s.ctx, backend, notify.Config{NodeID: cfg.NodeID, Elapsed: cfg.Elapsed, CatchUp: backend.CatchUpNow, LeaseExpired: s.closeUncounted})
	s.notifier.SetKeyspaceEvents(cfg.NotifyKeyspaceEvents)
	if cfg.BufferMemory > 0 {
		s.stats.Traffic.Limit = cfg.BufferMemory
		s.notifier.Invalidations.Limit(cfg.BufferMemory)
	}
	s.reporter = stats.NewReporter(stats.Sources{
		Version: cfg.Version, DataDir: cfg.DataDir, MemoryMax: cfg.MemoryMax, Backend: backend, Stats: s.stats, Admission: s.admission,
		Notifier: s.notifier, Connections: s.conns.size, Subscribers: func() int { return len(s.conns.matching(isSubscriber)) }, Ready: s.ready,
	})
	s.processes = &cfg.Incidents.Processes
	s.lockWaits = incident.Waits{Recorder: cfg.Incidents, View: backend.View, Subscriptions: s.subscriptions, Survey: backend.Survey}
	s.reporter.Registry.MustRegister(s.lockWaits)
	s.console = newConsole(s)
	s.web = web.Endpoints{
		Ready: s.ready, IsFull: s.admission.IsFull, Registry: s.reporter.Registry, Scrape: s.scrape, Console: s.console, Pages: console.Paths(),
		Profiles: cfg.Profiles, Lobby: lobby.New(HTTPConnectionsMax), Log: s.log,
	}
	return s, nil
}

// Leave announces that the node is about to stop: /readyz fails from now on, so that load
// balancers leave it, while clients are still served.
func (s *Server) Leave() { s.leaving.Store(true) }

// Shutdown stops accepting connections and reading requests, waits for the replies to the
// requests that were read, and closes all connections. If ctx ends first, it gives up the commands
// that are still in flight and tells their clients, if they read within FarewellTime.
func (s *Server) Shutdown(ctx context.Context) error {
	defer s.cancel()
	ended := s.conns.closeAll()
	if sleep.Until(ended, ctx.Done()) {
		return nil
	}
	s.cancel()
	if sleep.For(FarewellTime, ended) {
		for _, c := range s.conns.matching(anyConnection) {
			c.Close(closing.Shutdown, closing.Now)
		}
	}
	return ctx.Err()
}
