//go:build linux

package kubernetes_test

import (
	"crypto/tls"
	"crypto/x509"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/redis/go-redis/v9"

	"github.com/redfence/redfence/internal/testenv"
)

// A user has a namespace under the strictest pod security, and a directory with deploy in it.
type user struct {
	*testing.T
	ns, home string
}

func newUser(t *testing.T, ns string) *user {
	t.Parallel()
	u := &user{t, ns, filepath.Join(dir, "home", ns)}
	u.check(os.MkdirAll(u.home, 0o700))
	// The pause only has to outlast the test's DNS cache.
	u.sh(`cp ../../kubeconfig . && cp -r "$ROOT/deploy" . && sed -i 's/^preStopSeconds: 30$/preStopSeconds: 7/' deploy/helm/values.yaml
		sed -i 's/sleep: {seconds: 30}/sleep: {seconds: 7}/' deploy/kubernetes.yaml
		kubectl create namespace $NS && kubectl config set-context --current --namespace $NS
		kubectl label namespace $NS pod-security.kubernetes.io/{enforce,warn}=restricted`)
	t.Cleanup(func() {
		for _, file := range must(filepath.Glob(dir + "/pods/" + ns + ".*/warning")) {
			t.Errorf("%s: %s", filepath.Base(filepath.Dir(file)), must(os.ReadFile(file)))
		}
		u.sh("kubectl delete statefulset,deployment,job --all")
	})
	return u
}

func (u *user) check(err error) {
	u.Helper()
	if err != nil {
		u.Fatal(err)
	}
}

func (u *user) try(script string) (string, error) {
	return shell(u.home, script, "KUBECONFIG="+u.home+"/kubeconfig", "NS="+u.ns, "ROOT="+testenv.Root(u))
}

// sh runs a script that must succeed without a warning.
func (u *user) sh(script string) string {
	u.Helper()
	out, err := u.try(script)
	u.check(err)
	if strings.Contains(out, "Warning") {
		u.Errorf("%s\n%s", script, out)
	}
	return out
}

const upgrade = "helm upgrade redfence deploy/helm --reset-then-reuse-values --wait "

// refused requires that Helm refuses an upgrade with a message that has want.
func (u *user) refused(flags, want string) {
	u.Helper()
	if out, err := u.try(upgrade + flags); err == nil || !strings.Contains(out, want) {
		u.Errorf("%s: want a refusal with %q:\n%s", flags, want, out)
	}
}

// manual returns the command block of docs/kubernetes.md that has a text.
func (u *user) manual(text string) string {
	u.Helper()
	for _, m := range regexp.MustCompile("(?s)```sh\n(.*?)```").FindAllStringSubmatch(string(must(os.ReadFile("../../docs/kubernetes.md"))), -1) {
		if strings.Contains(m[1], text) {
			return m[1]
		}
	}
	u.Fatalf("docs/kubernetes.md has no block with %q", text)
	return ""
}

// printed returns the addresses that the chart's notes list under a heading.
func (u *user) printed(heading string) []string {
	u.Helper()
	m := regexp.MustCompile(`(?m)^` + heading + `.*:\n((?:  \S+\n)+)`).FindStringSubmatch(u.sh("helm get notes redfence"))
	if m == nil {
		u.Fatalf("the notes have no addresses for %q", heading)
	}
	return strings.Fields(m[1])
}

// options returns the go-redis options for connecting to url as the user login. It reads the password from the file <login>.password in
// u.home. A TLS URL uses the CA in that directory. All other options keep their defaults.
func (u *user) options(url, login string) *redis.Options {
	o := must(redis.ParseURL(url))
	o.Username, o.Password = login, string(must(os.ReadFile(u.home+"/"+login+".password")))
	if o.TLSConfig != nil {
		o.TLSConfig = u.tls()
	}
	return o
}

func (u *user) tls() *tls.Config {
	config := &tls.Config{RootCAs: x509.NewCertPool()}
	config.RootCAs.AppendCertsFromPEM(must(os.ReadFile(u.home + "/ca.crt")))
	return config
}

// connect returns a client once it gets a reply, and so once its name resolves.
func (u *user) connect(o *redis.Options) *redis.Client {
	u.Helper()
	client := redis.NewClient(o)
	u.Cleanup(func() { _ = client.Close() })
	u.check(retry(func() error { return client.Ping(u.Context()).Err() }))
	return client
}

// asDefault connects to the Service without TLS, with the password in the Secret.
func (u *user) asDefault() *redis.Client {
	u.Helper()
	u.sh("kubectl get secret redfence -o jsonpath='{.data.password}' | base64 -d >default.password")
	return u.connect(u.options("redis://redfence."+u.ns+".svc:6379", "default"))
}

// hold takes a lock for an hour, and returns a check that a client sees it with the same fencing token.
func (u *user) hold(client *redis.Client, name string) (stillHeld func(*redis.Client)) {
	u.Helper()
	u.check(client.SetNX(u.Context(), name, "me", patience*20).Err())
	token, err := client.Do(u.Context(), "LOCK.TOKEN", name, "me").Int64()
	u.check(err)
	return func(client *redis.Client) {
		u.Helper()
		if now, err := client.Do(u.Context(), "LOCK.TOKEN", name, "me").Int64(); now != token {
			u.Errorf("%s had token %d, and now has %d: %v", name, token, now, err)
		}
	}
}

// spread returns the number of pods in each zone, in ascending order.
func (u *user) spread() string {
	return u.sh(`kubectl get pods -l app=redfence -o jsonpath='{range .items[*]}{.spec.nodeName}{"\n"}{end}' |
		sort -u | cut -c1 | uniq -c | awk '{print $1}' | sort | xargs`)
}
