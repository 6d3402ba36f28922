package chart_test

import (
	"encoding/json"
	"errors"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"

	"github.com/redfence/redfence/internal/testenv"
)

// allObjects are the values with which the chart has every kind of object.
const allObjects = "backup.claimName=a,monitoring.podMonitor=true,monitoring.alerts=true"

func valuesFile(t *testing.T, values string) string {
	t.Helper()
	return testenv.WriteFile(t, t.TempDir(), "values.yaml", values)
}

func readYAML(t *testing.T, file string) (m map[string]any) {
	t.Helper()
	text, err := os.ReadFile(file)
	check(t, errors.Join(err, yaml.Unmarshal(text, &m)))
	return m
}

func toJSON(t *testing.T, v any) string {
	t.Helper()
	text, err := json.Marshal(v)
	check(t, err)
	return string(text)
}

// objects renders the chart in dir as the release shop, and returns a line of JSON with sorted keys for each object.
func objects(t *testing.T, dir, values string, args ...string) (lines string) {
	t.Helper()
	out, err := helm(t, append([]string{"template", "shop", dir, "--kube-version", "1.30.0", "-f", valuesFile(t, values)}, args...)...)
	check(t, err, values, out)
	_, out, _ = strings.Cut(out, "---") // Helm's warnings come first
	for docs := yaml.NewDecoder(strings.NewReader(out)); ; {
		var object map[string]any
		err := docs.Decode(&object)
		if errors.Is(err, io.EOF) {
			return lines
		}
		check(t, err, values, out)
		lines += toJSON(t, object) + "\n"
	}
}

// parent returns a chart with these dependencies and values, and a copy of ours below it.
func parent(t *testing.T, dependencies, values string) string {
	t.Helper()
	dir := filepath.Dir(valuesFile(t, values))
	check(t, os.CopyFS(dir+"/charts/redfence", os.DirFS(chart)))
	check(t, os.WriteFile(dir+"/Chart.yaml", []byte("{apiVersion: v2, name: shop, version: 1.0.0, dependencies: ["+dependencies+"]}"), 0o600))
	return dir
}

// blank returns values in which all properties of a schema at one depth are null, or if empty is set, its maps and lists are empty.
func blank(schema, definitions map[string]any, depth int, empty bool) map[string]any {
	values := map[string]any{}
	properties, _ := schema["properties"].(map[string]any)
	for key, p := range properties {
		property := p.(map[string]any)
		if ref, ok := property["$ref"].(string); ok {
			property = definitions[filepath.Base(ref)].(map[string]any)
		}
		switch kinds, _ := property["type"].([]any); {
		case depth == 1 && !empty:
			values[key] = nil
		case len(kinds) > 0 && kinds[0] == "object":
			values[key] = blank(property, definitions, depth-1, empty)
		case len(kinds) > 0 && kinds[0] == "array":
			values[key] = []any{}
		}
	}
	return values
}

// TestNullAndEmptyAreTheDefault covers each value of the schema. Helm treats null differently in a parent's values.yaml.
func TestNullAndEmptyAreTheDefault(t *testing.T) {
	t.Parallel()
	schema := readYAML(t, chart+"/values.schema.json")
	const dependency = "{name: redfence, version: 0.x}"
	// These values bring all defaults into the output, and restore the items that null removes.
	const full = `{auth: {password: &s {secretName: a}, clusterSecret: *s, users: *s}, tls: {secretName: a, clientCASecretName: b},
		backup: {claimName: a, certificateSecretName: a, password: *s}, monitoring: {podMonitor: true},
		resources: {requests: {cpu: 1}, limits: {memory: 1Gi}}}`
	for depth, more := range []string{full, "{}", full, full} {
		values := blank(schema, schema["definitions"].(map[string]any), depth, depth == 0)
		delete(values, "podSecurityContext")
		text := toJSON(t, values)
		if got, want := objects(t, chart, text, "-f", valuesFile(t, more)), objects(t, chart, more); got != want {
			t.Errorf("%s:\n%s\nwant\n%s", text, got, want)
		}
		got := objects(t, parent(t, dependency, "redfence: "+text), "redfence: "+more)
		if want := objects(t, parent(t, dependency, ""), "redfence: "+more); got != want {
			t.Errorf("%s in a parent:\n%s\nwant\n%s", text, got, want)
		}
	}
}

// TestReleasedDefaults renders the templates with the values.yaml of each release, as helm upgrade --reuse-values does.
func TestReleasedDefaults(t *testing.T) {
	t.Parallel()
	for _, commit := range []string{"e061b41", "fadba25e", "c6669693", "584f7691", "50dfbe5e", "b8f519dd"} {
		released, err := os.ReadFile(testenv.Source(t, commit) + "/deploy/helm/values.yaml")
		dir := t.TempDir()
		check(t, errors.Join(err, os.CopyFS(dir, os.DirFS(chart)), os.WriteFile(dir+"/values.yaml", released, 0o600)))
		const values = "{openShift: true, resources: {limits: {cpu: 500m}}}"
		if got, want := objects(t, dir, values, "--set", allObjects), objects(t, chart, values, "--set", allObjects); got != want {
			t.Errorf("%s:\n%s\nwant\n%s", commit, got, want)
		}
	}
}

