package migrate

import (
	"cmp"
	"crypto/tls"
	"crypto/x509"
	"os"
	"strings"

	"github.com/spf13/pflag"

	"github.com/redfence/redfence/cmd/redfence/internal/exit"
	"github.com/redfence/redfence/cmd/redfence/internal/settings"
	"github.com/redfence/redfence/internal/redisurl"
	"github.com/redfence/redfence/server/secure"
)

// endpoint is the address and the credentials of the source or the target.
type endpoint struct {
	flag, role        string // "from" and "source", or "to" and "target"
	url, passwordFile string
	serverName        string
	files             secure.Files

	// read sets the rest.
	redisurl.Login
	commonUser   string // of --user, if the URL has no credentials
	passwordFlaw error  // a possible cause of a refused login
	addr         string
	tls          *tls.Config
}

func (e *endpoint) bind(fs *pflag.FlagSet) {
	add := func(field *string, suffix, usage string) {
		fs.StringVar(field, e.flag+suffix, "", usage+" (environment: "+settings.VariableOf(e.flag+suffix)+")")
	}
	add(&e.url, "", "the "+e.role+": redis://[user:password@]host[:port][/db] (rediss:// for TLS), host[:port] or unix:/path")
	add(&e.passwordFile, "-password-file", "file with the "+e.role+"'s password; without a password here or in the URL, "+settings.PasswordVariable+" is used")
	add(&e.files.CA, "-cacert", "CA certificates (PEM) that verify the "+e.role+"; empty for the system's")
	add(&e.serverName, "-server-name", "`name` in the "+e.role+"'s certificate, if that is not its host; the common name counts if there is no other")
	add(&e.files.Cert, "-cert", "client certificate (PEM) for mTLS")
	add(&e.files.Key, "-key", "private key (PEM) of --"+e.flag+"-cert")
}

// read parses the URL, and reads the password and the certificates. It returns a usage error.
func (e *endpoint) read(user string) error {
	if e.url == "" {
		return exit.Usagef("missing --%s: see redfence migrate --help", e.flag)
	}
	c, err := redisurl.Parse(strings.Split(e.url, ","))
	switch {
	case err != nil:
		return exit.Usagef("--%s: %w", e.flag, err)
	case len(c.Addrs) > 1:
		return exit.Usagef("--%s takes one address: migrate one master at a time", e.flag)
	case c.Password != "" && e.passwordFile != "":
		return exit.Usagef("both the URL of --%s and --%[1]s-password-file have a password: remove one", e.flag)
	case !c.TLS && cmp.Or(e.files.CA, e.files.Cert, e.files.Key, e.serverName) != "":
		return exit.Usagef("--%s has certificate options, but its URL doesn't use TLS: write rediss://", e.flag)
	}
	e.addr, e.Login = c.Addrs[0], c.Login
	if e.Password == "" {
		var written settings.Password
		written, err = settings.ReadPassword(e.flag+"-password-file", e.passwordFile, func(name string) (string, bool) {
			if e.passwordFile != "" {
				return "", false
			}
			return os.LookupEnv(name)
		})
		e.Password = written.Text
		e.passwordFlaw = written.Flaw
		if e.User == "" && e.Password != "" {
			e.commonUser = user
		}
	}
	if err == nil && c.TLS {
		e.tls, err = e.configureTLS()
	}
	if err != nil {
		return exit.Usagef("%s: %w", e.role, err)
	}
	if e.User != "" && e.Password == "" {
		return exit.Usagef("the URL of --%s has a user but no password: write user:password@host, or :password@host for the default user", e.flag)
	}
	return nil
}

// configureTLS reads the certificates. With serverName it also accepts a certificate that has only a common name, like those of Redis's
// gen-test-certs.sh. Go's own verification never does.
func (e *endpoint) configureTLS() (*tls.Config, error) {
	c, err := secure.Outgoing(e.files)
	if err != nil || e.serverName == "" {
		return c, err
	}
	c.ServerName, c.InsecureSkipVerify = e.serverName, true // VerifyConnection takes its place
	c.VerifyConnection = func(state tls.ConnectionState) error {
		leaf := state.PeerCertificates[0]
		o := x509.VerifyOptions{DNSName: c.ServerName, Roots: c.RootCAs, Intermediates: x509.NewCertPool()}
		for _, cert := range state.PeerCertificates[1:] {
			o.Intermediates.AddCert(cert)
		}
		if len(leaf.DNSNames)+len(leaf.IPAddresses) == 0 && strings.EqualFold(leaf.Subject.CommonName, c.ServerName) {
			o.DNSName = ""
		}
		_, err := leaf.Verify(o)
		return err
	}
	return c, nil
}
