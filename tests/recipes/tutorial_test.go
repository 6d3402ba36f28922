package recipes_test

import (
	"errors"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/creack/pty"

	"github.com/redfence/redfence/internal/testenv"
	"github.com/redfence/redfence/tests/internal/drivers"
	"github.com/redfence/redfence/tests/internal/process"
)

const tutorialPage = "docs/tutorial.md"

// TestTutorial types the tutorial into two terminals, and waits for the output that it shows.
func TestTutorial(t *testing.T) {
	t.Parallel()
	c, dir := process.Start(t, 3), t.TempDir()
	leader := c.Leader() // the reader kills it by the first port
	others, proxy := c.Others(leader), c.StartProxy(leader)
	local := strings.NewReplacer("6379", port(leader.Client), "6479", port(others[0].Client), "6579", port(others[1].Client), "6679", port(proxy.Client),
		"./bin/redfence", quoted(process.Binary(t)), "python3", quoted(drivers.Python(t)), "tmp/", "")
	if err := os.WriteFile(filepath.Join(dir, "deposit.py"), []byte(local.Replace(blocks(t, tutorialPage, "python"))), 0o644); err != nil {
		t.Fatal(err)
	}
	operator, worker := openTerminal(t, dir), openTerminal(t, dir)
	var page, screen string
	for _, s := range tutorialSteps(t) {
		var got string
		switch keys := local.Replace(s.keys); {
		case strings.HasPrefix(s.keys, "./bin"), strings.HasPrefix(s.keys, "export"), strings.HasPrefix(s.keys, "python3 -c"):
			process.Until(t, s.keys+" shows\n"+s.output, func() bool { // a dead node is reported after 2 s
				got = operator.press(keys, prompt)
				return shows(got, s.output)
			})
		default:
			got = worker.press(keys, s.output)
		}
		if strings.Contains(s.output, "token") {
			page, screen = page+s.output, screen+got
		}
	}
	// The page shows one of the two records of the history, which have the same tokens.
	if want, got := tokenRanks(page), tokenRanks(screen); !slices.Equal(got[:min(len(got), len(want))], want) {
		t.Errorf("the order of the tokens is %v, but %v on the page", got, want)
	}
}

// step is the reader's input, and the lines that follow it.
type step struct{ keys, output string }

// tutorialSteps returns the steps of the page. A block without a command follows Enter, which ends a program.
func tutorialSteps(t *testing.T) (steps []step) {
	for _, block := range eachBlock(t, tutorialPage, "console") {
		for i, line := range slices.Collect(strings.Lines(block)) {
			switch command, isCommand := strings.CutPrefix(line, "$ "); {
			case isCommand:
				steps = append(steps, step{keys: command})
			case line == "^Z\n":
				steps = append(steps, step{"\x1a", prompt})
			case i == 0:
				steps = append(steps, step{"\n", line + prompt})
			case line != "...\n":
				steps[len(steps)-1].output += line
			}
		}
	}
	return steps
}

var (
	varying = regexp.MustCompile(`[\w.:+-]*\d[\wµ.:+-]*`) // times, ids, tokens, addresses and versions
	host    = regexp.MustCompile(`\) on \S+,`)
	token   = regexp.MustCompile(`[^-]token +(\d{14})`)
)

// shows reports whether a screen has each line of want. Host names and words with digits may differ, except for counts and balances.
func shows(screen, want string) bool {
	lines := func(text string) (all []string) {
		for line := range strings.Lines(text) {
			line = varying.ReplaceAllStringFunc(host.ReplaceAllString(line, ") on host,"), func(word string) string {
				if len(word) <= len("100.") && (strings.Contains(line, word+" of ") || strings.HasPrefix(line, "alice") || strings.HasPrefix(line, "bob")) {
					return word
				}
				return "#"
			})
			all = append(all, strings.Join(strings.Fields(line), " "))
		}
		return all
	}
	shown := lines(screen)
	return !slices.ContainsFunc(lines(want), func(line string) bool { return line != "" && !slices.Contains(shown, line) })
}

// tokenRanks returns the rank of each token in a text.
func tokenRanks(text string) (ranks []int) {
	var tokens []string
	for _, m := range token.FindAllStringSubmatch(text, -1) {
		tokens = append(tokens, m[1])
	}
	sorted := slices.Compact(slices.Sorted(slices.Values(tokens)))
	for _, x := range tokens {
		ranks = append(ranks, slices.Index(sorted, x))
	}
	return ranks
}

const prompt = "ready>\n"

// terminal is an interactive shell with job control.
type terminal struct {
	t      *testing.T
	keys   io.Writer
	screen string // the file with all output
}

func openTerminal(t *testing.T, dir string) terminal {
	screen, err := os.Create(filepath.Join(t.TempDir(), "screen"))
	if err != nil {
		t.Fatal(err)
	}
	bash := exec.Command("bash", "--norc", "--noediting", "+o", "history")
	bash.Dir, bash.Env = dir, append(os.Environ(), "PS1="+prompt, "PROMPT_COMMAND=")
	tty, err := pty.StartWithSize(bash, &pty.Winsize{Rows: 24, Cols: 85}) // status has the page's columns, whatever the version's length
	if err != nil {
		t.Fatal(err)
	}
	go func() { _, _ = io.Copy(screen, tty) }() // until the shell exits
	t.Cleanup(func() {
		if err := errors.Join(bash.Process.Kill(), tty.Close(), screen.Close()); err != nil || t.Failed() {
			t.Errorf("error %v, terminal:\n%s", err, testenv.ReadFile(t, screen.Name()))
		}
		_ = bash.Wait()
	})
	process.Until(t, "the shell has started", func() bool { return shows(testenv.ReadFile(t, screen.Name()), prompt) })
	return terminal{t, tty, screen.Name()}
}

// press types keys, and returns the new output once it shows want.
func (term terminal) press(keys, want string) (got string) {
	before := len(testenv.ReadFile(term.t, term.screen))
	if _, err := io.WriteString(term.keys, keys); err != nil {
		term.t.Fatal(err)
	}
	process.Until(term.t, keys+" shows\n"+want, func() bool {
		got = testenv.ReadFile(term.t, term.screen)[before:]
		return shows(got, want)
	})
	return got
}