func TestOrdinaryValues(t *testing.T) {
	t.Parallel()
	const noIDs = `"securityContext":{"runAsNonRoot":true,"seccompProfile":{"type":"RuntimeDefault"}}`
	const scalars, asStrings = "{x1: 20260131, x2: false, x3: 0, x4: null, x5: ''}", `"x1":"20260131","x2":"false","x3":"0","x5":""`
	for _, c := range []struct {
		values, want string
		count        int
	}{
		{"image: {tag: 20260131120000, pullPolicy: Always}", `"image":"redfence:20260131120000","imagePullPolicy":"Always"`, 3},
		{"image: {tag: 0, pullPolicy: ''}", `"image":"redfence:0","imagePullPolicy":"IfNotPresent"`, 3},
		{"{image: {pullSecrets: [1, {name: b}]}, global: {imagePullSecrets: [b, {name: c}]}}", `[{"name":"1"},{"name":"b"},{"name":"c"}]`, 3},
		{"global: {imagePullSecrets: a}", `"imagePullSecrets":[{"name":"a"}]`, 3},
		{"commonLabels: " + scalars, asStrings, 12},
		{"{podLabels: &s " + scalars + ", podAnnotations: *s, nodeSelector: *s, service: {annotations: *s}, monitoring: {labels: *s}}", asStrings, 8},
		{"{priorityClassName: &n 1000000, serviceAccount: {name: *n}, storage: {className: *n}, auth: {password: {key: *n}}}", `:"1000000"`, 9},
		{"tolerations: [{value: true, tolerationSeconds: 5}, {key: a}]", `[{"tolerationSeconds":5,"value":"true"},{"key":"a"}]`, 3},
		{"affinity: {nodeAffinity: {a: b}}", `"affinity":{"nodeAffinity":{"a":"b"},"podAntiAffinity":{"preferred`, 1},
		{"{spread: none, affinity: {podAntiAffinity: {a: b}}}", `"affinity":{"podAntiAffinity":{"a":"b"}}`, 1},
		{"podLabels: {app: shop-redfence, app.kubernetes.io/name: locks}", `"app.kubernetes.io/name":"locks"`, 1},
		{"{commonLabels: {x: a}, podLabels: {x: ''}, monitoring: {labels: {x: ''}}}", `"x":""`, 3},
		{"networkPolicy: false", "NetworkPolicy", 0},
		{"resources: {limits: {cpu: 0.5, memory: 200Mi}}", `{"limits":{"cpu":"500m","memory":"200Mi"},"requests":{"cpu":"500m"}}`, 1},
		{"resources: {limits: {cpu: 2000m, memory: 1.5Gi}}", `{"limits":{"cpu":"2","memory":"1536Mi"},"requests":{"cpu":"1"}}`, 1},
		{"resources: {limits: {cpu: }, requests: {cpu: 0, memory: 1000M}}", `{"limits":{"memory":"1Gi"},"requests":{"cpu":"0","memory":"1G"}}`, 1},
		{"resources: {claims: [{name: nic}]}", `"resources":{"claims":[{"name":"nic"}],"limits"`, 1},
		{"resources: {claims: []}", `"claims"`, 0},
		{"resources: {requests: }", `"resources":{"limits":{"memory":"1Gi"}}`, 1},
		{"jobResources: {limits: {memory: 0.25Gi}, requests: {cpu: }}", `"resources":{"limits":{"memory":"256Mi"}}`, 2},
		{"storage: {size: 20000000000}", `"storage":"20G"`, 1},
		{"openShift: true", noIDs, 3},
		{"{openShift: true, podSecurityContext: {fsGroup: 1000650000}}", `{"fsGroup":1000650000,"runAsNonRoot":true,"seccomp`, 3},
		{"podSecurityContext: {runAsUser: , runAsGroup: , fsGroup: }", noIDs, 3},
		{"podSecurityContext:", `"securityContext":{}`, 3},
	} {
		t.Run(strings.ReplaceAll(c.values, ",", ""), func(t *testing.T) { // Helm splits the path of t.TempDir at commas
			t.Parallel()
			if got := objects(t, chart, c.values, "--set", allObjects); strings.Count(got, c.want) != c.count {
				t.Errorf("%s: want %d of %s in\n%s", c.values, c.count, c.want, got)
			}
		})
	}
}

