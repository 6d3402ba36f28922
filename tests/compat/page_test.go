package compat_test

import (
	"cmp"
	"flag"
	"fmt"
	"os"
	"path"
	"slices"
	"strings"
	"testing"
	"text/template"
)

var rewrite = flag.Bool("rewrite", false, "write docs/clients.md, docs/connecting.md, FAILOVER.md and its summary (make generate)")

// clientsWords is the most words that docs/clients.md may have before its matrix, code included.
const clientsWords = 1400

// TestPage checks that the generated pages match their templates, the lists, the programs and the recorded results.
func TestPage(t *testing.T) {
	r := readResults(t)
	clients := render(t, "page.tmpl", map[string]any{"RedissonAccess": redissonAccess, "MultiplexerAccess": strings.TrimSpace(multiplexerAccess)})
	if words := len(strings.Fields(clients)); words > clientsWords {
		t.Errorf("docs/clients.md has %d words before its matrix, and the limit is %d", words, clientsWords)
	}
	for file, want := range map[string]string{
		"../../docs/clients.md": clients + "\n" + matrixPage(t, r), "../../docs/connecting.md": connectingPage(t),
		"FAILOVER.md": failoverPage(t), performanceFile: performancePage(t),
	} {
		if *rewrite || *record {
			if err := os.WriteFile(file, []byte(want), 0o644); err != nil {
				t.Fatal(err)
			}
		} else if got, err := os.ReadFile(file); err != nil || string(got) != want {
			t.Errorf("%s is out of date (%v): run make generate", file, err)
		}
	}
}

// render executes a template file. Templates can call excerpt.
func render(t *testing.T, file string, data any) string {
	t.Helper()
	page, err := template.New(file).Funcs(template.FuncMap{"excerpt": excerpt}).ParseFiles(file)
	if err != nil {
		t.Fatal(err)
	}
	var b strings.Builder
	if err := page.Execute(&b, data); err != nil {
		t.Fatal(err)
	}
	return b.String()
}

// excerpt returns lines of a snippet as a Markdown code block; see cutLines for bounds. It refuses a file that the tests don't run.
func excerpt(file string, bounds ...string) (string, error) {
	runs := slices.ContainsFunc(toolchains, func(chain *toolchain) bool {
		return slices.ContainsFunc(chain.snippets, func(s snippet) bool { return path.Join(chain.name, s.File) == file })
	})
	if !runs {
		return "", fmt.Errorf("%s is not a listed snippet", file)
	}
	source, err := os.ReadFile(file)
	if err != nil {
		return "", err
	}
	text, err := cutLines(string(source), bounds)
	return "```" + syntaxes[path.Ext(file)] + "\n" + text + "```", err
}

// cutLines returns a range of lines for each pair of bounds, in the order of the source. A range starts at the next line that begins with
// the first bound after its indentation. It ends at the next line that begins with that indentation and the second bound, which may be
// the same line. The indentation is removed.
func cutLines(source string, bounds []string) (string, error) {
	if len(bounds) == 0 || len(bounds)%2 != 0 {
		return "", fmt.Errorf("the bounds %q are not pairs", bounds)
	}
	lines := slices.Collect(strings.Lines(source))
	var text strings.Builder
	for pair := range slices.Chunk(bounds, 2) {
		first := slices.IndexFunc(lines, func(line string) bool { return strings.HasPrefix(strings.TrimSpace(line), pair[0]) })
		if first < 0 {
			return "", fmt.Errorf("no line begins with %q", pair[0])
		}
		lines = lines[first:]
		indent, _, _ := strings.Cut(lines[0], pair[0])
		last := slices.IndexFunc(lines, func(line string) bool { return strings.HasPrefix(line, indent+pair[1]) })
		if last < 0 {
			return "", fmt.Errorf("no line after %q begins with %q", pair[0], pair[1])
		}
		for _, line := range lines[:last+1] {
			text.WriteString(strings.TrimPrefix(line, indent))
		}
		lines = lines[last+1:]
	}
	return text.String(), nil
}

func TestCutLines(t *testing.T) {
	const source = "main {\n  a\n  skipped\n  try {\n    if {\n    }\n  }\n}\n"
	if got, err := cutLines(source, []string{"a", "a", "try", "}"}); err != nil || got != "a\ntry {\n  if {\n  }\n}\n" {
		t.Errorf("cut %q, %v", got, err)
	}
	for _, bounds := range [][]string{nil, {"a"}, {"b", "}"}, {"a", "b"}, {"try", "}", "a", "a"}} {
		if _, err := cutLines(source, bounds); err == nil {
			t.Errorf("no error for %q", bounds)
		}
	}
}

func TestExcerptRefusesUntestedCode(t *testing.T) {
	if _, err := excerpt("python/main.py", "import", "import"); err == nil {
		t.Error("no error for a file that is not a snippet")
	}
}

// tableRow returns a row of Markdown. An empty cell is shown as a dash.
func tableRow(cells ...string) string {
	for i, c := range cells {
		cells[i] = cmp.Or(strings.ReplaceAll(c, "|", `\|`), "-")
	}
	return "| " + strings.Join(cells, " | ") + " |\n"
}

func allLibraries() (out []*library) {
	for _, chain := range toolchains {
		for i := range chain.libraries {
			out = append(out, &chain.libraries[i])
		}
	}
	return out
}

func quoted(command string) string {
	if command == "" {
		return ""
	}
	return "`" + command + "`"
}
