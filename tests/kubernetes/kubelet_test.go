//go:build linux

package kubernetes_test

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"
)

// runKubelet stands in for the kubelets of all hosts, a storage driver and DNS.
func runKubelet(ctx context.Context) {
	deleted, provisioned := map[string]context.CancelFunc{}, map[string]bool{} // by UID
	for tick := time.Tick(poll); ctx.Err() == nil; <-tick {
		for _, claim := range list[struct{ Metadata metadata }]("/api/v1/persistentvolumeclaims") {
			if m := claim.Metadata; !provisioned[m.UID] {
				provisioned[m.UID] = true
				provision(m)
			}
		}
		for _, p := range list[*pod]("/api/v1/pods") {
			uid := p.Metadata.UID
			if deleted[uid] == nil && zones[p.Spec.NodeName] != "" {
				life, end := context.WithCancel(context.Background())
				deleted[uid] = end
				go p.run(life, len(deleted)+1)
			}
			if deleted[uid] != nil && p.Metadata.DeletionTimestamp != "" {
				deleted[uid]()
			}
		}
		writeHosts()
	}
}

// provision makes a volume for a claim. Like a new ext4 file system it belongs to root, and has lost+found.
func provision(claim metadata) {
	path := filepath.Join(dir, "volumes", claim.UID)
	fatal(os.Mkdir(path, 0o755))
	fatal(os.Mkdir(path+"/lost+found", 0o700))
	fatal(api("POST", "/api/v1/persistentvolumes", fmt.Sprintf(`{"metadata": {"name": %q}, "spec": {"capacity": {"storage": "100Gi"},
		"accessModes": ["ReadWriteOnce"], "hostPath": {"path": %q}, "claimRef": {"namespace": %q, "name": %q, "uid": %[1]q}}}`,
		claim.UID, path, claim.Namespace, claim.Name), nil))
}

// writeHosts publishes the names of Services, and of the ready endpoints of headless ones. Go caches a hosts file for 5 s, so
// a moved pod has a stale address for a while, as with DNS.
func writeHosts() {
	records := map[string][]string{} // by namespace, with names relative to its domain
	for _, s := range list[struct {
		Metadata metadata
		Spec     struct{ ClusterIP string }
	}]("/api/v1/services") {
		if s.Spec.ClusterIP != "None" {
			records[s.Metadata.Namespace] = append(records[s.Metadata.Namespace], s.Spec.ClusterIP+" "+s.Metadata.Name)
		}
	}
	for _, slice := range list[struct {
		Metadata  metadata
		Endpoints []struct {
			Addresses  []string
			Hostname   string
			Conditions struct{ Ready bool }
		}
	}]("/apis/discovery.k8s.io/v1/endpointslices") {
		for _, e := range slice.Endpoints {
			if m := slice.Metadata; e.Hostname != "" && e.Conditions.Ready {
				ip, service := e.Addresses[0], m.Labels["kubernetes.io/service-name"]
				records[m.Namespace] = append(records[m.Namespace], ip+" "+e.Hostname+"."+service, ip+" "+service)
			}
		}
	}
	all := "127.0.0.1 localhost\n"
	for ns, lines := range records {
		all += strings.Join(append(lines, ""), "."+ns+".svc\n")
	}
	overwrite(dir+"/hosts", all)
	for ns, lines := range records {
		overwrite(dir+"/hosts."+ns, all+strings.Join(lines, "\n"))
	}
}

// overwrite changes a file that is mounted elsewhere, which rules out a rename. Padding takes the place of a truncation.
func overwrite(file, text string) {
	text = fmt.Sprintf("%-8191s\n", text+"\n")
	if old, _ := os.ReadFile(file); string(old) != text {
		f := must(os.OpenFile(file, os.O_WRONLY|os.O_CREATE, 0o644))
		must(f.WriteString(text))
		fatal(f.Close())
	}
}
