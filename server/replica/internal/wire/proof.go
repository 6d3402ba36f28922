package wire

import (
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha256"
)

// Two nodes with a cluster secret prove it to each other without sending it:
//
//	1  dialer    its usual handshake, with a nonce
//	2  acceptor  the code Challenge (255) and a nonce; all other strings are empty
//	3  dialer    its purpose and its proof; all other strings are empty
//	4  acceptor  its usual handshake with the verdict, and with its proof if the dialer's was right
//
// A proof is an HMAC-SHA256 with the secret as the key. The dialer's covers DialerSide and the bytes of 1 and 2. The acceptor's covers
// AcceptorSide and the bytes of 1, 2 and 4, with an empty proof in 4. Under anonymous TLS, the channel binding follows the side.
//
// The dialer proves itself first, so an unknown peer receives nothing against which it could test guesses of the secret. Until step 3,
// the acceptor reads nothing else and does no other work for the connection.

// Sides of a connection. A proof of one side is none of the other, so that it can't be sent back.
const (
	DialerSide   = "redfence dialer\x00"
	AcceptorSide = "redfence acceptor\x00"
)

// nonceSize is the number of bytes of a nonce.
const nonceSize = 32

// NewNonce returns random bytes, other ones at each call.
func NewNonce() string {
	var b [nonceSize]byte
	rand.Read(b[:]) // never fails
	return string(b[:])
}

// Prove returns the proof of a side: the HMAC-SHA256 of its label and all handshakes so far, with the secret as the key. Of the
// handshakes, the one that carries the proof comes last and has none yet.
func Prove(secret, side string, handshakes ...Handshake) string {
	mac := hmac.New(sha256.New, []byte(secret))
	mac.Write([]byte(side))
	for i := range handshakes {
		mac.Write(handshakes[i].Append(nil))
	}
	return string(mac.Sum(nil))
}

// ProvenBy returns the secret with which a proof was made, and false if it was none of them. Its time doesn't depend on
// how much of a wrong proof is right.
func ProvenBy(secrets []string, proof, side string, handshakes ...Handshake) (string, bool) {
	for _, secret := range secrets {
		if hmac.Equal([]byte(Prove(secret, side, handshakes...)), []byte(proof)) {
			return secret, true
		}
	}
	return "", false
}
