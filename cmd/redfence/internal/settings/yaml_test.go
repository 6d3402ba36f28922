package settings

import (
	"strings"
	"testing"
)

// TestFileErrors checks that an error has the line, the setting and the fix, with each kind of line break.
func TestFileErrors(t *testing.T) {
	const quote, noBreak = "invalid YAML: quote the value", "found a no-break space (U+00A0)"
	for text, want := range map[string]string{
		"listen: [::1]:6379":                             ":1: listen: " + quote,
		"node-id: n1\nmetrics-prefixes: order:,job:\n":   ":2: metrics-prefixes: " + quote,
		"seats: [a:1,\n  b:1]\naudit-log: -\npprof: no":  ":3: audit-log: " + quote,
		"listen:\n  - a:1\n  - [::1]:1":                  ":3: listen: " + quote,
		"password-file: *hunter":                         ":1: password-file: " + quote,
		"# a\u00a0b\ndata-dir: \"a\npprof: no\n":         ":2: data-dir: " + quote,
		"data-dir: {{ dir }}":                            "quote a value that begins with {",
		"pprof: no\n  node-id: n1":                       ":2: node-id: wrong indentation",
		"  pprof: no\nnode-id: n1":                       ":2: node-id: wrong indentation",
		"seats:\n\t- a:1":                                ":2: seats: YAML allows no tab",
		"node-id:n1\npprof: no":                          ":1: node-id: expected lines",
		"```yaml\npprof: no\n```":                        ":1: remove the Markdown code fence",
		"hunter":                                         ":1: expected lines",
		"redfence:\n  listen: a:1":                       `:1: unknown setting "redfence": the file has no sections`,
		"node-id:\u00a0n1\npprof: no":                    ":1: node-id: " + noBreak,
		"pprof: no\n\u00a0\nnode-id: n1":                 ":2: " + noBreak,
		"seats:\n\u00a0\u00a0- a:1":                      ":2: seats: " + noBreak,
		"\u00a0pprof: no":                                noBreak,
		"pprof: no\u00a0# off":                           "pprof: " + noBreak,
		"pprof:\u3000no":                                 "Unicode space (U+3000)",
		"pprof\u200b: no":                                "zero-width space (U+200B)",
		"node-id: n1\npprof:\xa0no":                      ":2: pprof: invalid UTF-8",
		strings.Repeat("\n", searchedLinesMax) + "a: b:": "line 1001",
	} {
		for _, end := range []string{"\n", "\r\n", "\r"} {
			text := strings.ReplaceAll(text, "\n", end)
			if _, _, err := parse(t, nil, nil, text); err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "hunter") {
				t.Errorf("%q: got %v, want %q", text, err, want)
			}
		}
	}
}

// TestNoBreakSpaceInValue checks that a valid value stays as it is, with a warning.
func TestNoBreakSpaceInValue(t *testing.T) {
	c, fs, err := parse(t, nil, nil, "# a\u00a0b\nnode-id: n2\u00a0\ndata-dir: d\u00a0# data")
	if err != nil || c.NodeID != "n2" || c.DataDir != "d\u00a0# data" {
		t.Errorf("got %q, %q, %v", c.NodeID, c.DataDir, err)
	}
	if got := valueWarnings(fs); len(got) != 1 || !strings.Contains(got[0], "--data-dir: found a no-break space") {
		t.Errorf("warnings: %q", got)
	}
}
