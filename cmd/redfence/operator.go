package main

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/redis/go-redis/v9"
	"github.com/redis/go-redis/v9/maintnotifications"
	"github.com/spf13/cobra"

	"github.com/redfence/redfence/fsm"
	"github.com/redfence/redfence/server/secure"
)

// operator connects an operator's command to a node, over its Redis port like every client.
type operator struct {
	addr         string // or several with commas between them
	endpoint     string // IP address and port that connect has chosen among those of addr's host; "" for any
	member       bool   // addr is one node, however many IP addresses it has
	passwordFile string
	user         string // "" for the default one
	password     string
	shown        secure.Files // for nodes with tls://: own certificate and trusted authorities
	tls          *tls.Config  // nil without TLS
	db           int          // database of the locks
	// warn prints the warnings about the password at its first call; nil for an operator without a command.
	warn func(warnings []string)
}

const (
	addrVariable = "REDFENCE_ADDR"
	addrDefault  = "127.0.0.1:6379"
	// operatorTimeout bounds an operator's command, including the election of a leader.
	operatorTimeout = 10 * time.Second
	// nodeTimeout bounds the answer of a node if others can be asked instead.
	nodeTimeout = time.Second
)

// bind adds the flags for address, password and certificates to a command. beforeRun sets them from their variables.
func (o *operator) bind(cmd *cobra.Command) {
	var once sync.Once
	o.warn = func(warnings []string) { once.Do(func() { printWarnings(cmd, warnings) }) }
	cmd.Flags().StringVar(&o.addr, "addr", addrDefault, "shared port of a node, or of several with commas between them: host:port, tls://host:port or unix:/path (environment: "+addrVariable+")")
	for _, f := range []struct {
		field       *string
		name, usage string
	}{
		{&o.shown.CA, "cacert", "authorities, PEM, for the nodes' certificates; without it those of this machine"},
		{&o.shown.Cert, "cert", "certificate for nodes that ask for one, PEM"},
		{&o.shown.Key, "key", "private key of --cert, PEM"},
		{&o.user, "user", "user to log in as; empty for the default one"},
		{&o.passwordFile, "password-file", "file with the password, or set " + passwordVariable},
	} {
		cmd.Flags().StringVar(f.field, f.name, "", f.usage+" (environment: "+variableOf(f.name)+")")
	}
}

// operatorFlags are the flags of bind, which also have variables.
var operatorFlags = []string{"addr", "cacert", "cert", "key", "user", "password-file"}

// bindLocks adds the flags of a command about locks.
func (o *operator) bindLocks(cmd *cobra.Command) {
	o.bind(cmd)
	cmd.Flags().IntVar(&o.db, "db", 0, fmt.Sprintf("database of the locks, 0 to %d", fsm.Databases-1))
}

// checkDB returns an error if there is no such database.
func (o *operator) checkDB() error {
	if o.db < 0 || o.db >= fsm.Databases {
		return usagef("--db %d: there are the databases 0 to %d", o.db, fsm.Databases-1)
	}
	return nil
}

// checkAddr returns an error if the address can't be that of a node.
func (o *operator) checkAddr() error {
	if path, unix := strings.CutPrefix(o.addr, "unix:"); unix {
		if path == "" {
			return errors.New(`"unix:" names no socket`)
		}
		return nil
	}
	addr, _ := secure.Address(o.addr)
	if err := checkAddr(addr); err != nil {
		return err
	}
	if _, port, _ := net.SplitHostPort(addr); strings.Trim(port, "0") == "" {
		return fmt.Errorf("%q: nobody listens on port 0", addr)
	}
	return nil
}

// anyPassword is sent for a user without a password, who is logged in by any. Without one go-redis leaves the login out, and the commands
// would be those of the default user.
const anyPassword = "none"

