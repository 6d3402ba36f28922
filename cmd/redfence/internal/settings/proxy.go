package settings

import (
	"os"
	"slices"
	"strings"

	"github.com/spf13/pflag"

	"github.com/redfence/redfence/cmd/redfence/internal/exit"
	"github.com/redfence/redfence/fsm"
	"github.com/redfence/redfence/internal/address"
	"github.com/redfence/redfence/internal/redisurl"
	"github.com/redfence/redfence/server/proxy"
	"github.com/redfence/redfence/server/secure"
)

// Proxy has the settings of `redfence proxy`. Each is a flag, a REDFENCE_* variable and a key of the file, as for Serve.
type Proxy struct {
	Addr                      string
	Listen, Seats, HTTPListen []string
	UnixSocket                string
	Insecure                  bool
	TLS                       secure.Files // of the proxy's own ports
	NodeTLS                   secure.Files // towards the nodes
	MaxClients                int
	LogFormat, LogLevel       string

	// Nodes is set by Validate.
	Nodes redisurl.Cluster
}

// NewProxy returns the default settings, and adds a flag for each of them to fs.
func NewProxy(fs *pflag.FlagSet) *Proxy {
	c := &Proxy{Listen: []string{"127.0.0.1:6379"}, MaxClients: proxy.DefaultMaxClients, LogFormat: "text", LogLevel: "info"}
	InGroup(fs, groupCluster, func(fs *pflag.FlagSet) {
		fs.StringVar(&c.Addr, "addr", "", "shared ports of the nodes, the preferred one first: host[:port], tls://host[:port] or unix:/path. "+
			"A name stands for all of its addresses")
		fs.StringVar(&c.NodeTLS.CA, "cacert", "", "CA certificates (PEM) that verify the nodes, reloaded when they change; empty for the system's")
		fs.StringVar(&c.NodeTLS.Cert, "cert", "", "client certificate (PEM) for mTLS. All clients share it, so only local ones are accepted")
		fs.StringVar(&c.NodeTLS.Key, "key", "", "private key (PEM) of --cert")
	})
	InGroup(fs, groupClients, func(fs *pflag.FlagSet) {
		fs.Var((*AddrList)(&c.Listen), "listen", "addresses for Redis clients, or none. Here and for --seats and --http-listen, "+
			"tls://host:port enables TLS, and 127.0.0.1 or localhost includes ::1")
		fs.StringVar(&c.UnixSocket, "unix-socket", "", "path of a Unix socket that serves like --listen; empty for none. "+
			"All local users may open it; with --cert, the umask decides")
		fs.Var((*AddrList)(&c.Seats), "seats", "addresses for Redlock clients, one for each seat of the cluster, seat 1 first; or none")
		fs.IntVar(&c.MaxClients, "maxclients", c.MaxClients, "maximum number of client connections, 1 to 1000000")
		fs.BoolVar(&c.Insecure, "insecure", false, "start even if other machines can use a port without TLS; only for isolated networks")
	})
	InGroup(fs, groupTLS, func(fs *pflag.FlagSet) {
		fs.StringVar(&c.TLS.Cert, "tls-cert-file", "", "certificate (PEM) for the proxy's addresses with tls://; reloaded when it changes")
		fs.StringVar(&c.TLS.Key, "tls-key-file", "", "private key (PEM) of --tls-cert-file, without a passphrase")
		fs.StringVar(&c.TLS.CA, "tls-client-ca-file", "", "CA certificates (PEM) of which clients with TLS must present one; it logs in no user")
	})
	InGroup(fs, groupMonitor, func(fs *pflag.FlagSet) {
		fs.Var((*AddrList)(&c.HTTPListen), "http-listen", "addresses for /metrics, /healthz and /readyz, or none")
		fs.Var(Choice(&c.LogFormat, "text", "json"), "log-format", "format of the log on standard error: text or json")
		fs.Var(Choice(&c.LogLevel, "debug", "info", "warn", "error"), "log-level", "debug, info, warn or error")
	})
	AddReaders(fs)
	return c
}

// LoadProxy is Load for the proxy. The defaults of a package or an image are those of a node, and don't apply.
func LoadProxy(fs *pflag.FlagSet, file string) error {
	return Load(fs, file, func(name string) (string, bool) {
		value, set := os.LookupEnv(name)
		return value, set && !strings.HasPrefix(name, DefaultVariableOf(""))
	})
}

// Validate sets Nodes. It returns a usage error that names the flag if a setting can't be used.
func (c *Proxy) Validate() (err error) {
	if c.Addr == "" {
		return exit.Usagef("--addr is required: the shared ports of the nodes, as in --addr node1:6379,node2:6379,node3:6379")
	}
	c.Nodes, err = redisurl.Parse(strings.Split(c.Addr, ","))
	if err != nil {
		return exit.Usagef("--addr: %w", err)
	}
	own := slices.Concat(c.Listen, c.Seats)
	for _, addr := range c.Nodes.Addrs {
		isOwn := func(listen string) bool { return address.Plain(listen) == addr }
		switch {
		case !strings.HasPrefix(addr, "unix:") && address.Port(addr) == 0:
			return exit.Usagef("--addr: no node listens on port 0")
		case slices.ContainsFunc(own, isOwn) || addr == "unix:"+c.UnixSocket:
			return exit.Usagef("--addr %s is an address of the proxy itself: give the proxy another one by --listen", addr)
		}
	}
	switch {
	case c.Nodes.User != "" || c.Nodes.Password != "" || c.Nodes.DB != 0:
		return exit.Usagef("--addr has a user, a password or a database, but the proxy has none of its own: give them to its clients")
	case len(own) == 0 && c.UnixSocket == "":
		return exit.Usagef("no port for clients: set --listen, --seats or --unix-socket")
	case len(c.Seats) > fsm.SeatsMax:
		return exit.Usagef("--seats has %d addresses, at most %d", len(c.Seats), fsm.SeatsMax)
	case c.MaxClients < 1 || c.MaxClients > 1_000_000:
		return exit.Usagef("--maxclients %d: expected 1 to 1000000", c.MaxClients)
	}
	return c.checkTLS(own)
}

// checkTLS checks the certificates' flags, and the ports that other machines can use.
func (c *Proxy) checkTLS(own []string) error {
	switch serves := slices.ContainsFunc(slices.Concat(own, c.HTTPListen), address.HasTLS); {
	case serves && (c.TLS.Cert == "" || c.TLS.Key == ""):
		return exit.Usagef("an address with tls:// to listen on needs --tls-cert-file and --tls-key-file")
	case !serves && c.TLS != secure.Files{}:
		return exit.Usagef("--tls-cert-file, --tls-key-file and --tls-client-ca-file are for addresses with tls:// to listen on; " +
			"for TLS to the nodes, use --cacert, --cert and --key")
	case !c.Nodes.TLS && c.NodeTLS != secure.Files{}:
		return exit.Usagef("--cacert, --cert and --key need tls:// before each address of --addr")
	}
	for _, addr := range own {
		switch {
		case !address.IsExternal(addr):
		case c.NodeTLS.Cert != "":
			return exit.Usagef("%s is open to other machines, which could log in with the certificate of --cert: listen on 127.0.0.1 "+
				"or a Unix socket", addr)
		case !address.HasTLS(addr) && !c.Insecure:
			return exit.Usagef("%s is open to other machines, and has no TLS: listen on 127.0.0.1 or with tls://; or give --insecure if "+
				"only trusted hosts can reach the proxy", addr)
		}
	}
	return nil
}
