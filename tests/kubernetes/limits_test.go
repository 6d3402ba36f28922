//go:build linux

package kubernetes_test

import (
	"fmt"
	"testing"
)

// TestJobsUnderALimitRange checks that the pods of init and of a backup are admitted wherever the nodes' are. The nodeSelector keeps them
// from running.
func TestJobsUnderALimitRange(t *testing.T) {
	for name, limits := range map[string]string{
		"minimum": `min: {cpu: 500m, memory: 512Mi}, default: {cpu: "2"}`,
		"ratio":   `maxLimitRequestRatio: {cpu: "2"}, default: {cpu: "2"}`,
	} {
		t.Run(name, func(t *testing.T) {
			u := newUser(t, "limits-"+name)
			u.sh(`kubectl apply -f - <<<$'apiVersion: v1\nkind: LimitRange\nmetadata: {name: a}\nspec: {limits: [{type: Container, ` + limits + `}]}'
				helm install redfence deploy/helm --set nodeSelector.host=none,backup.claimName=a
				kubectl create job backup-now --from cronjob/redfence-backup`)
			u.check(retry(func() error {
				const want = "Job Job StatefulSet StatefulSet StatefulSet"
				got, err := u.try(`echo -n $(kubectl get pods -o jsonpath='{range ..ownerReferences[0]}{.kind}{"\n"}{end}' | sort)`)
				if err == nil && got != want {
					err = fmt.Errorf("the pods' owners are %q, want %q", got, want)
				}
				return err
			}))
		})
	}
}
