// Package address takes apart the addresses of a node's settings: host:port, with tls:// in front if the port uses TLS.
package address

import (
	"cmp"
	"fmt"
	"net"
	"strconv"
	"strings"
)

// Scheme begins an address that speaks TLS.
const Scheme = "tls://"

// Check returns an error unless text is host:port, without tls://. The host may be empty or an IPv6 address in brackets.
func Check(text string) error {
	host, port, err := net.SplitHostPort(text)
	if err != nil {
		return fmt.Errorf("%q is not host:port", text)
	}
	if i := strings.IndexAny(host, " \t\r\n\"'$(){}<>*,;=@/"); i >= 0 {
		return fmt.Errorf("%q: invalid character %q in the host name", text, host[i])
	}
	if _, err := strconv.ParseUint(port, 10, 16); err != nil {
		return fmt.Errorf("%q: the port is not a number from 0 to 65535", text)
	}
	return nil
}

// Plain returns addr without tls://.
func Plain(addr string) string { return strings.TrimPrefix(addr, Scheme) }

// HasTLS reports whether addr begins with tls://.
func HasTLS(addr string) bool { return Plain(addr) != addr }

// Host returns the host of addr.
func Host(addr string) string {
	host, _, _ := net.SplitHostPort(Plain(addr))
	return host
}

// Port returns the port of addr, or 0 if it has none.
func Port(addr string) int {
	port, _ := strconv.Atoi(addr[strings.LastIndexByte(addr, ':')+1:])
	return port
}

// With returns the address of host and port, with tls:// if addr has it.
func With(addr, host string, port int) string {
	return strings.TrimSuffix(addr, Plain(addr)) + net.JoinHostPort(host, strconv.Itoa(port))
}

// IsWildcard reports whether addr stands for all interfaces.
func IsWildcard(addr string) bool {
	host, _, err := net.SplitHostPort(Plain(addr))
	return err == nil && (host == "" || net.ParseIP(host).IsUnspecified())
}

// IsExternal reports whether other machines can reach addr.
func IsExternal(addr string) bool {
	host, _, err := net.SplitHostPort(Plain(addr))
	return err == nil && host != "localhost" && !net.ParseIP(host).IsLoopback()
}

// List returns addresses as a flag takes them: separated by commas, or "none".
func List(addrs []string) string { return cmp.Or(strings.Join(addrs, ","), "none") }
