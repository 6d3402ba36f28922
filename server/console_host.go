package server

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"time"

	"github.com/redfence/redfence/fsm/acl"
	"github.com/redfence/redfence/fsm/reply"
	"github.com/redfence/redfence/server/audit"
	"github.com/redfence/redfence/server/console"
	"github.com/redfence/redfence/server/internal/errs"
	"github.com/redfence/redfence/server/replica"
)

// newConsole returns the console of a node.
func newConsole(s *Server) *console.Console {
	cfg := console.Config{
		NodeID: s.cfg.NodeID, Version: s.cfg.Version, Backend: s.backend,
		Identify: s.identifyVisitor,
		Events:   s.broker, Clock: s.elapsed, Listening: s.listening.add, Audit: consoleAudit{s}, Totals: s.chartTotals, Usage: s.clusterUsage,
		Disk:      func() (free, total uint64, err error) { return diskSpace(s.cfg.DataDir) },
		ErrorText: func(err error) string { return errs.For(err).Str }, Log: s.log.Logger,
	}
	if b, ok := s.backend.(grantReader); ok {
		cfg.LeaseTTL, cfg.NewestMemberToken = b.LeaseTTL, b.NewestMemberToken
	}
	return console.New(cfg)
}

// grantReader has optional methods of a Backend: see the fields of console.Config with the same names.
type grantReader interface {
	LeaseTTL(db uint8, name string, token uint64) time.Duration
	NewestMemberToken(ctx context.Context, db uint8, name string) (uint64, error)
}

var _ grantReader = (*replica.Node)(nil)

// identifyVisitor returns who sends a request to the console.
func (s *Server) identifyVisitor(r *http.Request) console.Identity {
	var cr credential
	if s.cfg.VerifyClient != nil {
		if cr.mustProve = r.TLS == nil || !s.cfg.VerifyClient(r.TLS.PeerCertificates); !cr.mustProve {
			cr.certificate = r.TLS.PeerCertificates[0]
		}
	}
	if leader, _ := s.backend.Leader(); leader != "" && !s.hasCurrentUsers() {
		ctx, cancel := context.WithTimeout(r.Context(), LoginCatchUpMax)
		_ = s.awaitCurrentUsers(ctx) // after an error the login is provisional
		cancel()
	}
	provisional := !s.hasCurrentUsers()
	id := console.Identity{User: s.identify(s.knownUsers(), cr)}
	open := id.User != nil && cr.certificate == nil
	if name, password, given := r.BasicAuth(); given {
		var refusal reply.Value
		cr = cr.withPassword(cmp.Or(name, acl.Default), password)
		id.User, provisional, refusal = s.admit(cr, func() {
			s.recordRefusal(audit.Source{User: cr.user, Addr: r.RemoteAddr, Client: "console"}, "auth", "AUTH", "toplevel", 0)
		})
		if refusal.Str != errs.WrongPass.Str {
			id.Unchecked = refusal.Str
		}
	} else if id.User == nil && provisional && s.mayNameUser(cr) {
		id.Unchecked = s.uncheckedReply(nil).Str
	}
	id.Anonymous = open && id.User != nil && id.User.Open(s.cfg.Password)
	if provisional {
		id.Provisional = errors.New(s.behindReply(nil).Str)
	}
	return id
}

// RecordCharts takes the values of the console's charts until the server is shut down.
func (s *Server) RecordCharts() { s.console.Record(s.ctx) }

// consoleAudit records what users of the console do, and counts what they are refused.
type consoleAudit struct{ server *Server }

func (a consoleAudit) Done(from audit.Source, event, reason, object string, db uint8) {
	a.server.audit.Done(from, event, reason, object, db)
}

func (a consoleAudit) Refused(from audit.Source, reason acl.Reason, object string, db uint8) {
	a.server.recordRefusal(from, reasonWords[reason], object, "toplevel", db)
}

// chartTotals returns the counters that the console's charts are drawn of.
func (s *Server) chartTotals() console.Totals {
	return console.Totals{
		Grants: s.stats.lockEvents["grant"].Load(), Commands: s.stats.processed(),
		Requests: s.metrics.runs.Load(), RequestTime: time.Duration(s.metrics.runNanos.Load()),
	}
}

var errNoDisk = errors.New("the room on the disk is not known")
