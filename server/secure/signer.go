package secure

import (
	"crypto"
	"io"
	"runtime"
)

// signing has a place for each signature that is made at once. A signature is most of what a
// handshake costs: a crowd of clients that connect together would keep every processor for
// seconds, and with them the log, heartbeats and the clients that are there.
var signing = make(chan struct{}, max(1, runtime.GOMAXPROCS(0)/2))

// patientSigner waits for its turn.
type patientSigner struct{ crypto.Signer }

func (s patientSigner) Sign(random io.Reader, digest []byte, opts crypto.SignerOpts) ([]byte, error) {
	signing <- struct{}{}
	defer func() { <-signing }()
	return s.Signer.Sign(random, digest, opts)
}
