package connect

import (
	"net"

	"github.com/redfence/redfence/server/replica/internal/wire"
)

// requiresProof returns true if this node accepts only ends that prove that they have the cluster secret.
func (p *Port) requiresProof() bool { return len(p.Secrets) > 0 && !p.SecretOptional }

// introduce sends this node's handshake on a connection that it has dialed, and returns the answer. If the other end asks for a
// proof, introduce gives it; proven is true if the other end has proved itself, too. See wire.Prove.
func (p *Port) introduce(conn net.Conn, mine wire.Handshake) (theirs wire.Handshake, proven bool, err error) {
	binding, err := bindingOf(conn)
	if err != nil {
		return theirs, false, err
	}
	if len(p.Secrets) > 0 {
		mine.Nonce, mine.Strict = wire.NewNonce(), p.requiresProof()
	}
	_, err = conn.Write(mine.Append(nil))
	if err == nil {
		theirs, err = wire.ReadHandshake(conn)
	}
	if err != nil || mine.Nonce == "" || theirs.Code != wire.Challenge {
		return theirs, false, err
	}
	challenge := theirs
	proof := wire.Handshake{Version: mine.Version, Code: mine.Code, Proof: wire.Prove(p.Secrets[0], wire.DialerSide+binding, mine, challenge)}
	_, err = conn.Write(proof.Append(nil))
	if err == nil {
		theirs, err = wire.ReadHandshake(conn)
	}
	unproved := theirs
	unproved.Proof = ""
	_, proven = wire.ProvenBy(p.Secrets, theirs.Proof, wire.AcceptorSide+binding, mine, challenge, unproved)
	return theirs, proven, err
}

// authenticate makes the dialer of a connection prove that it has the cluster secret, if both ends have one. It returns the verdict
// on that alone, and a function that adds this node's proof to its answer. It has no effect on the rest of the node.
func (p *Port) authenticate(conn net.Conn, theirs *wire.Handshake) (verdict byte, prove func(mine *wire.Handshake), err error) {
	prove = func(*wire.Handshake) {}
	switch {
	case !p.speaks(theirs.Version):
		return versionVerdict(theirs.Version), prove, nil
	case theirs.Nonce == "" || len(p.Secrets) == 0:
		if p.requiresProof() || theirs.Strict {
			return wire.NoSecret, prove, nil
		}
		return wire.Accepted, prove, nil
	case isPlain(conn):
		return wire.PlainText, prove, nil
	}
	binding, err := bindingOf(conn)
	if err != nil {
		return 0, prove, err
	}
	challenge := wire.Handshake{Version: theirs.Version, Code: wire.Challenge, Nonce: wire.NewNonce()}
	if _, err := conn.Write(challenge.Append(nil)); err != nil {
		return 0, prove, err
	}
	answer, err := wire.ReadHandshake(conn)
	if err != nil {
		return 0, prove, err
	}
	secret, ok := wire.ProvenBy(p.Secrets, answer.Proof, wire.DialerSide+binding, *theirs, challenge)
	if !ok {
		return wire.OtherSecret, prove, nil
	}
	// The proof is made with the secret that the dialer has, which may not be the first one here while the secret changes.
	return wire.Accepted, func(mine *wire.Handshake) {
		mine.Proof = wire.Prove(secret, wire.AcceptorSide+binding, *theirs, challenge, *mine)
	}, nil
}

// codeFor returns the code with which a node is told a verdict. One that is too old for the verdict knows only that the versions
// don't fit.
func codeFor(verdict byte) byte {
	if verdict == wire.TooOld {
		return wire.OtherVersion
	}
	return verdict
}
