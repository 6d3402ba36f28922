package main

import (
	"runtime/debug"
	"strings"
	"testing"

	"github.com/redfence/redfence/internal/testenv"
)

func TestRecordedVersion(t *testing.T) {
	for module, want := range map[string]string{
		"":                                   number,
		"(devel)":                            number,
		"v1.2.3":                             "v1.2.3",
		"v0.0.0-20261230230822-fadba25e05f2": number + "+fadba25e",
		"v0.4.1-0.20261230230822-fadba25e05f2+dirty": number + "+fadba25e-dirty",
	} {
		if got := recordedVersion(&debug.BuildInfo{Main: debug.Module{Version: module}}); got != want {
			t.Errorf("module version %q: got %s, want %s", module, got, want)
		}
	}
	if got := recordedVersion(nil); got != number {
		t.Errorf("without build information: got %s, want %s", got, number)
	}
}

func TestFilesHaveTheVersionNumber(t *testing.T) {
	for file, want := range map[string]string{
		"deploy/helm/Chart.yaml": "\nversion: " + number + "\n",
		"README.md":              "This is version " + number,
		"CHANGELOG.md":           "\n## " + number + " (",
		"docs/format.md":         "\n| " + number + " |",
		"docs/java.md":           "<version>" + number + "<",
		"docs/python-node.md":    "redfence-" + number + ".tgz",
	} {
		if !strings.Contains(testenv.ReadFile(t, "../../"+file), want) {
			t.Errorf("%s lacks %q", file, want)
		}
	}
}

// TestClientPackages checks that the packages have the product's version and a copy of its license, since npm packs no symbolic link.
func TestClientPackages(t *testing.T) {
	for _, c := range []struct{ file, want string }{
		{"python/pyproject.toml", "\nversion = \"" + number + `"`},
		{"node/package.json", "\n  \"version\": \"" + number + `"`},
		{"node/package-lock.json", "\n  \"version\": \"" + number + `"`},
		{"node/package-lock.json", "\"redfence\",\n      \"version\": \"" + number + `"`},
		{"java/pom.xml", "\n  <version>" + number + "<"},
	} {
		if !strings.Contains(testenv.ReadFile(t, "../../client/"+c.file), c.want) {
			t.Errorf("client/%s lacks %q", c.file, c.want)
		}
	}
	for _, dir := range []string{"python", "node", "java/src/main/resources/META-INF"} {
		if testenv.ReadFile(t, "../../client/"+dir+"/LICENSE") != testenv.ReadFile(t, "../../LICENSE") {
			t.Errorf("client/%s/LICENSE differs from LICENSE", dir)
		}
	}
}
