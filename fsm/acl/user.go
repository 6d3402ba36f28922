package acl

import (
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"slices"
	"strings"
)

// Default is the user of connections that have not logged in with a user name.
const Default = "default"

// User is one user. It never changes: With makes another one.
type User struct {
	Name    string
	Enabled bool // can log in
	NoPass  bool // any password is right
	// NodePassword is true for the default user until a rule or a node's start changes its passwords as a whole: the password in the
	// settings of a node counts there.
	NodePassword bool

	sanitize     string // a flag that Redis has for RESTORE, or ""; it is only shown
	passwords    []string
	selectors    []selector
	maxMemory    int64
	maxClients   int
	unrestricted bool   // see Unrestricted
	rules        string // see RedisString
}

// The errors of rules, with Redis's texts.
var (
	errSyntax         = errors.New("Syntax error")
	errUnknownCommand = errors.New("Unknown command or category name in ACL")
	errFirstArg       = errors.New("Allowing first-arg of a subcommand is not supported")
	errNoSuchPassword = errors.New("The password you are trying to remove from the user does not exist")
	errPasswordHash   = errors.New("The password hash must be exactly 64 characters and contain only lowercase hexadecimal characters")
	errAllKeys        = errors.New("Adding a pattern after the * pattern (or the 'allkeys' flag) is not valid and does not have any effect. Try 'resetkeys' to start with an empty list of patterns")
	errAllChannels    = errors.New("Adding a pattern after the * pattern (or the 'allchannels' flag) is not valid and does not have any effect. Try 'resetchannels' to start with an empty list of channels")
)

// errDatabases refuses Valkey's rules for databases: to ignore them would give a user more than its rules say.
var errDatabases = errors.New("A user can't be limited to some databases; use key patterns")

// NewUser returns a user as ACL SETUSER begins with: it can't log in, and may do nothing.
func NewUser(name string) *User {
	u := &User{Name: strings.Clone(name), selectors: []selector{{firstArgs: map[int][]string{}}}}
	u.settle()
	return u
}

// newDefault returns the default user of a cluster without users: it may do everything, and has the password of each node's settings.
func newDefault(commands *Commands) *User {
	u := NewUser(Default)
	u.Enabled, u.NoPass, u.NodePassword = true, true, true
	root := &u.selectors[0]
	root.allKeys, root.allChannels = true, true
	root.allCommands(true, commands)
	u.settle()
	return u
}

// RuleError is the error for a rule that can't be used.
type RuleError struct {
	Rule string
	Err  error
}

func (e *RuleError) Error() string {
	if e.Err == nil {
		return "Unmatched parenthesis in acl selector starting at '" + e.Rule + "'."
	}
	return "Error in ACL SETUSER modifier '" + e.Rule + "': " + e.Err.Error()
}

func (e *RuleError) Unwrap() error { return e.Err }

// With returns the user with further rules, or a *RuleError.
func (u *User) With(rules []string, commands *Commands) (*User, error) {
	rules, err := joinSelectors(rules)
	if err != nil {
		return nil, err
	}
	fresh := *u
	fresh.passwords, fresh.selectors = slices.Clone(u.passwords), make([]selector, len(u.selectors))
	for i := range u.selectors {
		fresh.selectors[i] = u.selectors[i].clone()
	}
	for _, rule := range rules {
		if err := fresh.apply(strings.Clone(rule), commands); err != nil {
			return nil, &RuleError{rule, err}
		}
	}
	fresh.settle()
	return &fresh, nil
}

// settle sets what follows from the rules, once they are complete.
func (u *User) settle() {
	u.rules = u.describe("", keyPattern.String)
	u.unrestricted = slices.ContainsFunc(u.selectors, func(s selector) bool {
		return s.all && len(s.rules) == 0 && s.allKeys && s.allChannels
	})
}

// joinSelectors joins the arguments that belong to one selector in parentheses.
func joinSelectors(rules []string) ([]string, error) {
	var out []string
	for i := 0; i < len(rules); i++ {
		rule, start := rules[i], rules[i]
		for strings.HasPrefix(rule, "(") && !strings.HasSuffix(rule, ")") {
			i++
			if i == len(rules) {
				return nil, &RuleError{Rule: start}
			}
			rule += " " + rules[i]
		}
		out = append(out, rule)
	}
	return out, nil
}

func (u *User) apply(rule string, commands *Commands) error {
	switch lower := strings.ToLower(rule); {
	case rule == "":
	case lower == "on", lower == "off":
		u.Enabled = lower == "on"
	case lower == "sanitize-payload" && !commands.acceptsForeign():
		u.sanitize = ""
	case lower == "sanitize-payload", lower == "skip-sanitize-payload":
		u.sanitize = lower
	case lower == "nopass", lower == "resetpass":
		u.NoPass, u.NodePassword, u.passwords = lower == "nopass", false, nil
	case strings.ContainsRune(">#<!", rune(rule[0])):
		return u.changePassword(rule)
	case strings.HasPrefix(rule, "(") && strings.HasSuffix(rule, ")"):
		s := selector{firstArgs: map[int][]string{}}
		for _, inner := range Fields(rule[1 : len(rule)-1]) {
			if strings.HasSuffix(inner, ")") {
				return errSyntax // String would end the selector here
			}
			if commands.isQuota(inner) {
				return errQuotaPlace
			}
			if err := s.apply(inner, commands); err != nil {
				return err
			}
		}
		u.selectors = append(u.selectors, s)
	case commands.isQuota(rule):
		return u.setQuota(lower)
	case lower == "clearselectors":
		u.selectors = u.selectors[:1]
	case lower == "reset":
		*u = *NewUser(u.Name)
	default:
		return u.selectors[0].apply(rule, commands)
	}
	return nil
}

