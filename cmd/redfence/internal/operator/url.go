package operator

import (
	"cmp"
	"os"
	"slices"
	"strings"

	"github.com/spf13/pflag"

	"github.com/redfence/redfence/cmd/redfence/internal/exit"
	"github.com/redfence/redfence/cmd/redfence/internal/settings"
	"github.com/redfence/redfence/fsm"
	"github.com/redfence/redfence/internal/address"
	"github.com/redfence/redfence/internal/redisurl"
)

// parseAddr parses a value of --addr. The addresses in the result have tls:// if the nodes use TLS.
func parseAddr(text string) (redisurl.Cluster, error) {
	c, err := redisurl.Parse(strings.Split(text, ","))
	if err != nil {
		return c, exit.Usagef("--addr: %w", err)
	}
	if slices.ContainsFunc(c.Addrs, func(addr string) bool { return !strings.HasPrefix(addr, "unix:") && address.Port(addr) == 0 }) {
		return c, exit.Usagef("--addr: no node listens on port 0")
	}
	if c.TLS {
		for i := range c.Addrs {
			c.Addrs[i] = "tls://" + c.Addrs[i]
		}
	}
	return c, nil
}

// applyFlags moves the user, password and database of URLs from Addr to their own fields, so that messages can quote Addr. It returns
// a usage error if a URL contradicts another flag. A command without --db ignores the database.
func (t *Target) applyFlags(fs *pflag.FlagSet) error {
	c, err := parseAddr(t.Addr)
	if err != nil {
		return err
	}
	if c.User != "" && t.User != "" && c.User != t.User {
		return exit.Usagef("the URL of --addr and --user (or %s) name different users: remove one", settings.VariableOf("user"))
	}
	if c.HasDB && fs.Lookup("db") != nil {
		if fs.Changed("db") && t.DB != c.DB {
			return exit.Usagef("the URL of --addr has database %d, but --db is %d: remove one", c.DB, t.DB)
		}
		t.DB = c.DB
	}
	if t.DB < 0 || t.DB >= fsm.Databases {
		source := "--db"
		if c.HasDB {
			source = "--addr: database"
		}
		return exit.Usagef("%s %d: expected a database from 0 to %d", source, t.DB, fsm.Databases-1)
	}
	t.urlInEnv = strings.Contains(t.Addr, "@") && strings.Contains(os.Getenv(settings.AddrVariable), t.Addr)
	t.urlHasUser = c.User != ""
	t.Addr, t.User, t.urlPassword = strings.Join(c.Addrs, ","), cmp.Or(t.User, c.User), c.Password
	return nil
}

// readPassword returns the password of the URL, the environment or the password file, or "" if there is none.
func (t *Target) readPassword() (string, error) {
	written, err := settings.ReadPassword("password-file", t.passwordFile, os.LookupEnv)
	if err != nil {
		return "", err
	}
	t.passwordFlaw = written.Flaw
	password := written.Text
	if password != "" && t.urlPassword != "" && password != t.urlPassword {
		source := settings.PasswordVariable
		if t.passwordFile != "" {
			source = "--password-file"
		}
		return "", exit.Usagef("the URL of --addr and %s have different passwords: remove one", source)
	}
	// redis-cli reads redis://password@host as a password. Sent as a user's name, it would end up in the audit log.
	password = cmp.Or(password, t.urlPassword)
	if password == "" && t.urlHasUser {
		return "", exit.Usagef("the URL of --addr has a user but no password: write user:password@host, or :password@host for the default user")
	}
	return password, nil
}