// TestJobsHaveTheNodesResourceFields: a quota that accepts those of the nodes then accepts all, and a job fits beside a node.
func TestJobsHaveTheNodesResourceFields(t *testing.T) {
	t.Parallel()
	const ofNodes = `{"limits":{"cpu":"2","ephemeral-storage":"1Gi","memory":"2Gi"},"requests":{"cpu":"200m","memory":"1Gi"}}`
	const ofJobs = `{"limits":{"cpu":"250m","ephemeral-storage":"1Gi","memory":"256Mi"},"requests":{"cpu":"200m","memory":"256Mi"}}`
	got := objects(t, chart, "resources: "+ofNodes, "--set", allObjects)
	jobs := strings.Count(got, `"image":`) - 1
	if n := strings.Count(got, `"resources":`+ofJobs); n != jobs || jobs < 2 {
		t.Errorf("%d of %d jobs have the expected resources:\n%s", n, jobs, got)
	}
}

// TestClusterLabel checks that the label has its new name in the PodMonitor and in every rule, and that the summaries stay.
func TestClusterLabel(t *testing.T) {
	t.Parallel()
	plain := objects(t, chart, "", "--set", allObjects)
	renamed := objects(t, chart, "monitoring: {clusterLabel: locks_of}", "--set", allObjects)
	if old := regexp.MustCompile(`[({,"] ?cluster[),=!"]`).FindAllString(renamed, -1); len(old) > 3 { // the key of the Secret twice, and cluster init
		t.Errorf("the old name remains: %q", old)
	}
	if !strings.Contains(renamed, `"targetLabel":"locks_of"`) || strings.ReplaceAll(renamed, "locks_of", "cluster") != plain {
		t.Errorf("want the default objects with another label:\n%s", renamed)
	}
}

// TestPreferSameZone checks that the value adds one field to the clients' Service, and changes nothing else.
func TestPreferSameZone(t *testing.T) {
	t.Parallel()
	for version, name := range map[string]string{"1.31.0-eks-1": "PreferClose", "1.34.2": "PreferClose", "1.35.0-gke.1": "PreferSameZone"} {
		got := objects(t, chart, "service: {preferSameZone: true}", "--kube-version", version)
		before, after, found := strings.Cut(got, `,"trafficDistribution":"`+name+`"`)
		object := before[strings.LastIndex(before, "\n")+1:]
		if !found || !strings.Contains(object, `"port":6379`) || before+after != objects(t, chart, "", "--kube-version", version) {
			t.Errorf("Kubernetes %s: want the default objects, with %s in the clients' Service:\n%s", version, name, got)
		}
	}
}

func TestInexactNumbersAreRefused(t *testing.T) {
	t.Parallel()
	for _, values := range []string{"image: {tag: 1.10}", "podLabels: {commit: 1234e56}", "settings: {token-floor: 9007199254740993}"} {
		if out, err := render(t, "-f", valuesFile(t, values)); err == nil || !strings.Contains(out, "put it in quotes") {
			t.Errorf("%s: %v\n%.400s", values, err, out)
		}
	}
}

func TestSubchart(t *testing.T) {
	t.Parallel()
	dir := parent(t, `{name: redfence, version: 0.x, condition: redfence.enabled},
		{name: redfence, version: 0.x, alias: jobLocks, condition: jobLocks.enabled, tags: [jobs]}`,
		"{global: {team: shop, imagePullSecrets: [a]}, redfence: {enabled: true}, tags: {jobs: false}}")
	for values, want := range map[string][]string{
		"":                           {"shop-redfence"},
		"redfence: {enabled: false}": {},
		// Under a name from the alias, an empty cluster would replace that of a released chart.
		"{redfence: {enabled: false}, jobLocks: {enabled: true}}": {"shop-redfence"},
		"jobLocks: {enabled: true, fullnameOverride: jobs}":       {"shop-redfence", "jobs"},
	} {
		got := objects(t, dir, values)
		ok := strings.Count(got, `"imagePullSecrets":[{"name":"a"}]`) == 2*len(want) // the nodes and the Job
		for _, name := range want {
			ok = ok && strings.Contains(got, `"serviceName":"`+name+`-nodes"`)
		}
		if !ok {
			t.Errorf("%s: want the clusters %v in\n%s", values, want, got)
		}
	}
	out, err := helm(t, "template", dir, "--kube-version", "1.30.0", "--set", "tags.jobs=true")
	if err == nil || !strings.Contains(out, "set fullnameOverride") {
		t.Errorf("two clusters with one name: %v\n%.400s", err, out)
	}
}

func TestEachObjectHasTheNamespace(t *testing.T) {
	t.Parallel()
	if got := objects(t, chart, "", "--set", allObjects, "-n", "2026"); strings.Count(got, `"namespace":"2026"`) != strings.Count(got, "\n") {
		t.Error(got)
	}
}
