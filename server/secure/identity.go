package secure

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/redfence/redfence/internal/sleep"
)

const (
	// checkEvery is how often the files are checked for a change, and refused ones are tried again.
	checkEvery = time.Second
	// repeatAfter is the pause before the log repeats a line.
	repeatAfter = time.Hour
)

// Identity is the certificate of one end and the CAs that it trusts. It follows its files, but keeps what it has if other ends would
// refuse their new content. It is safe for concurrent use.
type Identity struct {
	files  Files
	policy Policy
	log    *slog.Logger

	now     atomic.Pointer[material]
	refused atomic.Bool // the files have something that is not in use
	watcher atomic.Pointer[watcher]
	used    usedCAs
	queue   handshakeQueue // the Raft port has its own Identity, so peers never queue behind clients

	reading            sync.Mutex // held while the files are checked; a handshake never waits for it
	checked            time.Time
	stamps             stamps // of the files as they were last read
	refusals, expiries recentLines
}

// watcher has the arguments of a running Watch.
type watcher struct {
	ctx   context.Context
	peers *Peers
}

// material is a certificate and the CAs that go with it. It never changes.
type material struct {
	pair  keyPair
	cas   bundle
	chain chain // of pair, to the CA that other ends trust if that is known
	roots *x509.CertPool
	// A session can't be resumed once its client's CA is gone from forMembers.
	forMembers, forAnybody *tls.Config
}

func (i *Identity) newMaterial(pair keyPair, cas bundle) *material {
	m := &material{pair: pair, cas: cas, chain: i.policy.chainOf(pair, cas), roots: pool(cas.certs)}
	m.forMembers, m.forAnybody = i.serverConfig(pair.tls, m.roots), i.serverConfig(pair.tls, nil)
	if i.policy.forClients() {
		m.forMembers.VerifyConnection = i.used.note
	}
	return m
}

func (m *material) forClient(host string) *tls.Config {
	return &tls.Config{
		MinVersion: tls.VersionTLS12, ServerName: host, RootCAs: m.roots,
		Certificates: []tls.Certificate{m.pair.tls}, DynamicRecordSizingDisabled: true,
	}
}

func (i *Identity) serverConfig(cert tls.Certificate, clients *x509.CertPool) *tls.Config {
	c := &tls.Config{
		MinVersion: tls.VersionTLS12,
		// A handshake that has sent a HelloRetryRequest has given up its slot, and needs another for its signature.
		GetCertificate: func(hello *tls.ClientHelloInfo) (*tls.Certificate, error) {
			if err := i.queue.admit(hello); err != nil {
				return nil, err
			}
			return i.certificateFor(hello, &cert)
		},
		// Replies are short, or as long as the client takes them: small records only cost calls.
		DynamicRecordSizingDisabled: true,
	}
	if clients != nil {
		c.ClientCAs, c.ClientAuth = clients, tls.RequireAndVerifyClientCert
	}
	return c
}

// Open is Policy.Open for a policy that has only usages.
func Open(files Files, log *slog.Logger, usages ...x509.ExtKeyUsage) (*Identity, error) {
	return Policy{Usages: usages}.Open(files, log)
}

// Open reads the files, and returns an error that names the one that can't be read. It only logs why other ends may refuse them:
// a restart is how an operator forces a change.
func (p Policy) Open(files Files, log *slog.Logger) (*Identity, error) {
	i := &Identity{files: files, policy: p, log: log, checked: time.Now()}
	i.stamps = i.stat()
	i.used.last, i.refusals, i.expiries = map[string]caUse{}, recentLines{}, recentLines{}
	pair, errPair := i.readPair()
	cas, errCAs := files.readCAs()
	if err := cmp.Or(errPair, errCAs); err != nil {
		return nil, err
	}
	i.use(i.newMaterial(pair, cas))
	return i, nil
}

// use puts m into use, and logs what is wrong with it.
func (i *Identity) use(m *material) {
	i.now.Store(m)
	warnOfSkipped(i.log, m.pair.bundle)
	warnOfSkipped(i.log, m.cas)
	for _, check := range i.checks() {
		if err := check(m); err != nil {
			i.log.Warn("peers may reject this certificate", "file", i.files.Cert, "error", err)
			break
		}
	}
}

// Watch checks the files every second until ctx ends, and tries new ones with peers, unless that is nil. Without Watch they are
// checked when the identity is used.
func (i *Identity) Watch(ctx context.Context, peers *Peers) {
	w := &watcher{ctx, peers}
	i.watcher.Store(w)
	defer i.watcher.CompareAndSwap(w, nil)
	for range sleep.Every(checkEvery, ctx.Done()) {
		i.reading.Lock()
		i.check()
		i.reading.Unlock()
	}
}

