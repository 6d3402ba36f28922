package model

import (
	"time"

	"github.com/redfence/redfence/fsm/reply"
	"github.com/redfence/redfence/internal/address"
	"github.com/redfence/redfence/server/replica"
)

// MemberSilence is the time without a response to the leader after which a member is called silent.
const MemberSilence = replica.SilenceMax

// Member is a member of a cluster, as one node knows it.
type Member replica.MemberStatus

// MemberList encodes members as REDFENCE STATUS returns them. Numbers that only a leader knows are null on other nodes.
func MemberList(members []replica.MemberStatus) reply.Value {
	var list []reply.Value
	for _, m := range members {
		lag, heard, priority, offset := reply.Null, reply.Null, reply.Null, reply.Null
		if m.HasClockOffset {
			offset = reply.Integer(m.ClockOffset.Milliseconds())
		}
		if m.Priority >= 0 {
			priority = reply.Integer(int64(m.Priority))
		}
		if m.Lag >= 0 {
			lag = reply.Integer(m.Lag)
		}
		if m.Heard >= 0 {
			heard = reply.Integer(m.Heard.Milliseconds())
		}
		list = append(list, reply.Pairs(
			reply.String("node"), reply.String(m.Node),
			reply.String("leader"), reply.Truth(m.Leader),
			reply.String("voter"), reply.Truth(m.Voter),
			reply.String("lag"), lag,
			reply.String("heard_ms"), heard,
			reply.String("raft"), reply.String(m.Raft),
			reply.String("client"), reply.String(m.Client),
			reply.String("seats"), reply.Strings(m.Seats),
			reply.String("http"), reply.String(m.HTTP),
			reply.String("version"), reply.String(m.Version),
			reply.String("priority"), priority,
			reply.String("clock_offset_ms"), offset,
			reply.String("diverged"), reply.String(m.Diverged),
			reply.String("fault"), reply.String(m.Fault),
		))
	}
	return reply.List(list...)
}

// ParseMembers decodes the result of MemberList.
func ParseMembers(list reply.Value) []Member {
	return parseList(list, func(v reply.Value) Member {
		m := Member{
			Node: field(v, "node").Str, Leader: field(v, "leader").Int == 1, Voter: field(v, "voter").Int == 1, Lag: -1, Heard: -1, Priority: -1,
			Raft: field(v, "raft").Str, Client: field(v, "client").Str, HTTP: field(v, "http").Str, Version: field(v, "version").Str,
			Seats: parseList(field(v, "seats"), func(seat reply.Value) string { return seat.Str }), Diverged: field(v, "diverged").Str,
			Fault: field(v, "fault").Str,
		}
		if lag := field(v, "lag"); !lag.IsNull() {
			m.Lag = lag.Int
		}
		if heard := field(v, "heard_ms"); !heard.IsNull() {
			m.Heard = millis(heard)
		}
		if priority := field(v, "priority"); !priority.IsNull() {
			m.Priority = int(priority.Int)
		}
		if offset := field(v, "clock_offset_ms"); !offset.IsNull() {
			m.ClockOffset, m.HasClockOffset = millis(offset), true
		}
		return m
	})
}

// Role returns "leader", "follower", or "no vote" for a member that still catches up.
func (m *Member) Role() string {
	switch {
	case m.Leader:
		return replica.RoleLeader
	case m.Voter:
		return replica.RoleFollower
	}
	return "no vote"
}

// IsSilent reports whether the leader has had no response from the member for MemberSilence.
func (m *Member) IsSilent() bool { return m.Heard > MemberSilence }

// ClockFault describes the offset of the member's wall clock, or returns "" if it is small or unknown.
func (m *Member) ClockFault() string {
	by := m.ClockOffset.Abs().Round(100 * time.Millisecond).String()
	switch {
	case m.ClockOffset > replica.ClockOffsetMax:
		return "clock is " + by + " ahead of TIME"
	case m.ClockOffset < -replica.ClockOffsetMax:
		return "clock is " + by + " behind TIME"
	}
	return ""
}

// Divergence describes how the member has diverged, or returns "" if it isn't known to have.
func (m *Member) Divergence() string {
	switch m.Diverged {
	case "":
		return ""
	case replica.HashHalted:
		return "diverged and halted"
	}
	return "diverged (state hash mismatch)"
}

// ConsoleURL returns the URL of the member's web console, or "" if it has no HTTP port.
func (m *Member) ConsoleURL() string {
	switch {
	case m.HTTP == "":
		return ""
	case address.HasTLS(m.HTTP):
		return "https://" + address.Plain(m.HTTP) + "/"
	}
	return "http://" + m.HTTP + "/"
}
