// Package chart_test tests the Helm chart without a cluster. tests/kubernetes runs it.
package chart_test

import (
	"flag"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"

	"github.com/redfence/redfence/internal/testenv"
)

const chart = "../../deploy/helm"

var rewrite = flag.Bool("rewrite", false, "write the generated files")

func helm(t *testing.T, args ...string) (string, error) {
	t.Helper()
	if os.Getenv("HELM") == "" {
		testenv.Missing(t, "Helm, which make chart names in HELM")
	}
	out, err := exec.Command(os.Getenv("HELM"), args...).CombinedOutput()
	return string(out), err
}

func render(t *testing.T, args ...string) (string, error) {
	t.Helper()
	return helm(t, append([]string{"template", "redfence", chart, "--kube-version", "1.30.0"}, args...)...)
}

func check(t *testing.T, err error, output ...any) {
	t.Helper()
	if err != nil {
		t.Fatal(err, output)
	}
}

func TestLint(t *testing.T) {
	t.Parallel()
	examples, err := filepath.Glob(chart + "/examples/*.yaml")
	check(t, err)
	for _, file := range append(examples, chart+"/values.yaml") {
		args := []string{"-f", file}
		if filepath.Base(file) == "mtls.yaml" {
			args = append([]string{"-f", chart + "/examples/secure.yaml"}, args...)
		}
		out, err := helm(t, append([]string{"lint", "--strict", chart}, args...)...)
		check(t, err, file, out)
		out, err = render(t, args...) // lint passes over the chart's own checks
		check(t, err, file, out)
	}
}

const manifestHead = `# Generated from deploy/helm by make generate. docs/kubernetes.md describes it. Put your image into it, and first run:
#   kubectl create secret generic redfence --from-literal=password="$(openssl rand -hex 24)" --from-literal=cluster="$(openssl rand -hex 32)"
# Clients connect to redfence:6379, name redfence:26379 as their Sentinel, or list redfence:6381, :6382 and :6383 as Redlock masters.
`

func TestGeneratedFiles(t *testing.T) {
	generated := func(file, want string) {
		if *rewrite {
			check(t, os.WriteFile(file, []byte(want), 0o644))
		}
		if got, err := os.ReadFile(file); string(got) != want {
			t.Errorf("%s is out of date (%v): run make generate", file, err)
		}
	}
	alerts, err := os.ReadFile("../../deploy/alerts.yaml")
	check(t, err)
	generated(chart+"/alerts.yaml", "# Generated from deploy/alerts.yaml by make generate.\n"+string(alerts))
	// Existing volumes may be in fewer than three zones. The file has no namespace, so that kubectl chooses it.
	out, err := render(t, "--set", "spread=hosts")
	check(t, err, out)
	generated("../../deploy/kubernetes.yaml", manifestHead+regexp.MustCompile(`(?m)^(# Source: .*|  namespace: .*)?\n`).ReplaceAllString(out, ""))
}

func TestHarmfulValuesAreRefused(t *testing.T) {
	t.Parallel()
	for values, want := range map[string]string{
		"nodes=4":                                     "set 3 or 5",
		"nodes=1":                                     "set 3 or 5",
		"seats=4":                                     "set 3 or 5",
		"replicaCount=5":                              "replicaCount",
		"leaderPriority={1,1,1,1}":                    "at most one for each",
		"leaderPriority={101}":                        "leaderPriority",
		"resources.limits.memory=128Mi":               "at least 192Mi",
		"resources.limits.memory=512m":                "memory",
		"resources.limits=null":                       "limits",
		"settings.maxmemory=2gb":                      "a quarter of resources.limits.memory",
		"settings.insecure=true":                      "insecure",
		"settings.heartbeat=300":                      "heartbeat",
		"auth.password.secretName=":                   "clients would need no login",
		"auth.clusterSecret.secretName=":              "any pod could join",
		"settings.cluster-secret-optional=true":       "any pod could join",
		"tls.clientCASecretName=a":                    "needs tls.secretName",
		"tls.fromClusterSecret=true,tls.secretName=a": "replaces tls.secretName",
		"tls.names={a}":                               "needs tls.fromClusterSecret",
		"settings.auto-init=true":                     "so set init",
		"tls.certificateUsers=true":                   "needs tls.clientCASecretName",
		"fullnameOverride=1st":                        "set fullnameOverride",
		"backup.claimName=a,backup.user=backup":       "has no password",
		"nodeSelecter.disk=ssd":                       "nodeSelecter",
		"resources.limit.cpu=1":                       "limit",
		"resources.limits.cpu=1core":                  "cpu",
		"resources.requests.memory=2Gi":               "above resources.limits.memory=1Gi",
		"monitoring.clusterLabel=job":                 "clusterLabel",
		"monitoring.clusterLabel=my-cluster":          "clusterLabel",
		"storage.size=10":                             "size",
		"auth.password=null":                          "clients would need no login",
		"podLabels.app=shop":                          "selects the pods",
		"settings.config=a.yaml":                      "mounts no settings file",
		"enabled=false":                               "condition: redfence.enabled",
		"commonLabels.app=shop":                       "belongs to the chart",
		"affinity.podAntiAffinity.a=b":                "spread=none",
		"service.preferSameZone=true":                 "needs Kubernetes 1.31",
		"service.preferSameZone=no":                   "boolean",
		"backup.keep=0":                               "keep",
		"preStopSeconds=0":                            "preStopSeconds",
		"resources.requests.cpu=1,resources.limits.cpu=500m,resources.limits.memory=2Gi":         "above resources.limits.cpu=500m",
		"tls.secretName=a,tls.clientCASecretName=b,backup.claimName=c":                           "backup.certificateSecretName",
		"tls.secretName=a,tls.clientCASecretName=a,tls.raftSecretName=a":                         "another CA",
		"tls.secretName=a,tls.clientCASecretName=b,tls.keepPlain=true,auth.password.secretName=": "clients would need no login",
	} {
		if out, err := render(t, "--set", values); err == nil || !strings.Contains(out, want) {
			t.Errorf("%s: %v, want a refusal with %q:\n%.400s", values, err, want, out)
		}
	}
}

