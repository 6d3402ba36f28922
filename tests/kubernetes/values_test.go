//go:build linux

package kubernetes_test

import (
	"strings"
	"testing"

	"github.com/redfence/redfence/internal/testenv"
)

// copyReleased puts the chart of a release into the directory released.
func (u *user) copyReleased(commit string) {
	u.Helper()
	u.sh("cp -r '" + testenv.Source(u, commit) + "/deploy/helm' released")
}

// TestFromTheReleasedChart renews a lock through an upgrade from the chart and image of 0.8.0 that also changes the user id, as
// OpenShift would.
func TestFromTheReleasedChart(t *testing.T) {
	u := newUser(t, "released")
	u.copyReleased("b8f519dd") // an earlier chart would not run cluster init for this image
	u.sh(`cp -r '` + testenv.Source(u, "b8f519dd") + `' source && make -C source image ENGINE=podman IMAGE="$IMAGE:released" >build.log 2>&1`)
	u.sh("TAG=released\n" + strings.Replace(u.manual("--from-literal=password"), "deploy/helm", "released --set preStopSeconds=2", 1))
	stillHeld := u.hold(u.asDefault(), "door")
	u.during(`helm upgrade redfence deploy/helm --reuse-values --wait --set resources.limits.cpu=500m,commonLabels.team=7,openShift=true \
			--set podSecurityContext.runAsUser=60000,podSecurityContext.fsGroup=60000 --set-string image.tag="$TAG"
		kubectl rollout status statefulset/redfence --timeout 5m`, map[string]func() error{"redsync": u.extending("job", u.asDefault())})
	if got := u.sh("kubectl get pods -l team=7 -o jsonpath='{..requests.cpu}'"); got != "500m 500m 500m" {
		t.Errorf("the pods request %q", got)
	}
	stillHeld(u.asDefault())
}

// TestEachWayToUpgrade has the API server check the immutable fields. The nodeSelector keeps the pods from running.
func TestEachWayToUpgrade(t *testing.T) {
	t.Parallel()
	for _, commit := range []string{"e061b41", "fadba25e", "c6669693", "584f7691", "50dfbe5e", "b8f519dd"} {
		t.Run(commit, func(t *testing.T) { upgradeEachWay(t, commit) })
	}
}

func upgradeEachWay(t *testing.T, commit string) {
	u := newUser(t, "ways-"+commit)
	u.copyReleased(commit)
	u.sh(`values="--set nodeSelector.host=none,storage.size=1.5Gi,storage.className=a,backup.claimName=a" n=0
		for pair in HELM3:HELM3 HELM3:HELM HELM:HELM; do
			old=${pair%:*} new=${pair#*:} n=$((n + 1))
			"${!old}" install r$n released $values
			for flags in "$values" --reuse-values --reset-then-reuse-values; do
				"${!new}" upgrade r$n deploy/helm $flags --set commonLabels.a=b
				"${!new}" rollback r$n 1
			done
		done
		for side in true false; do
			for chart in released deploy/helm; do helm template $side $chart $values | kubectl apply --server-side=$side -f -; done
		done`)
}

// TestTwoAliases: a second cluster of a release is not mistaken for a new name of the first.
func TestTwoAliases(t *testing.T) {
	u := newUser(t, "aliases")
	u.copyReleased("e061b41")
	u.sh(`mkdir -p shop/charts && mv released shop/charts/redfence
		echo '{apiVersion: v2, name: shop, version: 1.0.0, dependencies: [{name: redfence, version: 0.x, alias: a},
			{name: redfence, version: 0.x, alias: b, condition: second}]}' >shop/Chart.yaml
		echo '{second: false, a: {nodeSelector: &s {host: none}}, b: {nodeSelector: *s, fullnameOverride: jobs}}' >shop/values.yaml
		helm install shop shop && rm -r shop/charts/redfence && cp -r deploy/helm shop/charts/redfence`)
	for _, flags := range []string{"--reuse-values", "--set second=true", "--reuse-values"} {
		if out, err := u.try("helm upgrade shop shop --set a.fullnameOverride=locks"); err == nil || !strings.Contains(out, "fullnameOverride=shop-redfence") {
			t.Errorf("want a refusal of the new name:\n%s", out)
		}
		u.sh("helm upgrade shop shop " + flags)
	}
	u.sh("kubectl get statefulset shop-redfence jobs")
}
