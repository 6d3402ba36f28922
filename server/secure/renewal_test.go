package secure_test

import (
	"bytes"
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"io"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/redfence/redfence/server/secure"
	"github.com/redfence/redfence/server/secure/securetest"
	"github.com/redfence/redfence/tests/bubble"
)

const day = 24 * time.Hour

var (
	forClients = secure.Policy{Usages: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth}}
	forNodes   = secure.Policy{Usages: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth}, Hosts: []string{"127.0.0.1"}}
)

// must returns v. The calls that it is used for fail only if the machine does.
func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

func text(file string) string { return string(must(os.ReadFile(file))) }

// save replaces a file by a new one, which is noticed whatever the times of the two are.
func save(t *testing.T, file, content string) string {
	t.Helper()
	if err := os.WriteFile(file+".new", []byte(content), 0o600); err != nil {
		t.Fatal(err)
	}
	if err := os.Rename(file+".new", file); err != nil {
		t.Fatal(err)
	}
	return file
}

// live is an identity with files of its own, and its log.
type live struct {
	*secure.Identity
	t     *testing.T
	files secure.Files
	log   bytes.Buffer
}

func openLive(t *testing.T, p secure.Policy, pair secure.Files, cas string) *live {
	dir := t.TempDir()
	l := &live{t: t, files: secure.Files{Cert: filepath.Join(dir, "live.crt"), Key: filepath.Join(dir, "live.key")}}
	l.install(pair)
	if cas != "" {
		l.files.CA = save(t, filepath.Join(dir, "live.ca"), cas)
	}
	l.Identity = must(p.Open(l.files, slog.New(slog.NewTextHandler(&l.log, nil))))
	return l
}

func (l *live) install(pair secure.Files) {
	save(l.t, l.files.Cert, text(pair.Cert))
	save(l.t, l.files.Key, text(pair.Key))
}

// uses reports whether the identity presents the certificate of pair.
func (l *live) uses(pair secure.Files) bool {
	first, _ := pem.Decode([]byte(text(pair.Cert)))
	return bytes.Equal(l.ForClient("").Certificates[0].Certificate[0], first.Bytes)
}

// pass lets time pass in a bubble while the identity watches its files.
func (l *live) pass(d time.Duration, peers *secure.Peers) {
	ctx, cancel := context.WithTimeout(context.Background(), d+time.Millisecond)
	defer cancel()
	l.Watch(ctx, peers)
}

// TestRefusedFilesAreTriedAgain checks that a refused renewal is logged once, and is used without a signal once it is usable.
func TestRefusedFilesAreTriedAgain(t *testing.T) {
	for _, name := range []string{"not yet valid", "key comes later", "CA comes later"} {
		bubble.Test(t, func(t *testing.T) {
			ca, next := authority(t, t.TempDir(), "ca"), authority(t, t.TempDir(), "next")
			old := must(ca.IssueWith("old"))
			l := openLive(t, forNodes, old, text(ca.File))
			fresh, repair := must(ca.IssueWith("new")), func() {}
			switch name {
			case "not yet valid":
				fresh = must(ca.IssueWith("new", securetest.Valid(31*time.Second, day)))
				l.install(fresh)
			case "key comes later":
				save(t, l.files.Cert, text(fresh.Cert))
				repair = func() { save(t, l.files.Key, text(fresh.Key)) }
			case "CA comes later":
				fresh = must(next.IssueWith("new"))
				l.install(fresh)
				repair = func() { save(t, l.files.CA, text(ca.File)+text(next.File)) }
			}
			l.pass(30*time.Second, nil)
			if !l.uses(old) || !l.Refused() || strings.Count(l.log.String(), "\n") != 1 {
				t.Errorf("%s: the old certificate must stay, with one line in the log:\n%s", name, &l.log)
			}
			repair()
			l.pass(time.Second, nil)
			if !l.uses(fresh) || l.Refused() {
				t.Errorf("%s: the new certificate is not used:\n%s", name, &l.log)
			}
		})
	}
}

