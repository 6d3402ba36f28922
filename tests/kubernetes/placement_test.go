//go:build linux

package kubernetes_test

import (
	"fmt"
	"strings"
	"testing"
)

// TestPlacement schedules five pods beside a fourth zone that takes none, and replaces one while a zone is down. Its hosts have no kubelet.
func TestPlacement(t *testing.T) {
	u := newUser(t, "placement")
	for _, host := range strings.Fields("p1 p2 p3 q1 q2 r1 r2 s1") {
		u.check(api("POST", "/api/v1/nodes", fmt.Sprintf(`{
			"metadata": {"name": %q, "labels": {"pool": "placement", "kubernetes.io/hostname": %[1]q, "topology.kubernetes.io/zone": %q}},
			"spec": {"taints": [{"key": "placement", "effect": "NoSchedule"}]},
			"status": {"capacity": {"cpu": "40", "memory": "40Gi", "pods": "110"}}}`, host, host[:1]), nil))
	}
	u.sh(`kubectl taint node s1 gpu:NoSchedule
		helm install redfence deploy/helm --set 'nodes=5,nodeSelector.pool=placement,tolerations[0].key=placement,tolerations[0].operator=Exists'`)
	byZone := u.untilScheduled()
	var full []string
	for zone, pods := range byZone {
		if len(pods) == 2 {
			full = append(full, zone)
		}
	}
	if len(full) != 2 || len(byZone) != 3 {
		t.Fatalf("the pods by zone: %v", byZone)
	}
	u.sh(fmt.Sprintf(`kubectl taint node -l topology.kubernetes.io/zone=%s down:NoSchedule
		kubectl delete pod --wait=false %s
		kubectl delete pod --grace-period=0 --force %s 2>/dev/null`, full[0], strings.Join(byZone[full[0]], " "), byZone[full[1]][0]))
	for zone, pods := range u.untilScheduled() {
		if len(pods) > 2 {
			t.Errorf("zone %s has a majority: %v", zone, pods)
		}
	}
}

// untilScheduled waits until five nodes' pods have a host, and returns their names by zone.
func (u *user) untilScheduled() (byZone map[string][]string) {
	u.Helper()
	u.check(retry(func() error {
		byZone = map[string][]string{}
		scheduled := 0
		for _, p := range list[*pod]("/api/v1/namespaces/" + u.ns + "/pods?labelSelector=app%3Dredfence") {
			if host := p.Spec.NodeName; host != "" {
				byZone[host[:1]] = append(byZone[host[:1]], p.Metadata.Name)
				scheduled++
			}
		}
		if scheduled != 5 {
			return fmt.Errorf("only these pods have a host: %v", byZone)
		}
		return nil
	}))
	return byZone
}
