//go:build linux

package kubernetes_test

import (
	"encoding/json"
	"fmt"
	"path/filepath"
	"strings"
	"testing"
)

// TestResize goes from three nodes to five, to five seats and a preferred leader, back to three nodes, and to five again.
func TestResize(t *testing.T) {
	u := newUser(t, "resize")
	u.sh(u.manual("--from-literal=password"))
	client := u.asDefault()
	stillHeld := u.hold(client, "door")
	u.refused("--set nodes=5", "confirmResize.nodes=5")
	u.refused("--set storage.size=20Gi", "#volumes")
	u.refused("--set storage.className=fast", "#volumes")
	u.refused("--set settings.log-store=bolt", "settings.log-store=wal")
	u.refused("--set fullnameOverride=locks", "fullnameOverride=redfence")
	u.refused("--set resources.limits.memory=512Mi", "confirmResize.memory=512Mi")
	u.sh(u.manual("nodes=5"))
	if got := u.spread(); got != "1 2 2" {
		t.Errorf("the zones have %s pods", got)
	}
	u.refused("--set nodes=3", "redfence cluster remove")
	u.refused("--set nodes=3,confirmResize.nodes=3", "data-redfence-3 exists")
	u.refused("--set seats=5", "REDFENCE SEATS 5 CLIENTS-STOPPED")
	u.check(client.Do(t.Context(), "REDFENCE", "SEATS", 5, "CLIENTS-STOPPED").Err())
	u.sh(upgrade + "--set seats=5,confirmResize.seats=5,preStopSeconds=1,'leaderPriority={0,1}',resources.limits.memory=512Mi,confirmResize.memory=512Mi")
	u.untilStatus("redfence-1", 5)
	for _, url := range u.printed("A Redlock client")[3:] {
		u.connect(u.options(url, "default"))
	}
	u.check(client.Do(t.Context(), "REDFENCE", "SEATS", 3, "CLIENTS-STOPPED").Err())
	u.sh(upgrade + "--set seats=3,confirmResize.seats=3")
	if out, err := u.try(strings.Replace(u.manual("nodes=3"), "cluster remove", "cluster remove --user nobody", 1)); err == nil {
		t.Errorf("the cluster shrinks although no member was removed:\n%s", out)
	}
	u.sh(u.manual("nodes=3"))
	u.untilStatus("redfence-1", 3)
	u.sh(u.manual("nodes=5"))
	u.untilStatus("redfence-1", 5)
	stillHeld(client)
}

func (u *user) untilStatus(leader string, members int) {
	u.Helper()
	u.check(retry(func() error {
		var status struct {
			Leader  string
			Members []any
		}
		out, err := u.try("kubectl exec redfence-0 -- /redfence cluster status --json")
		if err != nil || json.Unmarshal([]byte(out), &status) != nil || status.Leader != leader || len(status.Members) != members {
			return fmt.Errorf("want %d members and the leader %s: %v\n%s", members, leader, err, out)
		}
		return nil
	}))
}

// TestFromTheManifest applies the generated manifest over the one before the chart. Helm then adopts it, and changes it to TLS.
func TestFromTheManifest(t *testing.T) {
	u := newUser(t, "manifest")
	apply := func(file string) string {
		u.sh(`sed -E "s|image: .*|image: $IMAGE:$TAG|" ` + file + ` | kubectl apply --validate=strict -f -
			kubectl rollout status statefulset/redfence --timeout 5m`)
		return u.sh("kubectl get statefulset,pvc,service -o jsonpath='{.items[*].metadata.uid}'")
	}
	u.sh(`eval "$(sed -n 's/^#   kubectl/kubectl/p' deploy/kubernetes.yaml)"`)
	before := apply(`"$ROOT/tests/kubernetes/testdata/before-the-chart.yaml"`)
	client := u.asDefault()
	stillHeld := u.hold(client, "door")
	if after := apply("deploy/kubernetes.yaml"); after != before {
		t.Errorf("the objects %s became %s", before, after)
	}
	if got := client.ConfigGet(t.Context(), "maxmemory").Val()["maxmemory"]; got != fmt.Sprint(256<<20) {
		t.Errorf("maxmemory is %s", got)
	}
	u.sh(u.manual("--take-ownership"))
	u.sh(ownCA + ownCertificate)
	const secrets = "--set preStopSeconds=2,tls.secretName=redfence-tls,tls.raftSecretName=redfence-tls"
	u.refused(secrets, "tls.keepPlain=true")
	u.refused(secrets+",tls.keepPlain=true", "settings.raft-tls-optional=true")
	u.sh(upgrade + secrets + ",tls.keepPlain=true,settings.raft-tls-optional=true --wait=hookOnly")
	u.refused("--set settings.raft-tls-optional=false", "kubectl rollout status")
	u.sh("kubectl rollout status statefulset/redfence --timeout 5m")
	stillHeld(client)
	secure := u.connect(u.options(u.printed("A client of a single Redis")[0], "default"))
	u.sh(upgrade + "--set tls.keepPlain=false,settings.raft-tls-optional=false")
	u.refused("--set tls.secretName=", "tls.keepPlain=true")
	u.refused("--set tls.raftSecretName=", "settings.raft-tls-optional=true")
	u.sh("kubectl delete statefulset redfence --cascade=orphan\n" + upgrade + "--set storage.size=20Gi")
	stillHeld(secure)
	u.renewCertificate(u.printed("A client of a single Redis")[0])
}