// variables returns the variables of a node, for values in YAML.
func variables(t *testing.T, values string) map[string]string {
	t.Helper()
	out, err := render(t, "-f", valuesFile(t, values), "--show-only", "templates/statefulset.yaml")
	check(t, err, out)
	var set struct {
		Spec struct {
			Template struct {
				Spec struct {
					Containers []struct {
						Env []struct{ Name, Value string }
					}
				}
			}
		}
	}
	check(t, yaml.Unmarshal([]byte(out), &set))
	env := map[string]string{}
	for _, v := range set.Spec.Template.Spec.Containers[0].Env {
		env[v.Name] = v.Value
	}
	return env
}

func TestValuesBecomeSettings(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ values, variable, want string }{
		{"{}", "DATA_DIR", "/data"},
		{"{}", "MAXMEMORY", "256mb"},
		{"resources: {limits: {memory: 1.5Gi}}", "MAXMEMORY", "384mb"},
		{"resources: {limits: {memory: 2G}}", "MAXMEMORY", "476mb"},
		{"resources: {limits: {memory: 192Mi}}", "MAXMEMORY", "48mb"},
		{"leaderPriority: [0, 100]", "LEADER_PRIORITY", "redfence-0=0,redfence-1=100"},
		{"settings: {maxclients: 1000000}", "MAXCLIENTS", "1000000"},
		{"settings: {token-floor: 9007199254740000}", "TOKEN_FLOOR", "9007199254740000"},
		{"settings: {reply-memory: 512Mi}", "REPLY_MEMORY", "512Mi"},
		{"settings: {snapshot-bytes: 1.5 GiB}", "SNAPSHOT_BYTES", "1.5 GiB"},
		{"settings: {timeout: 0}", "TIMEOUT", "0"},
		{"settings: {sentinel-name: 20260131}", "SENTINEL_NAME", "20260131"},
		{"resources: {limits: {memory: 2147483648}}", "MAXMEMORY", "512mb"},
		{"{auth: {users: {secretName: a}, password: }}", "ACL_FILE", "/secrets/users/users.acl"},
		{"settings: {pprof: false}", "PPROF", "false"},
		{`settings: {sentinel-name: "a\"b: $(REDFENCE_PASSWORD)"}`, "SENTINEL_NAME", `a"b: $$(REDFENCE_PASSWORD)`},
		{"\ufeffnodes: 5\r\n\r\nseats: 5\r\n", "SEATS", ":6381,:6382,:6383,:6384,:6385"},
	} {
		if got := variables(t, c.values)["REDFENCE_"+c.variable]; got != c.want {
			t.Errorf("%s: %s is %q, want %q", c.values, c.variable, got, c.want)
		}
	}
}

// TestEachSettingHasAValue: each setting of docs/config.md is in the schema, is set by the chart, or is left out on purpose. One that
// the chart sets is refused in settings, with the cause.
func TestEachSettingHasAValue(t *testing.T) {
	t.Parallel()
	leftOut := []string{"auto-init", "cluster-secret-file", "insecure", "join", "password-file", "raft-advertise", "tls-names", "unix-socket"}
	own := variables(t, "{leaderPriority: [1], auth: {users: {secretName: a}}, tls: {secretName: a, clientCASecretName: b, raftSecretName: a}}")
	var schema struct {
		Properties struct {
			Settings struct{ Properties map[string]any }
		}
	}
	text, err := os.ReadFile(chart + "/values.schema.json")
	check(t, err)
	check(t, yaml.Unmarshal(text, &schema))
	offered := schema.Properties.Settings.Properties
	page, err := os.ReadFile("../../docs/config.md")
	check(t, err)
	for _, row := range regexp.MustCompile("(?m)^\\| `--([a-z-]+)` \\|").FindAllStringSubmatch(string(page), -1) {
		variable := "REDFENCE_" + strings.ToUpper(strings.ReplaceAll(row[1], "-", "_"))
		if _, set := own[variable]; !set && offered[row[1]] == nil && !slices.Contains(leftOut, row[1]) {
			t.Errorf("values.schema.json lacks the setting %s", row[1])
		}
		if _, set := own[variable]; set {
			t.Run(row[1], func(t *testing.T) {
				t.Parallel()
				if out, err := render(t, "--set", "settings."+row[1]+"=a"); err == nil || !strings.Contains(out, "belongs to the chart: ") {
					t.Errorf("want a refusal with the cause: %v\n%.400s", err, out)
				}
			})
		}
		delete(offered, row[1])
	}
	if len(offered) > 0 {
		t.Errorf("values.schema.json has settings that don't exist: %v", offered)
	}
}
