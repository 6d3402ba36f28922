package process_test

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"flag"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/redfence/redfence/server/secure"
	"github.com/redfence/redfence/tests/freeport"
	"github.com/redfence/redfence/tests/internal/process"
)

var allRenewals = flag.Bool("all-renewals", false, "try every wrong way to renew a certificate, not every sixth")

// TestRenewalIsNoOutage renews the certificates of three nodes under load, in wrong ways and then rightly, and changes their CA. After
// each step the links between the nodes are reset. The clients reconnect all the time, never retry, and must see no error.
func TestRenewalIsNoOutage(t *testing.T) {
	t.Parallel()
	ours, next := newPKI(t, "ours"), newPKI(t, "next")
	good := ours.issue()
	r := startRenewals(t, good)
	tried := 0
	for i, way := range slices.Concat(wrongCertificates(t, ours, next), wrongFiles(ours, next)) {
		if !*allRenewals && i%6 != 4 {
			continue
		}
		tried++
		t.Log(way.name)
		for port, reason := range map[string]string{"raft": way.raft, "clients": way.clients} {
			if reason != "" {
				r.refused(r.nodes, port, way.files, reason)
			}
		}
		r.reset()
		good = ours.issue()
		r.accepted(r.nodes, good, "raft", "clients")
	}

	t.Log("the CA changes, and one node is ahead of the others in each step")
	first, others, both := r.nodes[:1], r.nodes[1:], ours.ca+"\ufeff"+next.ca
	renewed := next.issue().withCA(both)
	r.trust(good.withCA(ours.ca + next.ca))
	r.refused(first, "raft", renewed, "its CA file must have the CA first")
	r.reset()
	r.accepted(others, good.withCA(both), "raft", "clients")
	process.Until(t, "the refused certificate is used without a signal", func() bool { return !first[0].refuses("raft") })
	r.reset()
	r.refused(first, "raft", renewed.withCA(next.ca), "does not accept the certificate of node")
	r.reset()
	r.accepted(first, renewed, "raft")
	r.accepted(r.nodes, renewed, "raft", "clients")
	r.reset()
	r.trust(next.issue())
	r.reset()
	r.accepted(r.nodes, renewed.withCA(next.ca), "raft", "clients")
	r.reset()
	r.stop()
	t.Logf("%d wrong ways, %d links reset, %d commands, %d errors", tried+2, r.links, r.commands.Load(), r.errors.Load())
}

// renewals is a cluster with TLS on all ports, and its clients.
type renewals struct {
	t       *testing.T
	network *process.Network
	nodes   []*renewedNode
	config  atomic.Pointer[tls.Config] // of the clients
	stop    func()

	links            int
	commands, errors atomic.Int64
}

type renewedNode struct {
	*process.Node
	dir, client, https string
	rounds             atomic.Int64 // that its client has finished
}

func startRenewals(t *testing.T, first pems) *renewals {
	c, network := process.NewApart(t, 3)
	r := &renewals{t: t, network: network}
	for _, node := range c.Nodes {
		addrs := freeport.Addrs(t, 2)
		n := &renewedNode{Node: node, dir: t.TempDir(), client: addrs[0], https: addrs[1]}
		raft, clients := r.write(n, "raft", first), r.write(n, "clients", first)
		n.Args = append(n.Args, "--listen", n.Client+",tls://"+n.client, "--http-listen", n.HTTP+",tls://"+n.https,
			"--tls-cert-file", clients.Cert, "--tls-key-file", clients.Key, "--tls-client-ca-file", clients.CA,
			"--raft-tls-cert-file", raft.Cert, "--raft-tls-key-file", raft.Key, "--raft-tls-ca-file", raft.CA)
		n.Start()
		r.nodes = append(r.nodes, n)
	}
	c.Ready()
	r.trust(first)
	ctx, cancel := context.WithCancel(context.Background())
	var wg sync.WaitGroup
	for _, n := range r.nodes {
		wg.Go(func() {
			for ; ctx.Err() == nil; n.rounds.Add(1) {
				if err := r.round(n); err != nil && r.errors.Add(1) <= 10 {
					t.Errorf("client of %s: %v", n.ID, err)
				}
			}
		})
	}
	r.stop = func() { cancel(); wg.Wait() }
	t.Cleanup(r.stop)
	return r
}

