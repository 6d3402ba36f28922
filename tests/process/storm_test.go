package process_test

import (
	"bufio"
	"context"
	"crypto"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/rsa"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"net"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redfence/redfence/internal/sleep"
	"github.com/redfence/redfence/internal/testenv/redisserver"
	"github.com/redfence/redfence/server/secure"
	"github.com/redfence/redfence/tests/freeport"
	"github.com/redfence/redfence/tests/internal/process"
)

// BenchmarkTLSStorm sends the same reconnect storm to Redis and to the leader of three nodes. It fails if a client doesn't get its lock,
// if a connected holder loses a lease of 2 s, or if there is an election.
func BenchmarkTLSStorm(b *testing.B) {
	for _, storm := range []struct {
		name    string
		clients int
		newKey  func() (crypto.Signer, error)
	}{
		{"RSA2048", 4000, func() (crypto.Signer, error) { return rsa.GenerateKey(rand.Reader, 2048) }},
		{"RSA4096", 1000, func() (crypto.Signer, error) { return rsa.GenerateKey(rand.Reader, 4096) }},
		{"ECDSA", 8000, func() (crypto.Signer, error) { return ecdsa.GenerateKey(elliptic.P256(), rand.Reader) }},
	} {
		b.Run(storm.name, func(b *testing.B) {
			key, err := storm.newKey()
			if err != nil {
				b.Fatal(err)
			}
			ca, _ := certified(b)
			files, err := ca.IssueWith("server", func(c *x509.Certificate) { c.PublicKey = key })
			if err != nil {
				b.Fatal(err)
			}
			for b.Loop() {
				onRedis, onNodes := stormOnRedis(b, files, storm.clients), stormOnNodes(b, files, storm.clients)
				b.ReportMetric(onRedis.Seconds(), "redis-s")
				b.ReportMetric(onNodes.Seconds(), "redfence-s")
				b.ReportMetric(onNodes.Seconds()/onRedis.Seconds(), "ratio")
			}
		})
	}
}

func stormOnRedis(b *testing.B, files secure.Files, clients int) time.Duration {
	addr := freeport.Addrs(b, 1)[0]
	_, port, _ := net.SplitHostPort(addr)
	s := redisserver.Start(b, "redis-server", "--tls-port", port, "--tls-cert-file", files.Cert, "--tls-key-file", files.Key,
		"--tls-auth-clients", "no")
	defer s.Kill()
	took, served := runStorm(addr, clients)
	if served < clients {
		b.Logf("Redis served only %d of %d clients", served, clients)
	}
	return took
}

func stormOnNodes(b *testing.B, files secure.Files, clients int) time.Duration {
	c := process.New(b, 3, "--tls-cert-file", files.Cert, "--tls-key-file", files.Key,
		"--raft-tls-cert-file", files.Cert, "--raft-tls-key-file", files.Key, "--raft-tls-ca-file", files.CA)
	addrs := map[*process.Node]string{}
	for _, n := range c.Nodes {
		addrs[n] = freeport.Addrs(b, 1)[0]
		n.Args = append(n.Args, "--listen", n.Client+",tls://"+addrs[n])
		n.Start()
		defer n.Kill()
	}
	c.Ready()
	leader := c.Leader()
	term, holder := leader.Info("term"), leader.Redis()
	const lease = 2 * time.Second
	if err := holder.SetNX(b.Context(), "held", "me", lease).Err(); err != nil {
		b.Fatal(err)
	}
	over := make(chan struct{})
	var renewing sync.WaitGroup
	renewing.Go(func() {
		for range sleep.Every(lease/4, over) {
			if held, err := holder.PExpire(b.Context(), "held", lease).Result(); !held {
				b.Errorf("the holder lost its lock: %v", err)
				return
			}
		}
	})
	took, served := runStorm(addrs[leader], clients)
	close(over)
	renewing.Wait()
	if now := c.Leader().Info("term"); served < clients || now != term {
		b.Errorf("%d of %d clients got their lock, and the term went from %s to %s", served, clients, term, now)
	}
	return took
}

// runStorm starts clients within one second. Each gives up a handshake or a command after one second and retries, until it has a lock
// or a minute has passed. All stay connected until the last one is done.
func runStorm(addr string, clients int) (took time.Duration, served int) {
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	began := time.Now()
	var all sync.WaitGroup
	var locks atomic.Int64
	for i := range clients {
		all.Go(func() {
			for pause := time.Duration(i) * time.Second / time.Duration(clients); sleep.For(pause, ctx.Done()); {
				if connectAndLock(ctx, addr) {
					locks.Add(1)
					return
				}
				pause = time.Duration(50+i%100) * time.Millisecond
			}
		})
	}
	all.Wait()
	return time.Since(began), int(locks.Load())
}

// stormDialer spends little CPU time, since it shares the machine with the server, and uses a key exchange that both servers have.
var stormDialer = tls.Dialer{
	NetDialer: &net.Dialer{Timeout: time.Second},
	Config:    &tls.Config{InsecureSkipVerify: true, CurvePreferences: []tls.CurveID{tls.X25519}},
}

// connectAndLock reports whether a new connection got a lock. The connection is closed when ctx ends.
func connectAndLock(ctx context.Context, addr string) bool {
	conn, err := stormDialer.DialContext(ctx, "tcp", addr)
	if err != nil {
		return false
	}
	context.AfterFunc(ctx, func() { conn.Close() })
	conn.SetDeadline(time.Now().Add(time.Second))
	fmt.Fprintf(conn, "SET %s me NX PX 120000\r\n", rand.Text())
	line, _ := bufio.NewReaderSize(conn, 16).ReadString('\n')
	if line != "+OK\r\n" {
		conn.Close()
	}
	return line == "+OK\r\n"
}