// TestRefusalSaysWhatARestartDoes checks that the log warns of a restart exactly if the files can't be opened.
func TestRefusalSaysWhatARestartDoes(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		ca, next := authority(t, t.TempDir(), "ca"), authority(t, t.TempDir(), "next")
		for name, change := range map[string]func(*live){
			"a mismatched key":  func(l *live) { save(t, l.files.Cert, text(must(ca.IssueWith("new")).Cert)) },
			"an empty CA file":  func(l *live) { save(t, l.files.CA, "") },
			"another CA's pair": func(l *live) { l.install(must(next.IssueWith("new"))) },
		} {
			l := openLive(t, forNodes, must(ca.IssueWith("old")), text(ca.File))
			change(l)
			l.pass(2*time.Second, nil)
			want := "a restart would load them"
			if _, err := forNodes.Open(l.files, slog.New(slog.DiscardHandler)); err != nil {
				want = "don't restart"
			}
			if !strings.Contains(l.log.String(), want) {
				t.Errorf("%s: want %q in the log:\n%s", name, want, &l.log)
			}
		}
	})
}

// TestDeliberateChanges checks that a certificate for clients with other names or of another CA is used after a restart, and before the
// old one expires.
func TestDeliberateChanges(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		ca, next := authority(t, t.TempDir(), "ca"), authority(t, t.TempDir(), "next")
		for reason, fresh := range map[string]secure.Files{
			"not valid for localhost": must(ca.IssueWith("new", func(c *x509.Certificate) { c.DNSNames = nil })),
			"a different CA":          must(next.IssueWith("new")),
		} {
			l := openLive(t, forClients, must(ca.Issue("old", 10*time.Second)), "")
			l.install(fresh)
			l.pass(5*time.Second, nil)
			if l.uses(fresh) || !strings.Contains(l.log.String(), reason) {
				t.Errorf("want a refusal with %q:\n%s", reason, &l.log)
			}
			if !openLive(t, forClients, l.files, "").uses(fresh) {
				t.Errorf("%s: a restart doesn't force it", reason)
			}
			l.pass(4*time.Second, nil)
			if !l.uses(fresh) {
				t.Errorf("%s: the old certificate expires in use:\n%s", reason, &l.log)
			}
		}
	})
}

// TestHarmlessRenewals checks that nothing is refused which other ends accept as they did the old files.
func TestHarmlessRenewals(t *testing.T) {
	ca, next := authority(t, t.TempDir(), "ca"), authority(t, t.TempDir(), "next")
	both := forClients
	both.NodeCA = save(t, filepath.Join(t.TempDir(), "both"), text(ca.File)+text(next.File))
	names := func(names ...string) securetest.Change { return func(c *x509.Certificate) { c.DNSNames = names } }
	noHost := func(c *x509.Certificate) { c.DNSNames, c.IPAddresses = nil, nil }
	withRoot := must(ca.IssueWith("rooted"))
	save(t, withRoot.Cert, text(withRoot.Cert)+text(ca.File))
	for name, c := range map[string]struct {
		policy     secure.Policy
		old, fresh secure.Files
	}{
		"another intermediate CA":      {forClients, must(must(ca.NewCA("r1")).IssueWith("a")), must(must(ca.NewCA("r2")).IssueWith("b"))},
		"the root is no longer sent":   {forClients, withRoot, must(ca.IssueWith("c"))},
		"a wildcard covers the name":   {forClients, must(ca.IssueWith("d", names("n.example.com"))), must(ca.IssueWith("e", names("*.example.com")))},
		"a wildcard stays":             {forClients, must(ca.IssueWith("f", names("*.example.com"))), must(ca.IssueWith("g", names("*.example.com")))},
		"both name no host":            {forClients, must(ca.IssueWith("h", noHost)), must(ca.IssueWith("i", noHost))},
		"a new CA of the nodes":        {both, must(ca.IssueWith("j")), must(next.IssueWith("k"))},
		"a name that no peer dials":    {forNodes, must(ca.IssueWith("l")), must(ca.IssueWith("m", names()))},
		"the old one had a wrong name": {forNodes, must(ca.IssueWith("n", noHost, names("wrong"))), must(ca.IssueWith("o"))},
	} {
		l := openLive(t, c.policy, c.old, text(ca.File))
		l.install(c.fresh)
		if err := l.Reload(); err != nil || !l.uses(c.fresh) {
			t.Errorf("%s: %v", name, err)
		}
	}
}

