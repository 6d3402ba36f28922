package secure

import (
	"crypto"
	"io"
	"runtime"
)

// signing limits the signatures of the whole process to half of the CPUs. It also covers the handshakes that no handshakeQueue admits:
// outgoing ones, and those of HTTP. They and the peers wait here for one client's signature at most.
var signing = make(chan struct{}, max(1, runtime.GOMAXPROCS(0)/2))

// patientSigner waits for its turn.
type patientSigner struct{ crypto.Signer }

func (s patientSigner) Sign(random io.Reader, digest []byte, opts crypto.SignerOpts) ([]byte, error) {
	signing <- struct{}{}
	defer func() { <-signing }()
	return s.Signer.Sign(random, digest, opts)
}
