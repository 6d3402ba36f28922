package cli

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// TestManualPages checks that each command that help shows has a page with all of its flags, and that text of a command is no
// request to man.
func TestManualPages(t *testing.T) {
	root, dir := NewRoot("test"), t.TempDir()
	root.AddCommand(&cobra.Command{Use: "odd", Short: "Odd", Long: ".SH no heading\n'br\n  a\\b --c", Run: func(*cobra.Command, []string) {}})
	if err := writeManual(root, "test", dir); err != nil {
		t.Fatal(err)
	}
	pages := 0
	var check func(cmd *cobra.Command)
	check = func(cmd *cobra.Command) {
		text, err := os.ReadFile(filepath.Join(dir, strings.ReplaceAll(cmd.CommandPath(), " ", "-")+".1"))
		if err != nil {
			t.Error(err)
			return
		}
		pages++
		cmd.Flags().VisitAll(func(f *pflag.Flag) {
			if name := strings.ReplaceAll("--"+f.Name, "-", `\-`) + `\fR`; !f.Hidden && !strings.Contains(string(text), name) {
				t.Errorf("the page of %s has no %s", cmd.CommandPath(), name)
			}
		})
		for _, sub := range cmd.Commands() {
			if sub.IsAvailableCommand() {
				check(sub)
			}
		}
	}
	check(root)
	if files, _ := filepath.Glob(dir + "/*"); pages < 10 || len(files) != pages {
		t.Errorf("%d pages for %d commands", len(files), pages)
	}
	text, _ := os.ReadFile(dir + "/redfence-odd.1")
	if want := ".SH DESCRIPTION\n\\&.SH no heading\n\\&'br\n.nf\n  a\\eb \\-\\-c\n.fi\n"; !strings.Contains(string(text), want) {
		t.Errorf("got %s\nwant it to contain %s", text, want)
	}
}