// TestChainsOfFiles checks renewals for clients by the certificates of the file alone, since the node doesn't have their CA.
func TestChainsOfFiles(t *testing.T) {
	root, other := authority(t, t.TempDir(), "root"), authority(t, t.TempDir(), "other")
	signer := must(root.NewCA("signer"))
	old := must(signer.IssueWith("old"))
	followedBy := func(name string, cas ...*securetest.Authority) secure.Files {
		pair := must(signer.IssueWith(name))
		content := strings.TrimSuffix(text(pair.Cert), text(signer.File))
		for _, ca := range cas {
			content += text(ca.File)
		}
		save(t, pair.Cert, content)
		return pair
	}
	wantRenewal(t, old, followedBy("unordered", root, signer), "")
	wantRenewal(t, old, followedBy("two roots", signer, root, other), "")
	wantRenewal(t, followedBy("two roots", signer, root, other), old, "")
	upper := must(root.NewCA("upper", extendedUsage(x509.ExtKeyUsageClientAuth)))
	wantRenewal(t, old, must(must(upper.NewCA("lower")).IssueWith("new")), "CN=upper: it is not valid for servers")
	wantRenewal(t, old, followedBy("alone"), "intermediate CA is missing")
	wantRenewal(t, old, followedBy("wrong signer", must(root.NewCA("wrong"))), "intermediate CA is missing")
	wantRenewal(t, old, must(must(root.NewCA("past", securetest.Valid(-2*day, -day))).IssueWith("new")), "CN=past expired")
}

// TestUnusedCertificatesOfAFile checks that a certificate that is not in the chain causes no refusal or warning, and hides no flaw.
func TestUnusedCertificatesOfAFile(t *testing.T) {
	past := securetest.Valid(-2*day, -day)
	root, other := authority(t, t.TempDir(), "root"), authority(t, t.TempDir(), "other")
	signer := must(root.NewCA("signer"))
	for name, unused := range map[string]string{
		"expired":             text(must(other.NewCA("gone", past)).File),
		"expiring":            text(must(other.NewCA("ending", securetest.Valid(-100*day, day))).File),
		"for clients only":    text(must(other.NewCA("narrow", extendedUsage(x509.ExtKeyUsageClientAuth))).File),
		"superseded signer":   text(must(signer.Renewed("former signer", past)).File),
		"superseded root":     text(must(root.Renewed("former root", past)).File) + text(root.File),
		"root of another key": text(must(authority(t, t.TempDir(), "root").Renewed("namesake", past)).File),
	} {
		t.Run(name, func(t *testing.T) {
			issue := func(ca *securetest.Authority, name string, changes ...securetest.Change) secure.Files {
				pair := must(ca.IssueWith(name, changes...))
				save(t, pair.Cert, text(pair.Cert)+unused)
				return pair
			}
			old, plain := issue(signer, "old"), must(signer.IssueWith("plain"))
			if left := time.Until(openLive(t, forClients, old, "").NotAfter()); left < 29*day {
				t.Errorf("expires in %v", left)
			}
			wantRenewal(t, plain, old, "")
			wantRenewal(t, old, plain, "")
			wantRenewal(t, old, issue(signer, "late", securetest.Valid(-2*time.Hour, -time.Hour)), "CN=late expired")
			wantRenewal(t, old, issue(signer, "early", securetest.Valid(time.Hour, day)), "CN=early is not valid before")
			wantRenewal(t, old, issue(signer, "moved", func(c *x509.Certificate) { c.DNSNames = nil }), "not valid for localhost")
			wantRenewal(t, old, issue(must(other.NewCA("stranger")), "new"), "clients may not trust it")
			wantRenewal(t, old, issue(must(must(root.NewCA("upper", past)).NewCA("lower")), "new"), "CN=upper expired")
		})
	}
}