// changePassword adds or removes a password, given as it is or by its hash.
func (u *User) changePassword(rule string) error {
	hash := rule[1:]
	switch rule[0] {
	case '>', '<':
		hash = HashPassword(hash)
	default:
		if !isHash(hash) {
			return errPasswordHash
		}
	}
	at := slices.Index(u.passwords, hash)
	switch {
	case rule[0] == '>' || rule[0] == '#':
		u.NoPass = false
		if at < 0 {
			u.passwords = append(u.passwords, hash)
		}
	case at < 0:
		return errNoSuchPassword
	default:
		u.passwords = slices.Delete(u.passwords, at, at+1)
	}
	return nil
}

// HashPassword returns the SHA-256 of a password in hexadecimal digits, as Redis stores it.
func HashPassword(password string) string {
	sum := sha256.Sum256([]byte(password))
	return hex.EncodeToString(sum[:])
}

func isHash(text string) bool {
	return len(text) == 2*sha256.Size && strings.Trim(text, "0123456789abcdef") == ""
}

// HidePasswords returns rules in which passwords are replaced by their hashes, so that no password enters the log.
func HidePasswords(rules []string) []string {
	hidden := slices.Clone(rules)
	for i, rule := range rules {
		switch {
		case strings.HasPrefix(rule, ">"):
			hidden[i] = "#" + HashPassword(rule[1:])
		case strings.HasPrefix(rule, "<"):
			hidden[i] = "!" + HashPassword(rule[1:])
		}
	}
	return hidden
}

// Open reports whether clients can be the user without a password. node is the password of this node's settings, "" for none.
func (u *User) Open(node string) bool {
	return u.Enabled && u.NoPass && !(u.NodePassword && node != "")
}

// Patterns returns how many patterns of keys a key is compared with at most.
func (u *User) Patterns() (n int) {
	for i := range u.selectors {
		n += len(u.selectors[i].keys)
	}
	return n
}

// Unrestricted reports whether the user may run every command on all keys and channels.
func (u *User) Unrestricted() bool { return u.unrestricted }

// Flags returns the user's flags as ACL GETUSER shows them. node is as for Open.
func (u *User) Flags(node string) []string {
	flags := []string{"off"}
	if u.Enabled {
		flags[0] = "on"
	}
	if u.NoPass && !(u.NodePassword && node != "") {
		flags = append(flags, "nopass")
	}
	if u.sanitize != "" {
		flags = append(flags, u.sanitize)
	}
	return flags
}

// Passwords returns the hashes of the passwords. node is as for Open.
func (u *User) Passwords(node string) []string {
	hashes := slices.Clone(u.passwords)
	if u.NodePassword && node != "" {
		hashes = append([]string{HashPassword(node)}, hashes...)
	}
	return hashes
}

// Selector describes a set of rules, as ACL GETUSER shows it.
type Selector struct{ Commands, Keys, Channels string }

// Selectors returns the sets of rules of the user, first the one outside of parentheses.
func (u *User) Selectors() []Selector {
	out := make([]Selector, len(u.selectors))
	for i := range u.selectors {
		s := &u.selectors[i]
		out[i] = Selector{s.commandRules(), s.keyRules(keyPattern.String), s.channelRules()}
	}
	return out
}

// String returns the rules that make the user, in Redis's order, without NodePassword.
func (u *User) String() string { return u.describe("", keyPattern.rule) }

// RedisString is String as Redis would show it, which may not make the same user: see stored.go. Limits count its bytes.
func (u *User) RedisString() string { return u.rules }

// Describe returns the rules for ACL LIST, with the password of a node's settings if it counts for the user. They differ from Redis's
// only where an ACL file with those would be refused or lose patterns.
func (u *User) Describe(node string) string {
	return strings.Join(splitDescription(u.describe(node, keyPattern.String)), " ")
}

func (u *User) describe(node string, spell func(keyPattern) string) string {
	parts := u.Flags(node)
	for _, hash := range u.Passwords(node) {
		parts = append(parts, "#"+hash)
	}
	for i := range u.selectors {
		if text := u.selectors[i].describe(spell); i == 0 {
			parts = append(parts, text)
		} else {
			parts = append(parts, "("+text+")")
		}
	}
	return strings.Join(append(parts, u.quotaRules()...), " ")
}

// ValidName reports whether a user can have a name. Redis allows neither spaces nor zero bytes.
func ValidName(name string) bool { return name != "" && !hasSpaces(name) }

// spaces are the characters that no name and no pattern has.
const spaces = " \t\n\v\f\r\x00"

func hasSpaces(text string) bool { return strings.ContainsAny(text, spaces) }

// Fields splits a line of rules. Unlike strings.Fields it leaves the spaces that names and patterns can have, such as U+00A0.
func Fields(line string) []string {
	return strings.FieldsFunc(line, func(r rune) bool { return strings.ContainsRune(spaces, r) })
}
