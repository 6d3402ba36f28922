package settings

import (
	"cmp"
	"errors"
	"os"
	"slices"

	"github.com/spf13/cobra"

	"github.com/redfence/redfence/cmd/redfence/internal/exit"
	"github.com/redfence/redfence/internal/secretcheck"
	"github.com/redfence/redfence/server/secure"
)

// ReadSecrets sets the password and the cluster secrets from their files or from the variables of lookup, or returns a usage error. It reads
// each file once: it may be a pipe.
func (c *Serve) ReadSecrets(lookup func(string) (string, bool)) error {
	var noPassword, noSecrets error
	c.Password, noPassword = c.readPassword(lookup)
	c.ClusterSecrets, noSecrets = c.readClusterSecrets(lookup)
	return cmp.Or(noPassword, noSecrets)
}

// WarnOfChangedSecrets logs each file that no longer has the secrets in use. It skips pipes, which can't be read again.
func (c *Serve) WarnOfChangedSecrets() {
	noVariables := func(string) (string, bool) { return "", false }
	check := func(flag, file string, isSame func() (bool, error)) {
		if _, err := os.Stat(file); file == "" || err == nil && !isFile(file) {
			return
		}
		const ignored = "ignoring a changed file: the node reads it only at startup"
		if same, err := isSame(); err != nil {
			c.Log.Warn(ignored+"; don't restart: the node can't start with it", "setting", flag, "error", err)
		} else if !same {
			c.Log.Warn(ignored, "setting", flag)
		}
	}
	check("--password-file", c.PasswordFile, func() (bool, error) {
		password, err := c.readPassword(noVariables)
		return password == c.Password, err
	})
	check("--cluster-secret-file", c.ClusterSecretFile, func() (bool, error) {
		secrets, err := c.readClusterSecrets(noVariables)
		return slices.Equal(secrets, c.ClusterSecrets), err
	})
}

// Password is a password as it is written. A node refuses one with a flaw. A client tries it, and reports the flaw if the login fails: the
// server may really have that password, and the operator must log in to change it.
type Password struct {
	Text string // "" for none
	Flaw error  // with the source; nil for none
}

// ReadPassword returns the password from the environment, else the first line of the file that a flag names.
func ReadPassword(flag, file string, lookup func(string) (string, bool)) (Password, error) {
	text, err := readSecret(flag, file, PasswordVariable, lookup)
	var p Password
	switch {
	case err != nil:
		return p, err
	case file != "":
		p.Text, p.Flaw = secretcheck.PasswordFile(text)
	case text != "":
		p = Password{Text: text, Flaw: secretcheck.Password(text)}
	}
	if p.Flaw != nil {
		p.Flaw = exit.Usagef("%s: %w", sourceOf(flag, file, PasswordVariable), p.Flaw)
	}
	if p.Text == "" {
		return Password{}, p.Flaw // an empty first line leaves nothing to try
	}
	return p, nil
}

func (c *Serve) readPassword(lookup func(string) (string, bool)) (string, error) {
	p, err := ReadPassword("password-file", c.PasswordFile, lookup)
	return p.Text, cmp.Or(err, p.Flaw)
}

func (c *Serve) readClusterSecrets(lookup func(string) (string, bool)) ([]string, error) {
	secrets, err := readClusterSecrets(c.ClusterSecretFile, lookup)
	if err == nil && secrets == nil && c.ClusterSecretOptional {
		return nil, exit.Usagef("--cluster-secret-optional needs --%s or %s", ClusterSecretFlag, ClusterSecretVariable)
	}
	return secrets, err
}

// ClusterSecretFlag names the file with the cluster secrets.
const ClusterSecretFlag = "cluster-secret-file"

// ClusterSecret is the cluster secret of an operator's command.
type ClusterSecret struct{ file string }

// Bind adds ClusterSecretFlag to a command.
func (s *ClusterSecret) Bind(cmd *cobra.Command) {
	cmd.Flags().StringVar(&s.file, ClusterSecretFlag, "",
		"file with the cluster secret, or set "+ClusterSecretVariable+" (environment: "+VariableOf(ClusterSecretFlag)+")")
	UseVariables(cmd, append(variablesOf(cmd), ClusterSecretVariable)...)
}

// IsArgument reports whether the command line names a file, and not only the environment.
func (s *ClusterSecret) IsArgument() bool {
	return s.file != "" && s.file != os.Getenv(VariableOf(ClusterSecretFlag))
}

// Read returns the secrets, none if neither the flag nor a variable is set.
func (s *ClusterSecret) Read() ([]string, error) { return readClusterSecrets(s.path(), os.LookupEnv) }

func (s *ClusterSecret) path() string {
	return cmp.Or(s.file, os.Getenv(VariableOf(ClusterSecretFlag)))
}

// ErrNoClusterSecret is the error of CAs if neither the flag nor a variable is set.
var ErrNoClusterSecret = errors.New("no cluster secret: set --" + ClusterSecretFlag + " or " + ClusterSecretVariable)

// CAs returns the certificates of the secrets' CAs in PEM, or a usage error. During a rotation it leaves out a secret that is too short
// for a CA, since no node has issued a certificate from it.
func (s *ClusterSecret) CAs() (text []byte, err error) {
	secrets, err := s.Read()
	if err != nil {
		return nil, err
	}
	if len(secrets) == 0 {
		return nil, exit.Usagef("%w", ErrNoClusterSecret)
	}
	for _, secret := range secrets {
		if secretcheck.ForCA(secret) != nil {
			continue
		}
		ca, err := secure.NewAuthority(secret)
		if err != nil {
			return nil, exit.Usagef("%w", err)
		}
		text = append(text, ca.PEM()...)
	}
	if text == nil {
		return nil, exit.Usagef("%s: %w", sourceOf(ClusterSecretFlag, s.path(), ClusterSecretVariable), secretcheck.ForCA(secrets[0]))
	}
	return text, nil
}

// readClusterSecrets returns the cluster secrets from the environment or the file, none if neither is set. The first one is this
// node's own, and a second one is accepted, too.
func readClusterSecrets(file string, lookup func(string) (string, bool)) ([]string, error) {
	text, err := readSecret(ClusterSecretFlag, file, ClusterSecretVariable, lookup)
	switch {
	case err != nil:
		return nil, err
	case text == "" && file == "":
		return nil, nil
	}
	secrets, err := secretcheck.ClusterSecretFile(text)
	if err != nil {
		return nil, exit.Usagef("%s: %w", sourceOf(ClusterSecretFlag, file, ClusterSecretVariable), err)
	}
	return secrets, nil
}

// readSecret returns the text of a file, or without one the value of a variable, "" if neither is set.
func readSecret(flag, file, variable string, lookup func(string) (string, bool)) (string, error) {
	fromEnv, inEnv := lookup(variable)
	switch {
	case file == "" && inEnv && fromEnv == "":
		return "", exit.Usagef("%s is set but empty: unset it, or give it a value", variable)
	case file == "":
		return fromEnv, nil
	case fromEnv != "":
		return "", exit.Usagef("both --%s and %s are set: remove one", flag, variable)
	}
	data, err := secure.ReadText(file)
	if err != nil {
		return "", exit.Usagef("--%s: %w", flag, err)
	}
	return string(data), nil
}

// sourceOf names the file of a secret, or without one its variable.
func sourceOf(flag, file, variable string) string {
	if file == "" {
		return variable
	}
	return "--" + flag + " " + file
}

func isFile(path string) bool {
	info, err := os.Stat(path)
	return err == nil && info.Mode().IsRegular()
}
