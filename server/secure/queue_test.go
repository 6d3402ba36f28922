package secure

import (
	"crypto"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"io"
	"math/big"
	"net"
	"runtime"
	"slices"
	"testing"
	"time"
)

// heldKey makes each signature when the test allows it.
type heldKey struct {
	crypto.Signer
	allow   chan struct{}
	entered chan struct{} // gets a value before each signature, unless it is nil
}

func (k heldKey) Sign(random io.Reader, digest []byte, opts crypto.SignerOpts) ([]byte, error) {
	if k.entered != nil {
		k.entered <- struct{}{}
	}
	<-k.allow
	return k.Signer.Sign(random, digest, opts)
}

// busyPort accepts handshakes for an identity whose queue has one free slot.
type busyPort struct {
	t     *testing.T
	id    *Identity
	ln    net.Listener
	allow chan struct{}
	mute  bool // clients send only their ClientHello
}

func newBusyPort(t *testing.T) *busyPort {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	template := &x509.Certificate{SerialNumber: big.NewInt(1)}
	der, err := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
	if err != nil {
		t.Fatal(err)
	}
	p := &busyPort{t: t, id: &Identity{}, allow: make(chan struct{})}
	p.ln, err = net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { p.ln.Close(); close(p.allow) })
	leaf, _ := x509.ParseCertificate(der)
	pair := keyPair{bundle{certs: []*x509.Certificate{leaf}}, tls.Certificate{Certificate: [][]byte{der}, PrivateKey: heldKey{Signer: key, allow: p.allow}}}
	p.id.now.Store(p.id.newMaterial(pair, bundle{}))
	p.id.watcher.Store(&watcher{}) // there are no files to check
	p.id.queue.running = max(1, runtime.GOMAXPROCS(0)/2) - 1
	return p
}

// handshake is one connection. done gets the result of the server's handshake.
type handshake struct {
	client net.Conn
	server *Conn
	done   chan error
}

// connect starts a handshake, and returns when it has a slot or waits for one.
func (p *busyPort) connect() handshake {
	p.t.Helper()
	q := &p.id.queue
	load := func() int {
		q.mu.Lock()
		defer q.mu.Unlock()
		return q.running + q.waiting.Len()
	}
	before, h := load(), p.dial()
	for tick := time.Tick(time.Millisecond); load() == before; {
		<-tick
	}
	return h
}

// dial starts a handshake.
func (p *busyPort) dial() handshake {
	p.t.Helper()
	client, err := net.Dial("tcp", p.ln.Addr().String())
	if err != nil {
		p.t.Fatal(err)
	}
	conn, err := p.ln.Accept()
	if err != nil {
		p.t.Fatal(err)
	}
	h := handshake{client, Server(conn, conn, p.id.ForServer(false)), make(chan error, 1)}
	p.t.Cleanup(func() { client.Close(); conn.Close() })
	if p.mute {
		client.SetReadDeadline(time.Now())
	}
	go io.Copy(io.Discard, tls.Client(client, &tls.Config{InsecureSkipVerify: true}))
	go func() { h.done <- h.server.Handshake() }()
	return h
}

// expectOrder allows one signature at a time, and checks that they go to the handshakes in their order.
func (p *busyPort) expectOrder(handshakes []handshake) {
	p.t.Helper()
	for i, h := range handshakes {
		p.allow <- struct{}{}
		select {
		case err := <-h.done:
			if err != nil {
				p.t.Fatal(err)
			}
		case <-time.After(time.Minute):
			p.t.Fatalf("signature %d went to another handshake", i)
		}
	}
}

func (p *busyPort) connectMany(n int) (all []handshake) {
	for range n {
		all = append(all, p.connect())
	}
	return all
}

func TestPatientClientsAreServedInOrder(t *testing.T) {
	p := newBusyPort(t)
	p.expectOrder(p.connectMany(6))
}

// After a client has given up, the newest handshakes go first, but only for a while: the oldest must not starve.
func TestNewestGoesFirstAfterATimeout(t *testing.T) {
	const oldest = 4 // the first of them has the slot
	p := newBusyPort(t)
	all, impatient := p.connectMany(oldest+lifoTurns), p.connect()
	impatient.server.Close()
	<-impatient.done
	slices.Reverse(all[oldest:])
	p.expectOrder(slices.Concat(all[:1], all[oldest:], all[1:oldest]))
}

// A handshake gives up its slot to send a HelloRetryRequest, and must have one again when it signs.
func TestRetriedHandshakeSignsInASlot(t *testing.T) {
	p := newBusyPort(t)
	m := p.id.now.Load()
	m.forMembers.CurvePreferences = []tls.CurveID{tls.CurveP521} // the client sends no key share for it
	signer, err := m.forMembers.GetCertificate(nil)
	if err != nil {
		t.Fatal(err)
	}
	key := signer.PrivateKey.(heldKey)
	key.entered = make(chan struct{})
	signer.PrivateKey = key
	h := p.dial()
	<-key.entered
	if h.server.under.slot.Load() == nil {
		t.Error("the handshake signs without a slot")
	}
	p.expectOrder([]handshake{h})
	if !h.server.ConnectionState().HelloRetryRequest {
		t.Error("the server sent no HelloRetryRequest")
	}
}

// A handshake that nobody waits for must free its descriptor at once: under constant overload its turn never comes.
func TestAbandonedHandshakeLeavesQueue(t *testing.T) {
	ends := map[string]func(handshake){
		"the server closes":   func(h handshake) { h.server.Close() },
		"the deadline passes": func(h handshake) { h.server.SetReadDeadline(time.Now()) },
	}
	if runtime.GOOS == "linux" {
		ends["the client closes"] = func(h handshake) { h.client.Close() }
	}
	p := newBusyPort(t)
	first, patient := p.connect(), p.connect()
	for name, end := range ends {
		h := p.connect()
		end(h)
		select {
		case err := <-h.done:
			if err == nil {
				t.Errorf("%s: the handshake succeeded", name)
			}
		case <-time.After(time.Minute):
			t.Fatalf("%s: the handshake still waits", name)
		}
	}
	for _, h := range []handshake{first, patient} {
		p.allow <- struct{}{}
		if err := <-h.done; err != nil {
			t.Fatal(err)
		}
	}
}

// A client that never answers the server's first message must not keep its slot.
func TestSlotIsFreedBeforeTheClientAnswers(t *testing.T) {
	p := newBusyPort(t)
	p.mute = true
	p.connect()
	p.mute = false
	next := p.connect()
	p.allow <- struct{}{}
	p.allow <- struct{}{}
	if err := <-next.done; err != nil {
		t.Fatal(err)
	}
}

func TestProbesDoNotQueueBehindClients(t *testing.T) {
	p := newBusyPort(t)
	p.id.queue.running++
	p.connect()
	here, there := net.Pipe()
	defer here.Close()
	go io.Copy(io.Discard, tls.Server(there, p.id.ForVisitors()))
	go func() { p.allow <- struct{}{} }()
	if err := tls.Client(here, &tls.Config{InsecureSkipVerify: true}).Handshake(); err != nil {
		t.Fatal(err)
	}
}
