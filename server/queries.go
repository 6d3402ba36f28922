package server

import (
	"github.com/redfence/redfence/server/internal/console"
	"github.com/redfence/redfence/server/internal/notify"
	"github.com/redfence/redfence/server/internal/stats"
	"github.com/redfence/redfence/server/internal/topology"
)

// CountsSubscribers reports whether a broadcast query is about subscribers: Config.CountsSubscribers of the replica.
func CountsSubscribers(question string) bool {
	_, ok := notify.DecodeQuery(question)
	return ok
}

// Surveyed answers a broadcast query of another node: Config.OnSurvey of the replica.
func (s *Server) Surveyed(question string) string {
	switch question {
	case console.MembersQuery:
		return s.tellMembers()
	case console.DiskQuery:
		return s.console.TellDisk()
	case topology.Query:
		return s.directory.Answer()
	case stats.ConnectionsQuery:
		return s.reporter.AnswerConnections()
	case auditAsked:
		return s.tellAudit()
	case auditReset:
		s.audit.Reset()
		return ""
	}
	if answer, ok := s.directory.Exchange(question); ok {
		return answer
	}
	if answer, ok := s.cfg.Incidents.Answer(question, s.backend.Users()); ok {
		return answer
	}
	if answer, ok := s.lockWaits.AnswerSubscriptions(question); ok {
		return answer
	}
	return s.notifier.Answer(question)
}
