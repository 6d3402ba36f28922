package server

import (
	"context"
	"crypto/pbkdf2"
	"crypto/sha256"
	"encoding/hex"
	"errors"

	"github.com/redfence/redfence/fsm/reply"
	"github.com/redfence/redfence/server/replica"
)

// Clients move from node to node with one password. A node that wants another one refuses them, perhaps only on the day
// on which the others fail. So each node compares its password with the others' when it starts.
//
// What a node tells is one byte. One in 256 passwords has the same byte, so it doesn't show a password to anyone who
// listens between the nodes, and one in 256 differences goes unnoticed. The byte is always the same for a password and a
// cluster, so that asking again tells no more, and it takes PasswordRounds hashes to find.

// passwordAsked is the broadcast query for a node's id and that byte.
const passwordAsked = "password"

// ComparePasswords logs a warning if other nodes ask clients for another password. It is called once the node is ready,
// and returns when a leader has answered or ctx ends.
func (s *Server) ComparePasswords(ctx context.Context) {
	own, err := passwordMark(s.cfg.Password, s.backend.Status().Cluster)
	if err != nil {
		s.log.Warn("the nodes' passwords for clients are not compared", "error", err)
		return
	}
	s.passwordMark.Store(&own)
	answers, err := s.backend.Survey(ctx, passwordAsked)
	for errors.Is(err, replica.ErrNoLeader) && pause(ctx, passwordPause) {
		answers, err = s.backend.Survey(ctx, passwordAsked)
	}
	var others []string
	for _, answer := range answers {
		v, _, err := reply.Decode([]byte(answer))
		if err == nil && len(v.Elems) == 2 && v.Elems[1].Str != own { // else it has yet to compare by itself
			others = append(others, v.Elems[0].Str)
		}
	}
	if len(others) > 0 {
		s.log.Warn("this node asks clients for another password than other nodes do: give all nodes the same", "others", others)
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

// tellPassword answers passwordAsked, with nothing before this node has computed its byte.
func (s *Server) tellPassword() string {
	mark := s.passwordMark.Load()
	if mark == nil {
		return ""
	}
	return string(reply.Append(nil, reply.List(reply.String(s.cfg.NodeID), reply.String(*mark))))
}
