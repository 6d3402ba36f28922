package cluster

import (
	"github.com/spf13/cobra"

	"github.com/redfence/redfence/cmd/redfence/internal/settings"
)

func newCA() *cobra.Command {
	var secret settings.ClusterSecret
	cmd := &cobra.Command{
		Use:   "ca",
		Short: "Print the CA that follows from the cluster secret",
		Long: `Print the CA certificate (PEM) that follows from the cluster secret. Nodes without --tls-cert-file
issue their own certificates from it, so give it to clients, proxies and Prometheus. It isn't secret.
While the file has two secrets for a rotation, both CAs are printed. A secret of fewer than 32
characters has no CA. The command contacts no node.`,
		Example: "  redfence cluster ca --cluster-secret-file /etc/redfence/cluster-secret >ca.crt",
		Args:    cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			text, err := secret.CAs()
			if err != nil {
				return err
			}
			_, err = cmd.OutOrStdout().Write(text)
			return err
		},
	}
	secret.Bind(cmd)
	return cmd
}