// readFiles reads the password and the certificates that the flags name.
func (o *operator) readFiles() error {
	var err error
	if o.password, err = readPassword(o.passwordFile, os.LookupEnv); err != nil {
		return err
	}
	if o.warn != nil {
		o.warn(passwordWarnings(o.passwordFile, o.password))
	}
	if o.user != "" && o.password == "" {
		o.password = anyPassword
	}
	if _, secured := secure.Address(o.addr); !secured {
		return nil
	}
	if o.tls, err = secure.Outgoing(o.shown); err != nil {
		return usageError{err}
	}
	return nil
}

// nodes returns the addresses of --addr. Either all or none have tls://.
func (o *operator) nodes() ([]string, error) {
	list := strings.Split(o.addr, ",")
	for i := range list {
		list[i] = strings.TrimSpace(list[i])
	}
	_, first := secure.Address(list[0])
	for _, addr := range list {
		one := operator{addr: addr}
		if err := one.checkAddr(); err != nil {
			return nil, usageError{fmt.Errorf("--addr: %w", err)}
		}
		if _, secured := secure.Address(addr); secured != first {
			return nil, usagef("--addr: all nodes with tls://, or none")
		}
	}
	return list, nil
}

// connect dials the first node that serves, or else the first that answers, and keeps its address. A host name stands for all of its IP
// addresses. The caller closes the client.
func (o *operator) connect(ctx context.Context) (*redis.Client, error) {
	nodes, err := o.nodes()
	if err != nil {
		return nil, err
	}
	if err := o.readFiles(); err != nil {
		return nil, err
	}
	var answering []operator
	for _, o.addr = range nodes {
		endpoints := o.endpoints(ctx)
		if len(nodes) == 1 && len(endpoints) == 1 {
			break
		}
		for _, o.endpoint = range endpoints {
			client := dial(*o)
			if answers(ctx, client) {
				if serves(ctx, client) {
					return client, nil
				}
				answering = append(answering, *o)
			}
			client.Close()
		}
	}
	if o.endpoint = ""; len(answering) > 0 {
		*o = answering[0]
	}
	return dial(*o), nil
}

// endpoints returns the values for endpoint: one for each IP address of addr's host if there are several, and otherwise "" alone.
func (o operator) endpoints(ctx context.Context) []string {
	addr, _ := secure.Address(o.addr)
	host, port, err := net.SplitHostPort(addr)
	if err != nil || o.member || strings.HasPrefix(addr, "unix:") {
		return []string{""}
	}
	ctx, cancel := context.WithTimeout(ctx, operatorTimeout)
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
	ctx, cancel := context.WithTimeout(ctx, nodeTimeout)
	defer cancel()
	err := client.Time(ctx).Err()
	return err == nil || isReply(err) && !cantServe(err)
}

// cantServe reports whether a node has refused a command that another node may execute.
func cantServe(err error) bool {
	return slices.ContainsFunc([]string{"CLUSTERDOWN", "LOADING", "TRYAGAIN", "ERR outcome unknown", "ERR max number of clients"},
		func(prefix string) bool { return strings.HasPrefix(err.Error(), prefix) })
}

// answers reports whether a node answers, be it with an error.
func answers(ctx context.Context, client *redis.Client) bool {
	ctx, cancel := context.WithTimeout(ctx, nodeTimeout)
	defer cancel()
	var said redis.Error
	err := client.Ping(ctx).Err()
	return err == nil || errors.As(err, &said)
}

// dial returns a client that sends no commands of its own and doesn't retry: the operator sees the error
// and decides.
func dial(o operator) *redis.Client {
	muteRedis()
	network, addr := o.place()
	return redis.NewClient(&redis.Options{
		Network: network, Addr: addr, Username: o.user, Password: o.password, DB: o.db, TLSConfig: o.tlsConfig(), Protocol: 3, MaxRetries: -1, DialerRetries: 1, ContextTimeoutEnabled: true,
		DialTimeout: operatorTimeout, ReadTimeout: operatorTimeout, WriteTimeout: operatorTimeout, PoolSize: 1,
		DisableIdentity:          true,
		MaintNotificationsConfig: &maintnotifications.Config{Mode: maintnotifications.ModeDisabled},
	})
}

