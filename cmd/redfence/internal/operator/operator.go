// Package operator connects an operator's command to a cluster, over the shared port like every client. It chooses the first node of --addr
// that serves, never retries a write, and turns errors into messages with a remedy.
package operator

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"strings"
	"sync"
	"time"

	"github.com/redis/go-redis/v9"
	"github.com/redis/go-redis/v9/maintnotifications"
	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/redfence/redfence/cmd/redfence/internal/exit"
	"github.com/redfence/redfence/cmd/redfence/internal/settings"
	"github.com/redfence/redfence/fsm"
	"github.com/redfence/redfence/internal/address"
	"github.com/redfence/redfence/internal/sleep"
	"github.com/redfence/redfence/server/secure"
)

// Target is the nodes that a command may ask, and its credentials. Connect narrows it to one node, so a caller that connects more than once
// uses a copy each time.
type Target struct {
	Addr     string      // or several, separated by commas
	User     string      // "" for the default one
	Password string      // set by ReadCredentials
	TLS      *tls.Config // likewise; nil without TLS
	DB       int         // database of the locks

	endpoint     string // IP address and port that Connect has chosen among those of Addr's host; "" for any
	member       bool   // Addr is one node, however many IP addresses it has
	urlPassword  string // from a URL in --addr
	urlHasUser   bool
	urlInEnv     bool // the credentials are those of a URL in the environment
	passwordFile string
	files        secure.Files // for nodes with tls://: the client's certificate and the trusted CAs
	passwordFlaw error        // a possible cause of a refused login
	noSecretCA   error        // why the cluster secret in the environment gives no CA
}

const (
	addrDefault = "127.0.0.1:6379"
	// Timeout bounds an operator's command, including the election of a leader.
	Timeout = 10 * time.Second
	// NodeTimeout bounds the reply of a node if others can be asked instead.
	NodeTimeout = time.Second
	// pollInterval is the time between two requests of a command that waits.
	pollInterval = 250 * time.Millisecond
)

// Bind adds the flags for address, password and certificates to a command, with their variables, and sets its PreRunE. Call it before the
// command gets other flags.
func (t *Target) Bind(cmd *cobra.Command) {
	settings.InGroup(cmd.Flags(), settings.GroupConnection, func(fs *pflag.FlagSet) {
		for _, f := range []struct {
			field              *string
			name, value, usage string
		}{
			{&t.Addr, "addr", addrDefault, "shared port of a node, or a comma-separated list: host[:port], tls://host[:port], unix:/path, or " +
				"redis://[user:password@]host[:port][/db] (rediss:// for TLS). Put a URL with a password into the variable, since ps shows arguments"},
			{&t.User, "user", "", "user to log in as; empty for the default user"},
			{&t.passwordFile, "password-file", "", "file with the password, or set " + settings.PasswordVariable},
			{&t.files.CA, "cacert", "", "CA certificates (PEM) that verify the nodes; empty for the system's, and that of " + settings.ClusterSecretVariable},
			{&t.files.Cert, "cert", "", "client certificate (PEM) for mTLS"},
			{&t.files.Key, "key", "", "private key (PEM) of --cert"},
		} {
			fs.StringVar(f.field, f.name, f.value, f.usage+" (environment: "+settings.VariableOf(f.name)+")")
		}
	})
	settings.UseVariables(cmd, settings.PasswordVariable)
	cmd.PreRunE = func(cmd *cobra.Command, _ []string) error { return t.applyFlags(cmd.Flags()) }
}

// BindLocks is Bind for a command about locks, which also has --db.
func (t *Target) BindLocks(cmd *cobra.Command) {
	t.Bind(cmd)
	settings.InGroup(cmd.Flags(), settings.GroupConnection, func(fs *pflag.FlagSet) {
		fs.IntVar(&t.DB, "db", 0, fmt.Sprintf("database of the locks, 0 to %d", fsm.Databases-1))
	})
}

// Member returns the Target of one node, with the same credentials.
func (t Target) Member(addr string) *Target {
	t.Addr, t.member = addr, true
	return &t
}

// anyPassword is sent for a user without a password, for which any password is valid. Without one go-redis leaves the login out, and the commands
// would be those of the default user.
const anyPassword = "none"

// ReadCredentials reads the password and the certificates that the flags name.
func (t *Target) ReadCredentials() error {
	var err error
	t.Password, err = t.readPassword()
	if err != nil {
		return err
	}
	if t.User != "" && t.Password == "" {
		t.Password = anyPassword
	}
	if !address.HasTLS(t.Addr) {
		return nil
	}
	t.TLS, err = secure.Outgoing(t.files)
	if err != nil {
		return exit.Usagef("%w", err)
	}
	if t.files.CA == "" {
		t.TLS.RootCAs, t.noSecretCA = rootsOfSecret()
	}
	return nil
}

// rootsOfSecret returns the system's CAs and those of the cluster secret in the environment, so that commands in a node's container need
// no file. It returns nil without such a secret, and an error if the secret gives no CA. The system's CAs may then still verify the nodes.
var rootsOfSecret = sync.OnceValues(func() (*x509.CertPool, error) {
	text, err := new(settings.ClusterSecret).CAs()
	if errors.Is(err, settings.ErrNoClusterSecret) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	roots, err := x509.SystemCertPool()
	if err != nil {
		roots = x509.NewCertPool()
	}
	roots.AppendCertsFromPEM(text)
	return roots, nil
})

