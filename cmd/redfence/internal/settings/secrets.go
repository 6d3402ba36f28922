package settings

import (
	"cmp"
	"fmt"
	"os"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/spf13/cobra"

	"github.com/redfence/redfence/cmd/redfence/internal/exit"
	"github.com/redfence/redfence/server/node"
	"github.com/redfence/redfence/server/secure"
)

// ReadSecrets sets the password and the cluster secrets from their files or from the variables of lookup, and returns the warnings about
// them. It reads each file once: it may be a pipe.
func (c *Serve) ReadSecrets(lookup func(string) (string, bool)) (warnings []string, err error) {
	var noPassword, noSecrets error
	c.Password, noPassword = ReadPassword(c.PasswordFile, lookup)
	c.ClusterSecrets, noSecrets = c.readClusterSecrets(lookup)
	warnings = append(PasswordWarnings(c.PasswordFile, c.Password), clusterSecretWarnings(c.ClusterSecretFile, c.ClusterSecrets)...)
	return warnings, cmp.Or(noPassword, noSecrets)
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
		password, err := ReadPassword(c.PasswordFile, noVariables)
		return password == c.Password, err
	})
	check("--cluster-secret-file", c.ClusterSecretFile, func() (bool, error) {
		secrets, err := c.readClusterSecrets(noVariables)
		return slices.Equal(secrets, c.ClusterSecrets), err
	})
}

// ReadPassword returns the password from the environment, else the first line of the file.
func ReadPassword(file string, lookup func(string) (string, bool)) (string, error) {
	text, err := readSecret("password-file", file, PasswordVariable, lookup)
	if err != nil || file == "" {
		return text, err
	}
	password, _, _ := strings.Cut(text, "\n")
	password = strings.TrimSuffix(password, "\r")
	if password == "" {
		return "", exit.Usagef("--password-file %s: the first line is empty", file)
	}
	return password, nil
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
func (s *ClusterSecret) Read() ([]string, error) {
	return readClusterSecrets(cmp.Or(s.file, os.Getenv(VariableOf(ClusterSecretFlag))), os.LookupEnv)
}

// CAs returns the certificates of the secrets' CAs in PEM, or a usage error.
func (s *ClusterSecret) CAs() (text []byte, err error) {
	secrets, err := s.Read()
	if err == nil && len(secrets) == 0 {
		err = exit.Usagef("no cluster secret: set --%s or %s", ClusterSecretFlag, ClusterSecretVariable)
	}
	for _, secret := range secrets {
		ca, err := secure.NewAuthority(secret)
		if err != nil {
			return nil, exit.Usagef("%w", err)
		}
		text = append(text, ca.PEM()...)
	}
	return text, err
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
	source := sourceOf(ClusterSecretFlag, file, ClusterSecretVariable)
	var secrets []string
	for _, line := range strings.Split(text, "\n") {
		line = strings.TrimSpace(line)
		if line != "" {
			secrets = append(secrets, line)
		}
	}
	const remedy = "generate one with openssl rand -hex 32, and use it on all nodes"
	switch {
	case len(secrets) == 0:
		return nil, exit.Usagef("%s has no secret: %s", source, remedy)
	case len(secrets) > 2:
		return nil, exit.Usagef("%s has %d lines: expected the secret, and at most a second one for rotation", source, len(secrets))
	}
	for _, secret := range secrets {
		if n := utf8.RuneCountInString(secret); n < node.ClusterSecretMin {
			return nil, exit.Usagef("%s has a secret of %d characters, expected at least %d: %s", source, n, node.ClusterSecretMin, remedy)
		}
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

// A secret is never corrected. Nodes of an earlier version, and clients that read the same value, use it as it is written: a node
// that removed a newline would refuse them in the middle of a rolling upgrade.

// PasswordWarnings returns a warning if the password is probably not the one that was meant.
func PasswordWarnings(file, password string) []string {
	if flaw := flawOf(password); flaw != "" {
		return []string{fmt.Sprintf("the password in %s %s; it is used as it is, so nodes and clients must all have it in that form",
			sourceOf("password-file", file, PasswordVariable), flaw)}
	}
	return nil
}

// clusterSecretWarnings returns a warning for each cluster secret that is probably not the one that was meant.
func clusterSecretWarnings(file string, secrets []string) (warnings []string) {
	for _, secret := range secrets {
		if flaw := flawOf(secret); flaw != "" {
			warnings = append(warnings, fmt.Sprintf("a cluster secret in %s %s; it is used as it is, so all nodes must have it in that form",
				sourceOf("cluster-secret-file", file, ClusterSecretVariable), flaw))
		}
	}
	return warnings
}

// sourceOf names the file of a secret, or without one its variable.
func sourceOf(flag, file, variable string) string {
	if file == "" {
		return variable
	}
	return "--" + flag + " " + file
}

// flawOf returns the probable mistake in a secret, or "". The text never contains the secret.
func flawOf(secret string) string {
	first, _ := utf8.DecodeRuneInString(secret)
	last, _ := utf8.DecodeLastRuneInString(secret)
	switch {
	case invisible(last) != "":
		return "ends with " + invisible(last)
	case invisible(first) != "":
		return "begins with " + invisible(first)
	case strings.ContainsAny(secret, "\r\n"):
		return "has several lines"
	case isQuoted(secret):
		return "has quotes around it"
	case strings.HasPrefix(secret, "${") || strings.HasPrefix(secret, "$(") || strings.HasPrefix(secret, "{{"):
		return "looks like a variable that was not expanded"
	case isOff(secret):
		return "is a word that turns other settings off"
	case strings.HasPrefix(secret, "/") && isFile(secret):
		return "is the path of a file, which is not read"
	}
	return ""
}

// invisible names a character that an editor doesn't show, "" for any other.
func invisible(r rune) string {
	switch {
	case r == '\n':
		return "a newline"
	case r == '\r':
		return "a carriage return"
	case r == '\ufeff':
		return "a byte-order mark"
	case unicode.IsSpace(r):
		return "whitespace"
	case unicode.In(r, unicode.Cc, unicode.Cf):
		return "an invisible character"
	}
	return ""
}

func isFile(path string) bool {
	info, err := os.Stat(path)
	return err == nil && info.Mode().IsRegular()
}