// TestExpiredRoot checks that a root in the CA file refuses a renewal, and counts for NotAfter after a restart.
func TestExpiredRoot(t *testing.T) {
	ca := authority(t, t.TempDir(), "ca")
	l := openLive(t, forNodes, must(ca.IssueWith("node")), text(ca.File))
	save(t, l.files.CA, text(must(ca.Renewed("past", securetest.Valid(-2*day, -day))).File))
	if err := l.Reload(); err == nil || !strings.Contains(err.Error(), "CN=ca expired at") {
		t.Errorf("got the refusal %v", err)
	}
	if until := openLive(t, forNodes, l.files, text(l.files.CA)).NotAfter(); until.After(time.Now()) {
		t.Errorf("expires at %v", until)
	}
}

// TestOneBadFileHoldsNoOtherBack checks that certificate and CAs are renewed independently if only one of them is usable.
func TestOneBadFileHoldsNoOtherBack(t *testing.T) {
	ca, next := authority(t, t.TempDir(), "ca"), authority(t, t.TempDir(), "next")
	l := openLive(t, forNodes, must(ca.IssueWith("old")), text(ca.File))
	fresh := must(ca.IssueWith("new"))
	l.install(fresh)
	save(t, l.files.CA, "")
	if err := l.Reload(); err == nil || !l.uses(fresh) || !l.Refused() {
		t.Errorf("a good certificate beside an empty CA file: %v", err)
	}
	l.install(must(ca.Issue("expired", -time.Minute)))
	save(t, l.files.CA, text(ca.File)+text(next.File))
	if err := l.Reload(); err == nil || !l.uses(fresh) {
		t.Errorf("an expired certificate: %v", err)
	}
	if _, err := meet(t, open(t, issue(t, next, "peer"), io.Discard).ForServer(true), l.ForClient("localhost")); err != nil {
		t.Errorf("the new CA is not trusted: %v", err)
	}
}

// TestUnreachablePeers checks that a node without a quorum renews its certificate, but doesn't change its CA.
func TestUnreachablePeers(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		ca, next := authority(t, t.TempDir(), "ca"), authority(t, t.TempDir(), "next")
		both := text(ca.File) + text(next.File)
		l, peer := openLive(t, forNodes, must(ca.IssueWith("old")), both), openLive(t, forNodes, must(ca.IssueWith("peer")), both)
		up := ""
		peers := &secure.Peers{
			Addresses: func() map[string][]string { return map[string][]string{"n2": {"127.0.0.1:2"}, "n3": {"127.0.0.1:3"}} },
			Dial: func(_ context.Context, addr string) (net.Conn, error) {
				near, far := net.Pipe()
				if addr == up { // the others never answer
					go tls.Server(far, peer.ForServer(false)).Handshake()
				}
				return near, nil
			},
		}
		renewed, moved := must(ca.IssueWith("renewed")), must(next.IssueWith("moved"))
		l.install(renewed)
		l.pass(5*time.Second, peers)
		if !l.uses(renewed) {
			t.Errorf("not renewed:\n%s", &l.log)
		}
		l.install(moved)
		l.pass(5*time.Second, peers)
		if !strings.Contains(l.log.String(), "waits until a quorum") || strings.Contains(l.log.String(), "CN=moved") {
			t.Errorf("the CA has changed:\n%s", &l.log)
		}
		up = "127.0.0.1:2"
		l.pass(5*time.Second, peers)
		if !strings.Contains(l.log.String(), "CN=moved") {
			t.Errorf("one dead node holds the change back:\n%s", &l.log)
		}
		synctest.Wait()
	})
}

