//go:build linux

package kubernetes_test

import (
	"fmt"
	"strings"
	"testing"
)

// TestSidecar: a client without retries counts through the proxy while all nodes are replaced, and each command runs once.
func TestSidecar(t *testing.T) {
	u := newUser(t, "sidecar")
	u.sh(u.manual("--from-literal=password"))
	u.asDefault()
	cli := u.startSidecar("default", u.manual("restartPolicy: Always"))
	for _, port := range []string{"6381", "6382", "6383"} {
		if got := u.sh(cli + "-p " + port + " SET door me NX"); got != "OK" {
			t.Errorf("seat %s: %s", port, got)
		}
	}
	count := 0
	u.during("kubectl rollout restart statefulset/redfence && kubectl rollout status statefulset/redfence --timeout 5m", map[string]func() error{
		"INCR through the sidecar": func() error {
			count++
			if got, err := u.try(cli + "INCR count"); got != fmt.Sprint(count) {
				return fmt.Errorf("got %s, want %d: %v", got, count, err)
			}
			return nil
		},
	})
}

func TestSidecarWithTLS(t *testing.T) {
	u := newUser(t, "sidecar-tls")
	u.installSecure()
	cli := u.startSidecar("billing", u.manual("restartPolicy: Always")+u.manual("REDFENCE_CACERT"))
	if got := u.sh(cli + "SET billing:door me NX PX 60000"); got != "OK" {
		t.Error(got)
	}
}

// startSidecar patches a new Deployment by a script, and starts its pod. Once the proxy serves, it returns the beginning of a command line
// that runs redis-cli in that pod.
func (u *user) startSidecar(login, script string) (cli string) {
	u.Helper()
	u.sh(`kubectl create -f - <<END
{apiVersion: apps/v1, kind: Deployment, metadata: {name: app}, spec: {replicas: 0, selector: {matchLabels: {app: app}}, template: {
 metadata: {labels: {app: app}}, spec: {securityContext: {runAsNonRoot: true, runAsUser: 1000, seccompProfile: {type: RuntimeDefault}},
 containers: [{name: app, image: app, securityContext: {allowPrivilegeEscalation: false, capabilities: {drop: [ALL]}}}]}}}}
END
` + script + "kubectl scale deployment app --replicas 1")
	// An autoscaler needs the requests of every container, and a quota may need its limits too.
	if got := u.sh("kubectl get deployment app -o jsonpath='{..initContainers[0].resources.*.*}'"); len(strings.Fields(got)) != 4 {
		u.Errorf("the sidecar's requests and limits of CPU and memory are %q", got)
	}
	u.check(retry(func() error {
		ip := u.sh("kubectl get pods -l app=app -o jsonpath='{..status.podIP}'")
		cli = fmt.Sprintf("REDISCLI_AUTH=$(cat %s.password) ip netns exec pod%s redis-cli --user %[1]s ", login, ip[strings.LastIndex(ip, ".")+1:])
		_, err := u.try(fmt.Sprintf(`curl -fsS http://%s:8380/healthz && [ "$(%s PING)" = PONG ]`, ip, cli))
		return err
	}))
	return cli
}
