//go:build linux

package production_test

import (
	"fmt"
	"regexp"
	"strings"
	"testing"

	"github.com/redfence/redfence/internal/testenv"
)

// section returns the text of a page from a heading to the next one of its level. An empty heading stands for the whole page.
func section(t *testing.T, page, heading string) string {
	t.Helper()
	text := testenv.ReadFile(t, "../../docs/"+page)
	if heading == "" {
		return text
	}
	_, text, found := strings.Cut(text, "\n## "+heading+"\n")
	if !found {
		t.Fatalf("%s has no heading %q", page, heading)
	}
	text, _, _ = strings.Cut(text, "\n## ")
	return text
}

var (
	// The first line of a block says where it runs.
	block = regexp.MustCompile("(?s)```sh\n(.*?)\n(.*?)```")
	// A comment far behind a command has a part of its output, in which "..." stands for any text.
	withOutput = regexp.MustCompile(`(?m)^(\w.*\S) {2,}# (.+)$`)
)

// places has the hosts for the first line of a block, without "# On ".
type places map[string][]*host

// follow runs each block of a text on its hosts, and checks the output that the text shows.
func (s *site) follow(text string, at places) {
	s.t.Helper()
	blocks := block.FindAllStringSubmatch(text, -1)
	if len(blocks) == 0 {
		s.t.Fatalf("no commands in:\n%s", text)
	}
	for _, m := range blocks {
		hosts := at[strings.TrimPrefix(m[1], "# On ")]
		if m[1] == "# On your machine" {
			hosts = []*host{s.operator}
		}
		if len(hosts) == 0 {
			s.t.Fatalf("no host for %q", m[1])
		}
		script := withOutput.ReplaceAllStringFunc(m[2], func(line string) string {
			m := withOutput.FindStringSubmatch(line)
			return eventually(m[1], m[2])
		})
		for _, h := range hosts {
			h.run(s.withPassword(script))
		}
	}
}

// withPassword puts the application's password, which is in the home directory of n1, into a script.
func (s *site) withPassword(script string) string {
	return strings.ReplaceAll(script, "=PASSWORD", fmt.Sprintf("=$(cat %q/app-password)", s.homes["n1"]))
}

// eventually returns a script that repeats a command until its output has want. A person types more slowly than the nodes start.
func eventually(command, want string) string {
	pattern := "*'" + strings.ReplaceAll(want, "...", "'*'") + "'*"
	return fmt.Sprintf(`until said=$(%s 2>&1); [[ $said == %s ]]; do [ "$said" = "${last-}" ] || echo "$said"; last=$said; sleep 0.1; done`, command, pattern)
}

// command returns the indented command of a text that matches pattern.
func command(t *testing.T, text, pattern string) string {
	t.Helper()
	found := regexp.MustCompile(`(?m)^ {4,}` + pattern + `$`).FindString(text)
	if found == "" {
		t.Fatalf("no command %q in:\n%s", pattern, text)
	}
	return found
}