// TestLostVolumes: the Job creates the cluster once, also if an upgrade must repair the install.
func TestLostVolumes(t *testing.T) {
	u := newUser(t, "lost")
	u.sh(strings.Replace(u.manual("--from-literal=password"), "--wait\n", "--set nodeSelector.host=none,preStopSeconds=1\nexit\n", 1))
	u.sh("kubectl scale statefulset redfence --replicas 0\n" + upgrade + "--server-side=false --set nodeSelector=null")
	u.hold(u.asDefault(), "door")
	u.sh(`kubectl scale statefulset redfence --replicas 0
		kubectl wait --for=delete pod -l app=redfence --timeout 5m
		kubectl delete pvc -l app=redfence
		helm upgrade redfence deploy/helm --reset-then-reuse-values --server-side=false --set commonLabels.a=b`)
	if jobs := u.sh("kubectl get jobs -o name"); jobs != "" {
		t.Errorf("after an upgrade there are the jobs %s", jobs)
	}
	u.check(retry(func() error {
		if out, _ := u.try("kubectl exec redfence-0 -- /redfence status"); !strings.Contains(out, "run redfence cluster init") {
			return fmt.Errorf("the nodes don't wait: %s", out)
		}
		return nil
	}))
	u.sh("kubectl exec redfence-0 -- /redfence cluster init && kubectl rollout status statefulset/redfence --timeout 5m")
}

// TestExamplesAreValid has the API server check each set of values, strictly and with the real definitions of custom resources.
func TestExamplesAreValid(t *testing.T) {
	u := newUser(t, "examples")
	u.sh(`for kind in podmonitors prometheusrules; do
			kubectl create -f "$OPERATOR/example/prometheus-operator-crd/monitoring.coreos.com_$kind.yaml"
		done
		kubectl wait --for=condition=established crd --all`)
	all := ""
	for _, file := range must(filepath.Glob(u.home + "/deploy/helm/examples/*.yaml")) {
		flags := " -f " + file
		all += flags
		if filepath.Base(file) == "mtls.yaml" {
			flags = "-f deploy/helm/examples/secure.yaml" + flags
		}
		u.storedAsRendered(flags)
	}
	u.storedAsRendered(all + ` -f deploy/helm/examples/mtls.yaml --set-json '{"image": {"pullSecrets": ["a"]}, "storage": {"className": "a"},
		"podAnnotations": {"a": "b: {{c}}\n"}, "podLabels": {"a": 1}, "nodeSelector": {"a": "true"}, "tolerations": [{"operator": "Exists"}],
		"priorityClassName": "a", "networkPolicy": false, "fullnameOverride": "no"}'`)
	u.storedAsRendered(`--set-json '{"resources": {"limits": {"cpu": 0.5, "memory": "1.5Gi", "ephemeral-storage": "0.5Gi"}, "requests": {"memory": 1e9}},
		"storage": {"size": "2048Mi"}, "settings": {"sentinel-name": ""}, "openShift": true, "commonLabels": {"a": true}, "nodeSelector": null,
		"service": {"annotations": {"a": 1}}, "serviceAccount": {"name": "a"}, "image": {"tag": 1, "pullPolicy": "Always"}, "affinity": {"nodeAffinity":
		{"requiredDuringSchedulingIgnoredDuringExecution": {"nodeSelectorTerms": [{"matchExpressions": [{"key": "a", "operator": "Exists"}]}]}}}}'`)
}
