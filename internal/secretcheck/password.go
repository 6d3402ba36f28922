package secretcheck

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"slices"
	"strings"
)

// Password returns an error if a password breaks the rule.
func Password(password string) error {
	if flaw := flawOf(password); flaw != nil {
		return fmt.Errorf("the password %w", flaw)
	}
	return nil
}

// PasswordFile returns the password in the text of a file, which is its first line. It does so even with an error, since a client must
// be able to log in with an odd password.
//
// Blank lines and comments may follow, because they leave no doubt about the first line. Any other line does: it may be the real password
// below a title, the rest of a wrapped one, or a second one that is expected to work.
func PasswordFile(text string) (password string, err error) {
	lines := strings.Split(text, "\n")
	password = strings.TrimSuffix(lines[0], "\r")
	if err := Password(password); err != nil {
		return password, fmt.Errorf("line 1: %w", err)
	}
	for i, line := range lines[1:] {
		line = strings.TrimSpace(line)
		switch {
		case line == "" || comment.MatchString(line):
		case isWrapped(password, line):
			return password, fmt.Errorf("line %d: the password seems wrapped over several lines, and only the first would count: write it on one", i+2)
		default:
			return password, fmt.Errorf("line %d: only line 1 would count as the password: delete all lines but the password's", i+2)
		}
	}
	return password, nil
}

// ACLRules returns an error if the rules of a line in an ACL file add a password that breaks the rule, or the hash of no value.
func ACLRules(rules []string) error {
	for _, rule := range rules {
		if password, found := strings.CutPrefix(rule, ">"); found {
			if err := Password(password); err != nil {
				return err
			}
		}
		if hash, found := strings.CutPrefix(rule, "#"); found && isHashOfNoValue(hash) {
			return errors.New("the hash is that of an empty password, or of a word for no value: check the variable or template that should give it one")
		}
	}
	return nil
}

// isHashOfNoValue also tries the newline that echo adds before sha256sum.
func isHashOfNoValue(hash string) bool {
	for _, value := range slices.Concat(noValues, []string{"", "None"}) {
		for _, end := range []string{"", "\n", "\r\n"} {
			if hash == fmt.Sprintf("%x", sha256.Sum256([]byte(value+end))) {
				return true
			}
		}
	}
	return false
}