// Connect dials the first node that serves, or else the first that answers, and keeps its address. A host name stands for all of its IP
// addresses. The caller closes the client.
func (t *Target) Connect(ctx context.Context) (*redis.Client, error) {
	nodes, err := parseAddr(t.Addr)
	if err != nil {
		return nil, err
	}
	if err := t.ReadCredentials(); err != nil {
		return nil, err
	}
	var answering []Target
	for _, t.Addr = range nodes.Addrs {
		endpoints := t.endpoints(ctx)
		if len(nodes.Addrs) == 1 && len(endpoints) == 1 {
			break
		}
		for _, t.endpoint = range endpoints {
			client := dial(*t)
			if Answers(ctx, client) {
				if serves(ctx, client) {
					return client, nil
				}
				answering = append(answering, *t)
			}
			client.Close()
		}
	}
	t.endpoint = ""
	if len(answering) > 0 {
		*t = answering[0]
	}
	return dial(*t), nil
}

// endpoints returns the values for endpoint: one for each IP address of Addr's host if there are several, and otherwise "" alone.
func (t Target) endpoints(ctx context.Context) []string {
	addr := address.Plain(t.Addr)
	host, port, err := net.SplitHostPort(addr)
	if err != nil || t.member || strings.HasPrefix(addr, "unix:") {
		return []string{""}
	}
	ctx, cancel := context.WithTimeout(ctx, Timeout)
	defer cancel()
	ips, _ := lookupHost(ctx, host) // the dial reports an error
	if len(ips) < 2 {
		return []string{""}
	}
	for i, ip := range ips {
		ips[i] = net.JoinHostPort(ip, port)
	}
	return ips
}

// lookupHost resolves a host name. Tests replace it.
var lookupHost = net.DefaultResolver.LookupHost

// serves reports whether a node answers a command that needs a quorum, be it with a refusal of the user.
func serves(ctx context.Context, client *redis.Client) bool {
	ctx, cancel := context.WithTimeout(ctx, NodeTimeout)
	defer cancel()
	err := client.Time(ctx).Err()
	return err == nil || isReply(err) && !CantServe(err)
}

// Answers reports whether a node answers, be it with an error.
func Answers(ctx context.Context, client *redis.Client) bool {
	ctx, cancel := context.WithTimeout(ctx, NodeTimeout)
	defer cancel()
	err := client.Ping(ctx).Err()
	return err == nil || isReply(err)
}

// dial returns a client that sends no commands of its own and doesn't retry: the operator sees the error
// and decides.
func dial(t Target) *redis.Client {
	MuteRedis()
	network, addr := t.Endpoint()
	return redis.NewClient(&redis.Options{
		Network: network, Addr: addr, Username: t.User, Password: t.Password, DB: t.DB, TLSConfig: t.tlsConfig(), Protocol: 3, MaxRetries: -1, DialerRetries: 1, ContextTimeoutEnabled: true,
		DialTimeout: Timeout, ReadTimeout: Timeout, WriteTimeout: Timeout, PoolSize: 1,
		DisableIdentity:          true,
		MaintNotificationsConfig: &maintnotifications.Config{Mode: maintnotifications.ModeDisabled},
	})
}

// Endpoint returns the network and the address of the node.
func (t *Target) Endpoint() (network, addr string) {
	if path, unix := strings.CutPrefix(t.Addr, "unix:"); unix {
		return "unix", path
	}
	return "tcp", cmp.Or(t.endpoint, address.Plain(t.Addr))
}

// tlsConfig returns the TLS configuration for the node, or nil. The certificate must be valid for the host in Addr, not for endpoint.
func (t *Target) tlsConfig() *tls.Config {
	config := t.TLS.Clone()
	if config != nil && t.endpoint != "" {
		config.ServerName = address.Host(t.Addr)
	}
	return config
}

// MuteRedis keeps go-redis from writing to standard error. Nodes may be dialled from several goroutines.
var MuteRedis = sync.OnceFunc(func() { redis.SetLogger(silent{}) })

// silent drops the log lines of go-redis, since the caller reports the error.
type silent struct{}

// Printf drops a line.
func (silent) Printf(context.Context, string, ...any) {}

// Do sends one command and returns its reply, within Timeout.
func (t *Target) Do(ctx context.Context, args ...any) (any, error) {
	return t.DoWithin(ctx, Timeout, args...)
}

// DoWithin is Do with another timeout.
func (t *Target) DoWithin(ctx context.Context, timeout time.Duration, args ...any) (any, error) {
	client, err := t.Connect(ctx)
	if err != nil {
		return nil, err
	}
	defer client.Close()
	return t.send(ctx, client, timeout, args...)
}

// send is DoWithin for a client of Connect.
func (t *Target) send(ctx context.Context, client *redis.Client, timeout time.Duration, args ...any) (any, error) {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	cmd := redis.NewCmd(ctx, args...)
	if err := interruptible(ctx, client, func() error { return client.WithTimeout(timeout).Process(ctx, cmd) }); err != nil {
		return nil, t.explain(err, timeout)
	}
	return cmd.Val(), nil
}

// Dial opens a plain connection to the node that Connect chooses, for commands that go-redis can't send. The caller logs in and closes it.
func (t *Target) Dial(ctx context.Context) (net.Conn, error) {
	client, err := t.Connect(ctx)
	if err != nil {
		return nil, err
	}
	client.Close()
	dialer := &net.Dialer{Timeout: Timeout}
	dial := dialer.DialContext
	if t.TLS != nil {
		dial = (&tls.Dialer{NetDialer: dialer, Config: t.tlsConfig()}).DialContext
	}
	network, addr := t.Endpoint()
	conn, err := dial(ctx, network, addr)
	if err != nil {
		return nil, t.Explain(err)
	}
	return conn, nil
}

// Pause waits for the time between two requests. It returns an error if ctx ends.
func Pause(ctx context.Context) error {
	sleep.For(pollInterval, ctx.Done())
	return context.Cause(ctx)
}
