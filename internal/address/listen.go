package address

import (
	"fmt"
	"net"
	"net/netip"
	"regexp"
)

// loopbackName matches the names that mean loopback on every machine, such as localhost.localdomain, app.localhost and ip6-loopback.
var loopbackName = regexp.MustCompile(`(?i)(^|\.)(ip6-)?(localhost[46]?|loopback)(\.|$)`)

// CheckListen returns an error if a listener on addr would be on loopback although its host is a name for the network. Debian, for one,
// gives a machine's own name the address 127.0.1.1. The address that other machines have for that name can't be known here, and all
// interfaces might be more than was meant. A name that doesn't resolve is left to the listener.
func CheckListen(addr string) error {
	host := Host(addr)
	if _, err := netip.ParseAddr(host); err == nil || host == "" || loopbackName.MatchString(host) {
		return nil
	}
	bound, err := net.ResolveTCPAddr("tcp", Plain(addr)) // of several addresses it picks that of net.Listen
	if err != nil || !bound.IP.IsLoopback() {
		return nil
	}
	return fmt.Errorf("%s: on this machine %s resolves to the loopback address %s (see /etc/hosts), which other machines can't reach: "+
		"write the machine's IP address, %s for all interfaces, or %s for loopback",
		addr, host, bound.IP, With(addr, "", bound.Port), With(addr, bound.IP.String(), bound.Port))
}
