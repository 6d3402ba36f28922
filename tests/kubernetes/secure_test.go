//go:build linux

package kubernetes_test

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"regexp"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/go-redsync/redsync/v4"
	redsyncredis "github.com/go-redsync/redsync/v4/redis"
	"github.com/go-redsync/redsync/v4/redis/goredis/v9"
	"github.com/redis/go-redis/v9"
)

func (u *user) installSecure() (service string) {
	u.Helper()
	u.sh(u.manual("secure.yaml"))
	return u.printed("A client of a single Redis")[0]
}

// TestRollout: with TLS and as a restricted user, redsync keeps a lock on each kind of printed address, and no request fails.
func TestRollout(t *testing.T) {
	u := newUser(t, "rollout")
	service := u.installSecure()
	if got := u.spread(); got != "1 1 1" {
		t.Errorf("the zones have %s pods", got)
	}
	single := u.connect(u.options(service, "billing"))
	if err := single.SetNX(t.Context(), "payroll:door", "me", time.Minute).Err(); err == nil || !strings.HasPrefix(err.Error(), "NOPERM") {
		t.Errorf("a lock of another team: %v", err)
	}
	var seats []redis.UniversalClient
	for _, url := range u.printed("A Redlock client") {
		seats = append(seats, u.connect(u.options(url, "billing")))
	}
	sentinel := redis.NewFailoverClient(&redis.FailoverOptions{
		MasterName: "mymaster", SentinelAddrs: u.printed("A Sentinel client"), TLSConfig: u.tls(), Username: "billing", Password: single.Options().Password,
	})
	defer func() { u.check(sentinel.Close()) }()
	before := strings.Fields(u.sh("kubectl get pods -l app=redfence -o jsonpath='{..metadata.uid}'"))
	u.during("kubectl rollout restart statefulset/redfence && kubectl rollout status statefulset/redfence --timeout 5m", map[string]func() error{
		"redsync on the seats":       u.extending("billing:seats", seats...),
		"redsync on the Service":     u.extending("billing:single", single),
		"redsync through a Sentinel": u.extending("billing:sentinel", sentinel),
		"a new connection without retries": func() error {
			o := u.options(service, "billing")
			o.MaxRetries, o.DialerRetries = -1, 1
			client := redis.NewClient(o)
			return errors.Join(client.Set(t.Context(), "billing:once", "me", time.Minute).Err(), client.Close())
		},
	})
	after := u.sh("kubectl get pods -l app=redfence -o jsonpath='{..metadata.uid}'")
	for _, uid := range before {
		if strings.Contains(after, uid) {
			t.Errorf("pod %s was not replaced", uid)
		}
	}
}

// extending takes a lock with the defaults of redsync, and returns a step that extends it and requires its first fencing token.
func (u *user) extending(name string, clients ...redis.UniversalClient) func() error {
	u.Helper()
	var pools []redsyncredis.Pool
	for _, c := range clients {
		pools = append(pools, goredis.NewPool(c))
	}
	mutex := redsync.New(pools...).NewMutex(name)
	u.check(mutex.Lock())
	token := func() (n int64, err error) {
		for _, c := range clients {
			ctx, cancel := context.WithTimeout(u.Context(), time.Second)
			n, err = c.Do(ctx, "LOCK.TOKEN", name, mutex.Value()).Int64()
			cancel()
			if err == nil {
				break
			}
		}
		return n, err
	}
	first, err := token()
	u.check(err)
	return func() error {
		if ok, err := mutex.Extend(); !ok {
			return errors.Join(errors.New("not extended"), err)
		}
		if now, err := token(); now != first {
			return errors.Join(fmt.Errorf("token %d became %d", first, now), err)
		}
		return nil
	}
}

// during repeats each step while a script runs, and once after it. No step may fail.
func (u *user) during(script string, steps map[string]func() error) {
	u.Helper()
	running, end := context.WithCancel(u.Context())
	var wg sync.WaitGroup
	defer wg.Wait()
	defer end()
	for name, step := range steps {
		wg.Go(func() {
			var calls, failed int
			var longest time.Duration
			for last, tick := false, time.Tick(poll/2); !last; <-tick {
				last, calls = running.Err() != nil, calls+1
				began := time.Now()
				if err := step(); err != nil {
					failed++
					if failed <= 3 {
						u.Errorf("%s, at %s: %v", name, began.Format(time.StampMilli), err)
					}
				}
				longest = max(longest, time.Since(began))
			}
			u.Logf("%s: %d of %d calls failed, the longest took %v", name, failed, calls, longest.Round(time.Millisecond))
		})
	}
	u.sh(script)
}

// ownCA and ownCertificate do the work of cert-manager.
const (
	ownCA          = `openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -noenc -subj /CN=nodes -keyout ca.key -out ca.crt` + "\n"
	ownCertificate = `ns=$(kubectl config view --minify -o jsonpath='{..namespace}')
		openssl req -x509 -CA ca.crt -CAkey ca.key -newkey ec -pkeyopt ec_paramgen_curve:P-256 -noenc -subj /CN=redfence \
			-addext "subjectAltName=DNS:redfence.$ns.svc,DNS:*.redfence-nodes.$ns.svc,DNS:*.redfence-nodes,DNS:localhost" \
			-addext basicConstraints=critical,CA:FALSE -addext extendedKeyUsage=serverAuth,clientAuth -keyout tls.key -out tls.crt
		kubectl create secret generic redfence-tls --from-file=tls.crt --from-file=tls.key --from-file=ca.crt`
)

// renewCertificate changes the Secret as cert-manager does, and waits for the new certificate.
func (u *user) renewCertificate(service string) {
	u.Helper()
	u.sh(ownCertificate + " --dry-run=client -o yaml | kubectl replace -f -")
	want := must(tls.LoadX509KeyPair(u.home+"/tls.crt", u.home+"/tls.key")).Leaf
	u.check(retry(func() error {
		conn, err := tls.Dial("tcp", strings.TrimPrefix(service, "rediss://"), u.tls())
		if err == nil && !conn.ConnectionState().PeerCertificates[0].Equal(want) {
			err = errors.New("the node has the old certificate")
		}
		if conn != nil {
			err = errors.Join(err, conn.Close())
		}
		return err
	}))
}

// TestBackupAndRestore also changes to mTLS, with which the job must go on working.
func TestBackupAndRestore(t *testing.T) {
	u := newUser(t, "backup")
	service := u.installSecure()
	client := u.connect(u.options(service, "billing"))
	stillHeld := u.hold(client, "billing:door")
	file := regexp.MustCompile(`/backup/\S+\.backup`).FindString(u.sh(u.manual("backup-now")))
	u.hold(client, "billing:late")
	u.sh("FILE=" + file + "\n" + strings.Replace(u.manual("kind: Job"), "--node-id,", "--wait, 0s, --node-id,", 1))
	client = u.connect(u.options(service, "billing"))
	stillHeld(client)
	if client.Do(t.Context(), "LOCK.TOKEN", "billing:late").Err() != redis.Nil {
		t.Error("the restored cluster has a lock that is newer than its backup")
	}

	u.sh(u.manual("mtls.yaml"))
	u.sh(u.manual("backup-now"))
	if client.Ping(t.Context()).Err() == nil {
		t.Error("a client without a certificate gets a reply")
	}
	o := u.options(service, "billing")
	o.Username, o.Password = "", ""
	o.TLSConfig.Certificates = []tls.Certificate{must(tls.LoadX509KeyPair(u.home+"/billing.crt", u.home+"/billing.key"))}
	stillHeld(u.connect(o))
}
