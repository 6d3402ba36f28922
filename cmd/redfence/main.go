// Command redfence is a lock server that speaks the Redis protocol, with the commands of its operators. The commands are in the packages
// under internal, by task: read internal/cli, then internal/serve.
package main

import (
	"context"
	"os"
	"runtime/debug"
	"syscall"

	"github.com/redfence/redfence/cmd/redfence/internal/cli"
	"github.com/redfence/redfence/cmd/redfence/internal/exit"
	"github.com/redfence/redfence/cmd/redfence/internal/supervisor"
)

// version is the version of this binary: what the linker sets (see the Makefile), else what Go recorded in the build.
var version string

func init() {
	if version == "" {
		info, _ := debug.ReadBuildInfo()
		version = recordedVersion(info)
	}
}

// recordedVersion returns the version of the main module, as go install of a version has it. Without one it
// returns the revision of the working copy, with "-dirty" after it if files had changed, or "unknown".
func recordedVersion(info *debug.BuildInfo) string {
	if info == nil {
		return "unknown"
	}
	if v := info.Main.Version; v != "" && v != "(devel)" {
		return v
	}
	revision, dirty := "unknown", ""
	for _, s := range info.Settings {
		switch {
		case s.Key == "vcs.revision" && s.Value != "":
			revision = s.Value
		case s.Key == "vcs.modified" && s.Value == "true":
			dirty = "-dirty"
		}
	}
	return revision + dirty
}

func main() {
	supervisor.Main()
	code := cli.Run(context.Background(), version, os.Args[1:], os.Stdin, os.Stdout, os.Stderr)
	if code == exit.Interrupted {
		supervisor.Interrupt()
		code = supervisor.SignalStatus(syscall.SIGINT)
	}
	os.Exit(code)
}
