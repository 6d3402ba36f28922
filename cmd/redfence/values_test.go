package main

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/redfence/redfence/cmd/redfence/internal/cli"
	"github.com/redfence/redfence/cmd/redfence/internal/exit"
	"github.com/redfence/redfence/cmd/redfence/internal/settings"
	"github.com/redfence/redfence/internal/testenv"
)

var (
	goInternals  = regexp.MustCompile(`strconv|Parse[A-Z]|pars(e|ing) "|invalid syntax|time: |unmarshal|yaml\.Node|interface ?\{|map\[|u?int(32|64)|%!`)
	saysExpected = regexp.MustCompile(`expected |is not (a number|host:port|id=host:port)`)
)

// TestInvalidValues gives each flag of each command empty, wrong and out-of-range values, as an argument, a variable and a line of the
// file. An error must say what is expected, without Go's terms.
func TestInvalidValues(t *testing.T) {
	testenv.Long(t)
	file := filepath.Join(t.TempDir(), "settings.yaml")
	write := func(text string) string {
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		return file
	}
	check := func(input, message string) {
		if goInternals.MatchString(message) || !saysExpected.MatchString(message) {
			t.Errorf("%s: %s", input, message)
		}
	}
	huge := strings.Repeat("9", 30)
	settings.EachCommand(cli.NewRoot(version), func(cmd *cobra.Command) {
		cmd.InitDefaultHelpFlag()
		cmd.InitDefaultVersionFlag()
		cmd.Flags().VisitAll(func(f *pflag.Flag) {
			for _, value := range []string{"", "x", "-1", "1.5", "5", "1d", "none", huge, "-" + huge, huge + "h", "h:" + huge} {
				if f.Value.Set(value) == nil {
					continue // the command would run
				}
				line := fmt.Sprintf("%s --%s=%s", strings.TrimPrefix(cmd.CommandPath(), "redfence"), f.Name, value)
				check(line, expect(t, exit.Usage, line, "--"+f.Name))
				if f.Name == "help" || f.Name == settings.PrintConfigFlag {
					continue
				}
				check(line+" as a variable", fmt.Sprint(settings.Load(cmd.Flags(), "", func(name string) (string, bool) {
					return value, name == settings.VariableOf(f.Name)
				})))
				if cmd.Name() == "serve" {
					check(line+" in the file", expect(t, exit.Usage, "serve --print-config --config "+write(f.Name+": "+value), f.Name))
				}
			}
		})
	})
	for _, text := range []string{"x", "- x", "[a]: 1", "{{ x }}", "{{ x }}: 1", "<<: {a: 1}\n[a]: 1", "maxclients: {{ x }}", "maxclients: [1]", "maxclients: !!int x"} {
		check(text, expect(t, exit.Usage, "serve --print-config --config "+write(text)))
	}
	for _, line := range []string{
		"locks --addr redis://127.0.0.1:x", "locks --addr redis://%zz", "locks --addr redis://127.0.0.1/x", "locks --addr redis://127.0.0.1?db=" + huge,
		"health --http-listen %zz:1", "cluster add n4 x", "cluster add n4 127.0.0.1:" + huge, "cluster replace n/4",
	} {
		check(line, expect(t, exit.Usage, line))
	}
}