// TestExpiryCoversTheChain checks NotAfter and the warning. Certificates last 30 days and CAs a year, unless a case says otherwise.
func TestExpiryCoversTheChain(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		soon, past := securetest.Valid(-100*day, day), securetest.Valid(-2*day, -day)
		ca, other := authority(t, t.TempDir(), "ca"), authority(t, t.TempDir(), "other")
		root, leaf, ending := text(ca.File), must(ca.IssueWith("node")), must(ca.Renewed("ending", soon))
		withNodeCA := forClients
		withNodeCA.NodeCA = ending.File
		for name, c := range map[string]struct {
			policy secure.Policy
			pair   secure.Files
			cas    string
			left   time.Duration
		}{
			"certificate":               {forNodes, must(ca.IssueWith("short", soon)), root, day},
			"intermediate CA":           {forClients, must(must(ca.NewCA("signer", soon)).IssueWith("signed")), "", day},
			"root":                      {forNodes, leaf, text(ending.File) + text(other.File), day},
			"root of the nodes":         {withNodeCA, leaf, "", day},
			"only CA of clients":        {forClients, leaf, text(must(other.Renewed("ending", soon)).File), day},
			"root beside its renewal":   {forNodes, leaf, text(ending.File) + root, 30 * day},
			"unused expired CA":         {forNodes, leaf, text(must(other.Renewed("gone", past)).File) + root, 30 * day},
			"unused expired CA, client": {forClients, leaf, text(must(other.Renewed("gone", past)).File) + root, 30 * day},
		} {
			want := time.Now().Add(c.left)
			l := openLive(t, c.policy, c.pair, c.cas)
			l.pass(3*time.Second, nil)
			if got := l.NotAfter(); want.Sub(got).Abs() > time.Minute {
				t.Errorf("%s: expires at %v, want %v", name, got, want)
			}
			if lines := strings.Count(l.log.String(), "\n"); lines != strings.Count(l.log.String(), "expires soon") || (lines == 1) != (c.left == day) {
				t.Errorf("%s: the log has %q", name, &l.log)
			}
		}
	})
}

// TestExpiryCoversCAsOfClients checks that one of several CAs counts once a client has used it, and until it is removed.
func TestExpiryCoversCAsOfClients(t *testing.T) {
	ca := authority(t, t.TempDir(), "ca")
	team := must(authority(t, t.TempDir(), "team").Renewed("ending", securetest.Valid(-day, day)))
	l := openLive(t, forClients, must(ca.IssueWith("node")), text(ca.File)+text(team.File))
	before := l.NotAfter()
	client := must(team.IssueWith("client"))
	client.CA = ca.File
	must(meet(t, l.ForServer(false), open(t, client, io.Discard).ForClient("localhost")))
	if time.Until(before) < 2*day || time.Until(l.NotAfter()) > day {
		t.Errorf("expires at %v, and at %v after a client came", before, l.NotAfter())
	}
	save(t, l.files.CA, text(ca.File))
	if err := l.Reload(); err != nil || !l.NotAfter().Equal(before) {
		t.Errorf("without the CA: %v, %v", l.NotAfter(), err)
	}
}

// TestCommandKeepsItsCertificate checks that a running command presents its last good certificate while the files are half written.
func TestCommandKeepsItsCertificate(t *testing.T) {
	ca := authority(t, t.TempDir(), "ca")
	files, fresh := issue(t, ca, "old"), issue(t, ca, "new")
	config := must(secure.Outgoing(files))
	for _, step := range [][3]string{{files.Cert, fresh.Cert, "old"}, {files.Key, fresh.Key, "new"}} {
		save(t, step[0], text(step[1]))
		if cert, err := config.GetClientCertificate(nil); err != nil || cert.Leaf.Subject.CommonName != step[2] {
			t.Errorf("after %s was written: want the %s certificate: %v", step[0], step[2], err)
		}
	}
}
