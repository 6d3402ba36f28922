// Package redisurl parses the addresses that a client is given: host, host:port, tls://host:port, unix:/path, and redis:// or rediss://
// URLs with credentials and a database.
//
// No error contains a password. A password with an unescaped delimiter can end up in any part of a URL, or in the next item of a list. So
// errors name an address by its position if the list may contain one.
package redisurl

import (
	"errors"
	"fmt"
	"net"
	"net/netip"
	"net/url"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// defaultPort is the port of an address without one.
const defaultPort = "6379"

// Cluster is the result of Parse.
type Cluster struct {
	Addrs []string // host:port or unix:/path
	TLS   bool
	Login
}

// Login is the part of a URL that is the same for all nodes.
type Login struct {
	User, Password string // "" if absent
	DB             int
	HasDB          bool
}

// node is one parsed address.
type node struct {
	addr       string
	tls, isURL bool
	Login
}

// IsURL reports whether text begins with redis:// or rediss://.
func IsURL(text string) bool {
	scheme, _, found := strings.Cut(strings.ToLower(strings.TrimSpace(text)), "://")
	return found && (scheme == "redis" || scheme == "rediss")
}

// Parse parses the addresses of one cluster. Either all or none must use TLS, and all URLs must have the same user, password and
// database. These also apply to the addresses that aren't URLs.
func Parse(list []string) (Cluster, error) {
	var c Cluster
	firstURL := -1
	for i, text := range list {
		n, err := parseNode(strings.TrimSpace(text))
		if err != nil {
			return Cluster{}, describe(list, i, err)
		}
		if i > 0 && n.tls != c.TLS {
			return Cluster{}, fmt.Errorf("addresses 1 and %d differ in TLS: use rediss:// or tls:// for all nodes, or for none", i+1)
		}
		c.Addrs, c.TLS = append(c.Addrs, n.addr), n.tls
		if !n.isURL {
			continue
		}
		if firstURL < 0 {
			firstURL, c.Login = i, n.Login
		}
		if part := c.difference(n.Login); part != "" {
			return Cluster{}, fmt.Errorf("addresses %d and %d differ in the %s: it must be the same in all URLs", firstURL+1, i+1, part)
		}
		c.HasDB = c.HasDB || n.HasDB
	}
	return c, nil
}

// difference names the first part in which two logins differ, or returns "".
func (l Login) difference(other Login) string {
	switch {
	case l.User != other.User:
		return "user"
	case l.Password != other.Password:
		return "password"
	case l.DB != other.DB:
		return "database"
	}
	return ""
}

// describe adds to the error of list[i] which address it is about.
func describe(list []string, i int, err error) error {
	if !slices.ContainsFunc(list, func(text string) bool { return strings.ContainsAny(text, "@?=") || IsURL(text) }) {
		return fmt.Errorf("%q: %w", list[i], err)
	}
	if slices.ContainsFunc(list, func(text string) bool { return strings.Contains(text, "@") }) {
		err = fmt.Errorf("%w (in a user or password, percent-encode special characters: %%2C for a comma, %%2F for /, %%23 for #, %%25 for %%)", err)
	}
	if len(list) == 1 {
		return fmt.Errorf("invalid URL: %w", err)
	}
	return fmt.Errorf("address %d of %d: %w", i+1, len(list), err)
}

// socketLogin matches a socket URL with credentials, as go-redis and redis-py accept it. Dial errors would quote them. All other text after
// unix: is a path.
var socketLogin = regexp.MustCompile(`^unix://[^/]*(:.*)?@|^unix:.*[?&]password=`)

func parseNode(text string) (n node, err error) {
	scheme, rest, hasScheme := strings.Cut(text, "://")
	switch {
	case text == "unix:" || text == "unix://":
		return n, errors.New("the path of the socket is missing")
	case socketLogin.MatchString(text):
		return n, errors.New("the address of a socket takes no user or password")
	case strings.HasPrefix(text, "unix:"):
		return node{addr: text}, nil
	case IsURL(text):
		return parseURL(text)
	case hasScheme && strings.EqualFold(scheme, "tls"):
		n.tls, text = true, rest
	case hasScheme:
		return n, errors.New("unknown scheme: expected redis://, rediss://, tls:// or unix:")
	}
	n.addr, err = hostPort(text)
	return n, err
}

func parseURL(text string) (n node, err error) {
	u, err := url.Parse(text)
	if err != nil || u.Fragment != "" { // the errors of net/url quote the URL
		return n, errors.New("expected redis://[user:password@]host[:port][/database]")
	}
	if u.Hostname() == "" {
		return n, errors.New("the host is missing")
	}
	if strings.Count(u.Host, ":") > 1 && !strings.HasPrefix(u.Host, "[") {
		return n, errors.New("an IPv6 address needs brackets")
	}
	n = node{isURL: true, tls: u.Scheme == "rediss", Login: Login{User: u.User.Username()}}
	n.Password, _ = u.User.Password()
	n.addr, err = hostPort(u.Host)
	if err != nil {
		return n, err
	}
	db := strings.Trim(u.Path, "/")
	if u.RawQuery != "" {
		inQuery, ok := strings.CutPrefix(u.RawQuery, "db=")
		if !ok || db != "" || strings.Contains(inQuery, "&") {
			return n, errors.New("options after ? are not supported, except for db in place of a path")
		}
		db = inQuery
	}
	if db != "" {
		number, err := strconv.ParseUint(db, 10, 31)
		if err != nil {
			return n, errors.New("the database is not a number")
		}
		n.DB, n.HasDB = int(number), true
	}
	return n, nil
}

// hostPort returns an address as host:port, with the default port if it has none. The host may be empty if there is a port. As in net.Dial,
// the port may be 0 or the name of a service.
func hostPort(text string) (string, error) {
	if text == "" {
		return "", errors.New("the address is empty")
	}
	if strings.Trim(text, "0123456789") == "" {
		return "", errors.New("a port needs a host, as in 127.0.0.1:6379")
	}
	if _, err := netip.ParseAddr(text); err == nil {
		text = net.JoinHostPort(text, defaultPort)
	} else if !strings.Contains(text, ":") || strings.HasSuffix(text, "]") {
		text += ":" + defaultPort
	}
	host, port, err := net.SplitHostPort(text)
	if err != nil || strings.ContainsAny(host, " \t\r\n\"'$(){}<>*,;=@/?#") {
		return "", errors.New("expected host, host:port or a redis:// URL")
	}
	number, err := net.LookupPort("tcp", port)
	if err != nil || port == "" {
		return "", errors.New("the port is neither a number up to 65535 nor the name of a service")
	}
	return net.JoinHostPort(host, strconv.Itoa(number)), nil
}

// credentials matches the scheme and the credentials of a URL.
var credentials = regexp.MustCompile(`(?i)\b((?:rediss?|valkeys?|tls|tcp|unix)://)[^\s\[]\S*@`)

// Redact returns a message with the credentials of its URLs replaced. It is for messages that quote arbitrary input.
func Redact(message string) string { return credentials.ReplaceAllString(message, "${1}xxxxx@") }
