//go:build linux

package kubernetes_test

import (
	"bytes"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
)

const apiServer = "https://127.0.0.1:6443"

// zones has the zone of each host. One zone has room for a majority, so only the chart's constraints spread the pods.
var zones = map[string]string{"a1": "a", "a2": "a", "a3": "a", "b1": "b", "b2": "b", "c1": "c"}

func startControlPlane() {
	must(shell(dir, `
		openssl genrsa -out accounts.key 2048 && echo 'test,admin,1,system:masters' >tokens
		kubectl config set-cluster test --server `+apiServer+` --insecure-skip-tls-verify
		kubectl config set-credentials test --token test
		kubectl config set-context test --cluster test --user test && kubectl config use-context test`))
	daemon("etcd", "--data-dir etcd --unsafe-no-fsync")
	bin := filepath.Dir(os.Getenv("KUBE_APISERVER"))
	daemon(bin+"/kube-apiserver", `--etcd-servers http://127.0.0.1:2379 --advertise-address 10.244.0.1 --cert-dir certs --token-auth-file tokens
		--service-account-issuer test --service-account-key-file accounts.key --service-account-signing-key-file accounts.key
		--service-cluster-ip-range 10.96.0.0/24 --disable-admission-plugins ServiceAccount,TaintNodesByCondition`)
	fatal(retry(func() error { return api("GET", "/readyz", "", nil) }))
	const alone = "--kubeconfig kubeconfig --leader-elect=false --secure-port 0 "
	daemon(bin+"/kube-controller-manager", alone+`--pvclaimbinder-sync-period 1s
		--controllers statefulset,deployment,replicaset,endpointslice,job,garbagecollector,persistentvolume-binder,pvc-protection`)
	daemon(bin+"/kube-scheduler", alone)
	for host, zone := range zones {
		cpus := map[bool]int{true: 1000, false: 40}[zone == "a"] // the scheduler prefers the larger hosts
		fatal(api("POST", "/api/v1/nodes", fmt.Sprintf(`{
			"metadata": {"name": %q, "labels": {"kubernetes.io/hostname": %[1]q, "topology.kubernetes.io/zone": %q}},
			"status": {"capacity": {"cpu": "%d", "memory": "%[3]dGi", "pods": "110"}, "addresses": [{"type": "InternalIP", "address": "10.244.0.1"}]}}`,
			host, zone, cpus), nil))
	}
	daemon(bin+"/kube-proxy", `--kubeconfig kubeconfig --hostname-override a1 --proxy-mode nftables --masquerade-all --oom-score-adj 0
		--conntrack-max-per-core 0 --conntrack-tcp-timeout-established 0 --conntrack-tcp-timeout-close-wait 0`)
}

// daemon starts a process that ends with the tests.
func daemon(program, args string) {
	cmd := exec.Command(program, strings.Fields(args)...)
	log := must(os.Create(filepath.Join(dir, filepath.Base(program)+".log")))
	cmd.Dir, cmd.Stdout, cmd.Stderr = dir, log, log
	fatal(errors.Join(cmd.Start(), log.Close()))
}

// unverified talks to the test's own API server, and probes pods. A kubelet doesn't verify their certificates either.
var unverified = &http.Transport{TLSClientConfig: &tls.Config{InsecureSkipVerify: true}}

var errNotFound = errors.New("not found")

// api sends a request with JSON to the API server, and decodes the response into reply unless that is nil.
func api(method, path, body string, reply any) error {
	req := must(http.NewRequest(method, apiServer+path, strings.NewReader(body)))
	req.Header.Set("Authorization", "Bearer test")
	req.Header.Set("Content-Type", "application/json")
	if method == "PATCH" {
		req.Header.Set("Content-Type", "application/strategic-merge-patch+json")
	}
	res, err := unverified.RoundTrip(req)
	if err != nil {
		return err
	}
	text, err := io.ReadAll(res.Body)
	err = errors.Join(err, res.Body.Close())
	switch {
	case err != nil:
		return err
	case res.StatusCode == http.StatusNotFound:
		return fmt.Errorf("%s: %w", path, errNotFound)
	case res.StatusCode >= 300:
		return fmt.Errorf("%s %s: %s", method, path, bytes.TrimSpace(text))
	case reply == nil:
		return nil
	}
	return json.Unmarshal(text, reply)
}

// list returns the objects of one kind.
func list[T any](path string) []T {
	var all struct{ Items []T }
	fatal(api("GET", path, "", &all))
	return all.Items
}

type metadata struct {
	Name, Namespace, UID, DeletionTimestamp string
	Labels                                  map[string]string
}