// place returns the network and the address of the node.
func (o *operator) place() (network, addr string) {
	if path, unix := strings.CutPrefix(o.addr, "unix:"); unix {
		return "unix", path
	}
	addr, _ = secure.Address(o.addr)
	return "tcp", cmp.Or(o.endpoint, addr)
}

// tlsConfig returns the TLS configuration for the node, or nil. The certificate must be valid for the host in addr, not for endpoint.
func (o *operator) tlsConfig() *tls.Config {
	config := o.tls.Clone()
	if config != nil && o.endpoint != "" {
		addr, _ := secure.Address(o.addr)
		config.ServerName, _, _ = net.SplitHostPort(addr)
	}
	return config
}

// muteRedis keeps go-redis from writing to standard error. Nodes may be dialled from several goroutines.
var muteRedis = sync.OnceFunc(func() { redis.SetLogger(silent{}) })

// silent drops the log lines of go-redis, since the caller reports the error.
type silent struct{}

// Printf drops a line.
func (silent) Printf(context.Context, string, ...any) {}

// ask sends one command and returns its reply, within operatorTimeout.
func (o *operator) ask(ctx context.Context, args ...any) (any, error) {
	client, err := o.connect(ctx)
	if err != nil {
		return nil, err
	}
	defer client.Close()
	ctx, cancel := context.WithTimeout(ctx, operatorTimeout)
	defer cancel()
	v, err := client.Do(ctx, args...).Result()
	if err != nil {
		return nil, o.failed(err)
	}
	return v, nil
}

// loginHint says what to do after a refused login.
const loginHint = "Give --user, if it isn't the default one, and the password by " + passwordVariable + " or --password-file"

// isLoginRefused reports whether a node wants another user or password.
func isLoginRefused(err error) bool {
	return strings.HasPrefix(err.Error(), "NOAUTH") || strings.HasPrefix(err.Error(), "WRONGPASS")
}

// failed returns an error of the node that was asked, with its address and what to do.
func (o *operator) failed(err error) error {
	var noTLS tls.RecordHeaderError
	switch {
	case errors.As(err, &noTLS):
		err = errors.New("this port speaks no TLS: leave tls:// away, or give the port that does")
	case errors.Is(err, io.EOF):
		err = errors.New("the connection was closed without an answer, as by a port that speaks TLS or isn't for clients")
	case errors.Is(err, syscall.ECONNREFUSED):
		err = errors.New("connection refused: no node runs there. Start it, or name another by --addr or " + addrVariable)
	case strings.Contains(err.Error(), "HTTP/1."):
		err = errors.New("this is the port for HTTP: give that for clients")
	case errors.Is(err, context.DeadlineExceeded):
		err = fmt.Errorf("no answer within %v: the command may be executed nevertheless", operatorTimeout)
	case isLoginRefused(err):
		err = fmt.Errorf("%w %s", err, loginHint)
	case strings.HasPrefix(err.Error(), "NOPERM"):
		err = fmt.Errorf("%w: log in as another --user, or give this one the right by ACL SETUSER", err)
	case strings.Contains(err.Error(), "without any password configured"):
		err = fmt.Errorf("the node asks for no password: unset %s, and leave --password-file away", passwordVariable)
	case strings.HasSuffix(err.Error(), "is no member of this cluster"):
		err = fmt.Errorf("%w: redfence cluster status lists them", err)
	case strings.Contains(err.Error(), "invalid place"):
		err = errors.New("invalid place: --after takes the place that redfence watch --json shows")
	case strings.HasPrefix(err.Error(), "CLUSTERDOWN"):
		err = fmt.Errorf("%w: redfence cluster status says which nodes are missing", err)
	}
	return fmt.Errorf("%s: %w", o.addr, err)
}
