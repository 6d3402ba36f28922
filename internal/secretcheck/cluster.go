package secretcheck

import (
	"errors"
	"fmt"
	"regexp"
	"strings"
	"unicode/utf8"
)

const (
	generate = "generate one with openssl rand -hex 32, and use it on all nodes"
	// A node whose secret is corrected can't reach the nodes that still have the old one.
	rotateFirst = "But if a cluster already runs with it, that cuts this node off: follow the upgrade notes of 0.9.0 in CHANGELOG.md"
)

// commentedOut matches a comment without spaces, such as an old secret that was meant to be disabled. Unlike a line below a password, it
// would admit nodes. A generator that yields # or ; yields other punctuation too, and base64 that begins with // has capital letters.
// It is refused even as the only line, or else that secret could start a cluster and never be rotated.
var commentedOut = regexp.MustCompile(`^[#;]+[\w+/=.-]*$|^//[a-z\d/_.-]*$`)

// ClusterSecretFile returns the secrets in the text of a file or variable: one on each line that isn't blank, without the spaces around it.
func ClusterSecretFile(text string) ([]string, error) {
	var secrets, places []string
	for i, line := range strings.Split(text, "\n") {
		line = strings.TrimSpace(line)
		if line != "" {
			secrets = append(secrets, line)
			places = append(places, fmt.Sprintf("line %d", i+1))
		}
	}
	if len(secrets) == 0 {
		return nil, errors.New("there is no secret: " + generate)
	}
	if at, err := firstFlaw(secrets); err != nil {
		return nil, fmt.Errorf("%s: %w", places[at], err)
	}
	return secrets, nil
}

// ClusterSecrets returns an error if a node's own secret, or the second one for a rotation, breaks the rule.
func ClusterSecrets(secrets []string) error {
	if at, err := firstFlaw(secrets); err != nil {
		return fmt.Errorf("index %d: %w", at, err)
	}
	return nil
}

// firstFlaw returns an error and the index of its secret. The number and the lengths come last: a comment or a wrapped line may be their cause.
func firstFlaw(secrets []string) (at int, err error) {
	for i, secret := range secrets {
		if flaw := flawOfClusterSecret(secret); flaw != nil {
			return i, fmt.Errorf("the cluster secret %w. %s", flaw, rotateFirst)
		}
	}
	if len(secrets) > 1 && isWrapped(secrets[0], secrets[1]) {
		return 1, errors.New("the cluster secret seems wrapped over several lines: keep only the first, which is the one that running nodes use. " +
			"For a rotation, take the new secret from openssl rand -hex 32")
	}
	if len(secrets) > 2 {
		return 2, errors.New("expected at most two cluster secrets: the node's own, and a second one for a rotation")
	}
	for i, secret := range secrets {
		if n := utf8.RuneCountInString(secret); n < ClusterSecretMin {
			return i, fmt.Errorf("the cluster secret has %d characters, expected at least %d: %s", n, ClusterSecretMin, generate)
		}
	}
	return 0, nil
}

func flawOfClusterSecret(secret string) error {
	// Random bytes are a good secret, whichever of them look like spaces. Text in another encoding has no control characters.
	isBinary := !utf8.ValidString(secret) && strings.ContainsFunc(secret, func(r rune) bool { return r < ' ' && r != '\t' })
	switch {
	case isBinary:
		return nil
	case commentedOut.MatchString(secret):
		return errComment
	}
	return flawOf(secret)
}

// ForCA returns an error if a cluster secret is too short for the CA that follows from it.
func ForCA(secret string) error {
	if n := utf8.RuneCountInString(secret); n < caSecretMin {
		return fmt.Errorf("the cluster secret has %d characters, and a CA needs at least %d, since any client could test guesses of it: "+
			"rotate it to one from openssl rand -hex 32", n, caSecretMin)
	}
	return nil
}
