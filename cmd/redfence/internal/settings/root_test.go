package settings_test

import (
	"github.com/spf13/cobra"

	"github.com/redfence/redfence/cmd/redfence/internal/cli"
	"github.com/redfence/redfence/cmd/redfence/internal/settings"
)

// The tests of this package check the flags of all commands, which import it.
func init() { settings.NewRoot = func() *cobra.Command { return cli.NewRoot("test") } }