// trust gives the clients a certificate and CAs.
func (r *renewals) trust(p pems) {
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM([]byte(p.ca))
	r.config.Store(&tls.Config{RootCAs: roots, Certificates: []tls.Certificate{must(tls.X509KeyPair([]byte(p.cert), []byte(p.key)))}})
}

// round takes and releases a lock a few times on a new connection, and asks the HTTP port, by its other name, on another.
func (r *renewals) round(n *renewedNode) error {
	ctx, config := context.Background(), r.config.Load()
	client := redis.NewClient(&redis.Options{Addr: n.client, TLSConfig: config, MaxRetries: -1, DialerRetries: 1, ReadTimeout: process.Wait})
	defer client.Close()
	for range 3 {
		took, errSet := client.SetNX(ctx, n.ID, "mine", time.Minute).Result()
		owner, errGet := client.Get(ctx, n.ID).Result()
		freed, errDel := client.Del(ctx, n.ID).Result()
		r.commands.Add(3)
		if err := errors.Join(errSet, errGet, errDel); err != nil || !took || owner != "mine" || freed != 1 {
			return fmt.Errorf("SET %v, GET %q, DEL %d: %v", took, owner, freed, err)
		}
	}
	config = config.Clone()
	config.ServerName = "localhost"
	web := http.Client{Transport: &http.Transport{TLSClientConfig: config, DisableKeepAlives: true}}
	answer, err := web.Get("https://" + n.https + "/healthz")
	if err != nil {
		return err
	}
	return answer.Body.Close()
}

// reset closes the links between the nodes, and waits until each client has begun and finished a round.
func (r *renewals) reset() {
	r.t.Helper()
	r.links += r.network.Reset()
	for _, n := range r.nodes {
		before := n.rounds.Load()
		process.Until(r.t, n.ID+" serves", func() bool { return n.rounds.Load() >= before+2 })
	}
}

// write replaces the files of a port.
func (r *renewals) write(n *renewedNode, port string, p pems) secure.Files {
	base := filepath.Join(n.dir, port)
	files := secure.Files{Cert: base + ".crt", Key: base + ".key", CA: base + ".ca"}
	for file, text := range map[string]string{files.Cert: p.cert, files.Key: p.key, files.CA: p.ca} {
		err := errors.Join(os.WriteFile(base, []byte(text), 0o600), os.Rename(base, file))
		if text == missing {
			err = os.Remove(file)
		}
		if err != nil {
			r.t.Fatal(err)
		}
	}
	return files
}

// renew writes the files of a port on nodes, and waits until each has logged a line about them that has all parts.
func (r *renewals) renew(nodes []*renewedNode, port string, p pems, parts ...string) {
	r.t.Helper()
	from := map[*renewedNode]int{}
	for _, n := range nodes {
		r.write(n, port, p)
		from[n] = len(n.Log())
		n.Hangup()
	}
	for _, n := range nodes {
		parts := append(parts, filepath.Join(n.dir, port))
		process.Until(r.t, fmt.Sprintf("%s logs %q", n.ID, parts), func() bool {
			return slices.ContainsFunc(strings.Split(n.Log()[from[n]:], "\n"), func(line string) bool {
				return !slices.ContainsFunc(parts, func(part string) bool { return !strings.Contains(line, part) })
			})
		})
	}
}

func (r *renewals) refused(nodes []*renewedNode, port string, p pems, reason string) {
	r.t.Helper()
	r.renew(nodes, port, p, "level=ERROR", reason)
	for _, n := range nodes {
		if !n.refuses(port) {
			r.t.Errorf("the metric of %s shows no refusal for %s", n.ID, port)
		}
	}
}

func (r *renewals) accepted(nodes []*renewedNode, p pems, ports ...string) {
	r.t.Helper()
	serial := must(tls.X509KeyPair([]byte(p.cert), []byte(p.key))).Leaf.SerialNumber.Text(16)
	for _, port := range ports {
		r.renew(nodes, port, p, "loaded certificate", serial, fmt.Sprint("cas=", strings.Count(p.ca, "BEGIN CERTIFICATE")))
		for _, n := range nodes {
			process.Until(r.t, n.ID+" refuses nothing", func() bool { return !n.refuses(port) })
		}
	}
}

func (n *renewedNode) refuses(port string) bool {
	answer := must(http.Get("http://" + n.HTTP + "/metrics"))
	defer answer.Body.Close()
	return strings.Contains(string(must(io.ReadAll(answer.Body))), `redfence_certificate_renewal_refused{port="`+port+`"} 1`)
}