// current returns the material in use.
func (i *Identity) current() *material {
	if i.watcher.Load() == nil && i.reading.TryLock() {
		defer i.reading.Unlock()
		if time.Since(i.checked) >= checkEvery {
			i.check()
		}
	}
	return i.now.Load()
}

// check reads the files if they have changed or were refused, and renews an issued certificate. The caller holds i.reading.
func (i *Identity) check() {
	i.checked = time.Now()
	if i.refused.Load() || i.isIssueDue() || !i.stat().equal(i.stamps) {
		_ = i.reload() // logged
	}
	i.warnOfExpiry()
}

// Reload reads the files now, whether they seem changed or not. It logs and returns the reason if it refuses one.
func (i *Identity) Reload() error {
	i.reading.Lock()
	defer i.reading.Unlock()
	clear(i.refusals)
	return i.reload()
}

// Refused reports whether the files have a certificate or CAs that are not in use because they were refused.
func (i *Identity) Refused() bool {
	i.current()
	return i.refused.Load()
}

// reload is Reload for a caller that holds i.reading.
func (i *Identity) reload() error {
	i.stamps = i.stat()
	old := i.now.Load()
	pair, errPair := i.readPair()
	cas, errCAs := i.files.readCAs()
	err := cmp.Or(errPair, errCAs)
	if err == nil {
		err = i.renew(pair, cas)
	}
	// A bad certificate must not hold back a new CA that peers begin to use, nor a bad CA file a certificate that is due.
	newPair := errPair == nil && !slices.EqualFunc(pair.certs, old.pair.certs, (*x509.Certificate).Equal)
	newCAs := errCAs == nil && !slices.EqualFunc(cas.certs, old.cas.certs, (*x509.Certificate).Equal)
	if err != nil && newCAs && (newPair || errPair != nil) {
		_ = i.renew(old.pair, cas)
	}
	if err != nil && newPair && (newCAs || errCAs != nil) && i.now.Load() == old {
		_ = i.renew(pair, old.cas)
	}
	i.refused.Store(err != nil)
	if err == nil {
		clear(i.refusals)
	} else if i.refusals.due(err.Error()) {
		atRestart := "a restart would load them, although peers or clients may reject them"
		if errPair != nil || errCAs != nil { // Open fails alike
			atRestart = "don't restart: the process can't start with them"
		}
		i.log.Error("rejected the new certificate files, keeping the current certificate and retrying every second; "+atRestart,
			"error", err, "until", i.now.Load().chain.firstToExpire().NotAfter)
	}
	return err
}

// renew puts a certificate and CAs into use, or returns why other ends would refuse them.
func (i *Identity) renew(pair keyPair, cas bundle) error {
	fresh := i.newMaterial(pair, cas)
	if err := i.checkRenewal(i.now.Load(), fresh); err != nil {
		return err
	}
	i.use(fresh)
	i.log.Info("loaded certificate", "file", i.files.Cert, "subject", pair.leaf().Subject.String(),
		"serial", pair.leaf().SerialNumber.Text(16), "until", fresh.chain.firstToExpire().NotAfter, "cas", len(cas.certs))
	return nil
}

// ForServer returns the configuration for accepted connections. With CAs in Files a client must present a certificate of one of
// them, unless anybody is true.
func (i *Identity) ForServer(anybody bool) *tls.Config {
	return &tls.Config{
		MinVersion: tls.VersionTLS12,
		GetConfigForClient: func(hello *tls.ClientHelloInfo) (*tls.Config, error) {
			if err := i.queue.admit(hello); err != nil {
				return nil, err
			}
			m := i.current()
			if anybody {
				return m.forAnybody, nil
			}
			return m.forMembers, nil
		},
	}
}

// ForClient returns the configuration for a connection to host, which must present a certificate in that name, signed by one of the
// CAs in Files.
func (i *Identity) ForClient(host string) *tls.Config { return i.current().forClient(host) }

// recentLines has the time at which each line was logged, so that it isn't logged again at each check.
type recentLines map[string]time.Time

// due reports whether text was not logged within repeatAfter, and records that it is now.
func (l recentLines) due(text string) bool {
	maps.DeleteFunc(l, func(_ string, at time.Time) bool { return time.Since(at) >= repeatAfter })
	_, logged := l[text]
	if !logged {
		l[text] = time.Now()
	}
	return !logged
}
