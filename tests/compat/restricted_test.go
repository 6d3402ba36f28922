package compat_test

import (
	"context"
	"net/url"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/redfence/redfence/fsm/acl"
	"github.com/redfence/redfence/server/secure/securetest"
	"github.com/redfence/redfence/tests/freeport"
	"github.com/redfence/redfence/tests/internal/process"
)

const (
	// ownNames is the access of a library that stores a lock under its own name.
	ownNames = "~" + namePrefix + "*"
	// The default user has another password, so a driver that leaves out the user name can't log in by chance.
	userPassword    = "secret"
	defaultPassword = "another"
	trustStorePass  = "changeit"
)

// startRestricted starts a node that only its libraries' users can log in to, and returns the addresses of its port for TLS and of the other. The
// drivers trust its certificate as they trust those of any server: by what the environment says of authorities.
func startRestricted(t *testing.T) string {
	n, address, ca := startTLS(t)
	trust(t, ca)
	defineUsers(t, n)
	return "rediss://" + address + "," + urls(n.Client)
}

// startTLS starts a node that also listens for TLS. It returns the address of that port and the file of the CA.
func startTLS(t *testing.T) (n *process.Node, address, caFile string) {
	ca, err := securetest.New(t.TempDir(), "ca")
	if err != nil {
		t.Fatal(err)
	}
	files, err := ca.Issue("node", time.Hour)
	if err != nil {
		t.Fatal(err)
	}
	c := process.New(t, 1, "--tls-cert-file", files.Cert, "--tls-key-file", files.Key, "--audit-log", "stderr")
	n, address = c.Nodes[0], freeport.Addrs(t, 1)[0]
	n.Args = append(n.Args, "--listen", n.Client+",tls://"+address)
	n.Start()
	c.Ready()
	return n, address, ca.File
}

// trust makes all programs that the test starts trust an authority.
func trust(t *testing.T, authority string) {
	t.Setenv("SSL_CERT_FILE", authority)
	t.Setenv("NODE_EXTRA_CA_CERTS", authority)
	if havePrograms("keytool") == nil { // without it there is no Java either
		t.Setenv("JAVA_TOOL_OPTIONS", "-Djavax.net.ssl.trustStore="+trustStore(t, authority)+" -Djavax.net.ssl.trustStorePassword="+trustStorePass)
	}
}

// trustStore returns the path of a new Java trust store that holds the CA.
func trustStore(t *testing.T, authority string) string {
	store := filepath.Join(t.TempDir(), "trusted.p12")
	out, err := exec.Command("keytool", "-importcert", "-noprompt", "-alias", "ca", "-file", authority,
		"-keystore", store, "-storetype", "PKCS12", "-storepass", trustStorePass).CombinedOutput()
	if err != nil {
		t.Fatalf("keytool: %v\n%s", err, out)
	}
	return store
}

// defineUsers gives every library a user of its own. The default user comes last, since this connection is its own: it is off, or has the
// rights of the libraries whose drivers send no user name.
func defineUsers(t *testing.T, n *process.Node) {
	defineObserver(t, n)
	byDefault := []any{"reset"}
	for _, chain := range toolchains {
		for i := range chain.libraries {
			switch l := &chain.libraries[i]; {
			case l.NoUser:
				byDefault = append(byDefault, l.rules()...)
			default:
				setUser(t, n, l.slug(), append([]any{"reset"}, l.rules()...))
			}
		}
	}
	setUser(t, n, acl.Default, byDefault)
}

func setUser(t *testing.T, n *process.Node, name string, rules []any) {
	t.Helper()
	if err := n.Redis().Do(context.Background(), append([]any{"ACL", "SETUSER", name}, rules...)...).Err(); err != nil {
		t.Fatalf("ACL SETUSER %s %v: %v", name, rules, err)
	}
}

// rules are what the library's user may do, in the syntax of ACL SETUSER.
func (l *library) rules() []any {
	rules := []any{"on", ">" + l.password(), "+@lock"}
	for _, rule := range strings.Fields(l.access()) {
		rules = append(rules, rule)
	}
	return rules
}

func (l *library) password() string {
	if l.NoUser {
		return defaultPassword
	}
	return userPassword
}

func (l *library) access() string {
	if l.Access == "" {
		return ownNames
	}
	return l.Access
}

// logIn returns the URL, of those that startRestricted has returned, that the library can use, with its user and password.
func (l *library) logIn(t *testing.T, servers string) string {
	overTLS, plain, _ := strings.Cut(servers, ",")
	if l.NoTLS != "" {
		overTLS = plain
	}
	u, err := url.Parse(overTLS)
	if err != nil {
		t.Fatal(err)
	}
	name := l.slug()
	if l.NoUser {
		name = ""
	}
	u.User = url.UserPassword(name, l.password())
	return u.String()
}
