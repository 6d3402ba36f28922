package operator

import (
	"cmp"
	"net"
	"os"
	"slices"
	"strconv"
	"strings"

	"github.com/redfence/redfence/cmd/redfence/internal/settings"
	"github.com/redfence/redfence/cmd/redfence/internal/terminal"
)

// CommandLine returns another command for the same node, quoted for a shell. It repeats the address, the login and the
// certificates, except for those that the environment has.
func (t *Target) CommandLine(command string, args ...string) string {
	words := append([]string{"redfence"}, strings.Fields(command)...)
	var flags []string
	if !t.urlInEnv && t.Addr != cmp.Or(os.Getenv(settings.AddrVariable), addrDefault) {
		flags = append(flags, "--addr", t.Addr)
	}
	for _, f := range [][2]string{{"cacert", t.files.CA}, {"cert", t.files.Cert}, {"key", t.files.Key}, {"user", t.User}, {"password-file", t.passwordFile}} {
		if f[1] != os.Getenv(settings.VariableOf(f[0])) {
			flags = append(flags, "--"+f[0], f[1])
		}
	}
	if t.DB != 0 {
		flags = append(flags, "--db", strconv.Itoa(t.DB))
	}
	if slices.ContainsFunc(args, func(arg string) bool { return strings.HasPrefix(arg, "-") }) {
		return terminal.ShellLine(slices.Concat(words, flags, []string{"--"}, args))
	}
	return terminal.ShellLine(slices.Concat(words, args, flags))
}

// InDB returns the Target for a CommandLine about another database.
func (t Target) InDB(db int) *Target {
	if env, _ := parseAddr(os.Getenv(settings.AddrVariable)); env.HasDB && env.DB != db {
		t.urlInEnv = false // --db can't override the URL's database
	}
	t.DB = db
	return &t
}

// RedisCLI returns how redis-cli is called for the node and the database.
func (t *Target) RedisCLI() []string {
	words := []string{"redis-cli"}
	network, addr := t.Endpoint()
	host, port, _ := net.SplitHostPort(addr)
	switch {
	case network == "unix":
		words = append(words, "-s", addr)
	case host != "" && host != "127.0.0.1":
		words = append(words, "-h", host, "-p", port)
	case port != "6379":
		words = append(words, "-p", port)
	}
	if t.DB != 0 {
		words = append(words, "-n", strconv.Itoa(t.DB))
	}
	if t.TLS != nil {
		words = append(words, "--tls")
		for _, file := range [][2]string{{"--cacert", t.files.CA}, {"--cert", t.files.Cert}, {"--key", t.files.Key}} {
			if file[1] != "" {
				words = append(words, file[0], file[1])
			}
		}
	}
	if t.User != "" {
		words = append(words, "--user", t.User)
	}
	if t.Password != "" {
		words = append(words, "--askpass")
	}
	return words
}
