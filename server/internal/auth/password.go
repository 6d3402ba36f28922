package auth

import (
	"context"
	"crypto/pbkdf2"
	"crypto/sha256"
	"encoding/hex"
	"errors"

	"github.com/redfence/redfence/fsm/acl"
	"github.com/redfence/redfence/fsm/reply"
	"github.com/redfence/redfence/internal/sleep"
	"github.com/redfence/redfence/server/replica"
)

// A node with a different client password may go unnoticed until a failover, so each node compares its own with the others' at its start.
//
// Nodes exchange one byte of a hash. One in 256 passwords has the same byte, so an eavesdropper can't learn the password, and one in 256
// differences goes unnoticed. The byte depends only on the password and the cluster, so repeated queries reveal no more.

// PasswordRounds is the number of PBKDF2 iterations for that byte: about 0.3 s of CPU time at each start.
const PasswordRounds = 600_000

// PasswordQuery is the broadcast query for a node's id and that byte.
const PasswordQuery = "password"

// ComparePasswords implements server.Server.ComparePasswords.
func (a *Authenticator) ComparePasswords(ctx context.Context, cluster string) {
	if !sleep.Until(a.seeded, ctx.Done()) {
		return
	}
	a.warnIfPasswordIsUnused()
	own, err := passwordMark(a.cfg.Password, cluster)
	if err != nil {
		a.cfg.Log.Warn("failed to check that all nodes have the same client password", "error", err)
		return
	}
	a.passwordMark.Store(&own)
	answers, err := a.backend.Survey(ctx, PasswordQuery)
	for errors.Is(err, replica.ErrNoLeader) && sleep.For(retryPause, ctx.Done()) {
		answers, err = a.backend.Survey(ctx, PasswordQuery)
	}
	var others []string
	for _, answer := range answers {
		v, _, err := reply.Decode([]byte(answer))
		if err == nil && len(v.Elems) == 2 && v.Elems[1].Str != own { // else it has yet to compare by itself
			others = append(others, v.Elems[0].Str)
		}
	}
	if len(others) > 0 {
		a.cfg.Log.Warn("client password differs from that of other nodes; set the same password on all nodes", "others", others)
	}
}

// warnIfPasswordIsUnused warns if the default user is enabled, and doesn't have the password of the node's settings.
func (a *Authenticator) warnIfPasswordIsUnused() {
	u := a.backend.Users().Find(acl.Default)
	if a.cfg.Password != "" && u != nil && u.Enabled && !a.matchesPassword(u, acl.HashPassword(a.cfg.Password)) {
		a.cfg.Log.Warn("the password of --password-file or REDFENCE_PASSWORD has no effect, because an ACL rule or another node's setting " +
			"has replaced it; correct the setting, or make it the password by ACL SETUSER default resetpass '>PASSWORD'")
	}
}

// passwordMark returns the byte for a password, "none" if there is none.
func passwordMark(password, cluster string) (string, error) {
	if password == "" {
		return "none", nil
	}
	key, err := pbkdf2.Key(sha256.New, password, []byte("redfence clients "+cluster), PasswordRounds, sha256.Size)
	if err != nil {
		return "", err
	}
	return hex.EncodeToString(key[:1]), nil
}

// AnswerPassword answers PasswordQuery, with nothing before this node has computed its byte.
func (a *Authenticator) AnswerPassword() string {
	mark := a.passwordMark.Load()
	if mark == nil {
		return ""
	}
	return string(reply.Append(nil, reply.List(reply.String(a.cfg.NodeID), reply.String(*mark))))
}
