package process

import (
	"bytes"
	"io"
	"math/rand/v2"
	"time"
)

// SetRoundTrip delays all that the nodes send to one another from now on by half of d.
func (nw *Network) SetRoundTrip(d time.Duration) { nw.roundTrip.Store(int64(d)) }

// SetJitter varies the delay in each direction by up to d either way. The bytes of a connection stay in order.
func (nw *Network) SetJitter(d time.Duration, seed uint64) {
	rng := rand.New(rand.NewPCG(seed, 0))
	nw.mu.Lock()
	defer nw.mu.Unlock()
	nw.jitter = func() time.Duration { return time.Duration(rng.Int64N(int64(2*d+1))) - d }
}

func (nw *Network) latency() time.Duration {
	d := time.Duration(nw.roundTrip.Load()) / 2
	nw.mu.Lock()
	defer nw.mu.Unlock()
	if nw.jitter != nil {
		d += nw.jitter()
	}
	return d
}

// segment is the result of one read, and the time at which it is to be written.
type segment struct {
	data []byte
	due  time.Time
}

// segmentsMax is how many reads may be on their way, like a TCP window.
const segmentsMax = 256

// forward copies from src to dst with the network's latency, until either fails. The caller must close src afterwards.
func (nw *Network) forward(dst io.Writer, src io.Reader) {
	segments, stop := make(chan segment, segmentsMax), make(chan struct{})
	defer close(stop)
	go nw.readSegments(src, segments, stop)
	for s := range segments {
		if latency := time.Until(s.due); latency > 0 {
			<-time.After(latency)
		}
		if _, err := dst.Write(s.data); err != nil {
			return
		}
	}
}

func (nw *Network) readSegments(src io.Reader, segments chan<- segment, stop <-chan struct{}) {
	defer close(segments)
	buf := make([]byte, 256<<10)
	for {
		n, err := src.Read(buf)
		select {
		case segments <- segment{bytes.Clone(buf[:n]), time.Now().Add(nw.latency())}:
		case <-stop:
			return
		}
		if err != nil {
			return
		}
	}
}
