package compat_test

import (
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"testing"

	"github.com/redfence/redfence/tests/internal/process"
)

// tokenCase is the case that runs the code which the matrix prints for a library's fencing token.
const tokenCase = "token"

// inlineLimit is the length of the longest line of code that stands in a table.
const inlineLimit = 110

// tokenCode is the code between two markers in a program's source.
type tokenCode struct {
	ID     string
	Syntax string // the language of its block in Markdown
	Text   string
}

var (
	beginMarker = regexp.MustCompile(`^\s*(?://|#) token-begin ([a-z0-9-]+)\s*$`)
	endMarker   = regexp.MustCompile(`^\s*(?://|#) token-end\s*$`)
	// bareCommand is a string that holds a command alone. The page prints it without the quotes.
	bareCommand = regexp.MustCompile("^[\"'`]((?:LOCK\\.TOKEN|EVAL) .*)[\"'`][,;]?$")
)

// syntaxes has the language of a source file by its extension.
var syntaxes = map[string]string{
	".go": "go", ".py": "python", ".mjs": "js", ".java": "java", ".php": "php", ".rb": "ruby", ".pm": "perl", ".pl": "perl", ".c": "c", ".rs": "rust",
}

// tokenCodes returns the marked code of all programs by id.
var tokenCodes = sync.OnceValues(func() (map[string]tokenCode, error) {
	codes := map[string]tokenCode{}
	err := filepath.WalkDir(".", func(path string, _ fs.DirEntry, err error) error {
		syntax := syntaxes[filepath.Ext(path)]
		if err != nil || syntax == "" || filepath.Dir(path) == "." {
			return err
		}
		source, err := os.ReadFile(path)
		if err != nil {
			return err
		}
		if err := cutCodes(string(source), syntax, codes); err != nil {
			return fmt.Errorf("%s: %w", path, err)
		}
		return nil
	})
	return codes, err
})

// cutCodes adds the marked code of a source file to codes, without the indentation of the marker.
func cutCodes(source, syntax string, codes map[string]tokenCode) error {
	var id, indent, text string
	for line := range strings.Lines(source) {
		begin := beginMarker.FindStringSubmatch(line)
		switch {
		case begin != nil && id == "":
			id, indent, text = begin[1], line[:strings.IndexAny(line, "/#")], ""
		case endMarker.MatchString(line) && text != "":
			if _, ok := codes[id]; ok {
				return fmt.Errorf("the id %s is used twice", id)
			}
			code := tokenCode{id, syntax, strings.TrimSpace(text)}
			if command := bareCommand.FindStringSubmatch(code.Text); command != nil {
				code.Syntax, code.Text = "text", command[1]
			}
			codes[id] = code
			id, text = "", ""
		case begin != nil || endMarker.MatchString(line):
			return fmt.Errorf("unexpected marker %q", strings.TrimSpace(line))
		case id != "":
			text += strings.TrimPrefix(line, indent)
		}
	}
	if id != "" {
		return fmt.Errorf("%s has no token-end", id)
	}
	return nil
}

// inline reports whether the code stands in the table. Other code has a block below the table.
func (c tokenCode) inline() bool {
	return len(c.Text) <= inlineLimit && !strings.ContainsAny(c.Text, "\n`")
}

// tokenScript matches the definition of the script that the matrix gives once for all libraries.
var tokenScript = regexp.MustCompile(`^(const |String |\$)script = "return redis\.call\('LOCK\.TOKEN', KEYS\[1\], ARGV\[1\]\)";\n`)

// examples has the heading of the example in page.tmpl that contains a token code, by the code's id.
var examples = map[string]string{
	"redis-py": "redis-py", "node-redlock": "node-redlock-on-ioredis", "redsync-go-redis": "redsync-on-go-redis", "redisson": "redisson",
	"spring-registry": "spring-integration", "laravel": "laravel",
}

// code returns the code that reads the library's token, without tokenScript, or the zero value. TestTokenCodes reports errors.
func (l *library) code() tokenCode {
	codes, _ := tokenCodes()
	c := codes[l.TokenCode]
	c.Text = tokenScript.ReplaceAllString(c.Text, "")
	return c
}

// tokenCell returns the library's code in the column "fencing token", a link to it, or why there is none.
func (l *library) tokenCell() string {
	switch c := l.code(); {
	case l.NoToken != "":
		return "**None**: " + l.NoToken + "."
	case examples[c.ID] != "":
		return fmt.Sprintf("[example](#%s)", examples[c.ID])
	case c.inline():
		return quoted(c.Text)
	default:
		return fmt.Sprintf("[code](#token-%s)", c.ID)
	}
}

// TestTokenCodes: each library names code that exists or says why it has none, and all marked code belongs to a library.
func TestTokenCodes(t *testing.T) {
	codes, err := tokenCodes()
	if err != nil {
		t.Fatal(err)
	}
	used := map[string]bool{}
	for _, l := range allLibraries() {
		used[l.TokenCode] = true
		if (l.TokenCode == "") == (l.NoToken == "") {
			t.Errorf("%s needs either TokenCode or NoToken", l.Name)
		}
		if _, ok := codes[l.TokenCode]; l.TokenCode != "" && !ok {
			t.Errorf("%s: no program has the marker token-begin %s", l.Name, l.TokenCode)
		}
	}
	for id := range codes {
		if !used[id] {
			t.Errorf("no library names the code %s", id)
		}
	}
}

func TestCutCodes(t *testing.T) {
	const begin, end = "  # token-begin a\n", "  # token-end\n"
	codes := map[string]tokenCode{}
	if err := cutCodes("x\n"+begin+"  if y:\n    z\n"+end+"x\n", "python", codes); err != nil || codes["a"].Text != "if y:\n  z" {
		t.Errorf("cut %v, %v", codes, err)
	}
	whole := begin + "x\n" + end
	for _, source := range []string{begin + "x\n", end, begin + end, begin + whole, whole + whole} {
		if cutCodes(source, "python", map[string]tokenCode{}) == nil {
			t.Errorf("no error for %q", source)
		}
	}
}

// TestBareTokenFails is the control of the case: with LOCK.TOKEN key, a former holder reads its successor's token.
func TestBareTokenFails(t *testing.T) {
	run, err := golang.prepare(t)
	if err != nil {
		t.Fatal(err)
	}
	out, err := run("bare-token", urls(process.Start(t, 1).Nodes[0].Client), "bare").CombinedOutput()
	var own, read, successor int64
	_, scanErr := fmt.Sscanf(string(out), "the former holder of token %d read %d; its successor has %d", &own, &read, &successor)
	if err != nil || scanErr != nil || read != successor {
		t.Errorf("%v: %s", err, out)
	}
}
