package main

import (
	"cmp"
	"fmt"
	"net"
	"slices"
	"strings"

	"github.com/redfence/redfence/fsm"
	"github.com/redfence/redfence/server/replica"
	"github.com/redfence/redfence/server/secure"
)

// The addresses that a node reports for its ports. Behind NAT or port mapping they differ from those that it listens on.

// advertiseFlags has the flag with the outer addresses for each flag that opens a port.
var advertiseFlags = map[string]string{
	"listen": "advertise", "sentinel-listen": "sentinel-advertise", "seats": "seats-advertise", "http-listen": "http-advertise",
}

// checkAdvertised returns an error if an advertised address can't be reached, or if it is unclear which port it leads to.
func (c *config) checkAdvertised() error {
	owners := map[string]string{}
	for _, use := range []struct {
		listenFlag       string
		open, advertised addrList
	}{
		{"listen", c.Listen, c.Advertise}, {"sentinel-listen", c.Sentinel, c.SentinelAdvertise},
		{"seats", c.Seats, c.SeatsAdvertise}, {"http-listen", c.HTTPListen, c.HTTPAdvertise},
	} {
		flag := advertiseFlags[use.listenFlag]
		for _, addr := range use.advertised {
			plain, _ := secure.Address(addr)
			switch {
			case isWildcard(plain) || number(portIn(addr)) == 0:
				return fmt.Errorf("--%s %s is no address that clients can reach", flag, addr)
			case flag == "advertise": // released without the checks below, so advertiseWarnings has them
			case len(use.open) == 0:
				return fmt.Errorf("--%s has an address, but --%s opens no port", flag, use.listenFlag)
			case owners[plain] != "":
				return fmt.Errorf("--%s and --%s both have %s: an address leads to one port", owners[plain], flag, plain)
			}
			owners[plain] = flag
		}
	}
	if addr := secondOfKind(c.SentinelAdvertise); addr != "" {
		return fmt.Errorf("--sentinel-advertise %s would never be reported: give at most one plain address and one with tls://", addr)
	}
	if addr := unadvertised(c.Sentinel, c.SentinelAdvertise); addr != "" {
		return fmt.Errorf("--sentinel-advertise has no address for %s of --sentinel-listen: give one plain address and one with tls://", addr)
	}
	if n := len(c.SeatsAdvertise); n > 0 && n != len(c.Seats) {
		return fmt.Errorf("--seats-advertise has %d addresses and --seats has %d: give one for each seat, in the same order", n, len(c.Seats))
	}
	if len(c.HTTPAdvertise) > 1 {
		return fmt.Errorf("--http-advertise has %d addresses: links to the console use one", len(c.HTTPAdvertise))
	}
	return nil
}

// advertiseWarnings returns warnings about reported addresses that are probably wrong.
func (c *config) advertiseWarnings() (warnings []string) {
	if addr := secondOfKind(c.Advertise); addr != "" {
		warnings = append(warnings, fmt.Sprintf("--advertise %s is never reported: clients get the first plain address, or the first with tls://", addr))
	}
	mapped := slices.ContainsFunc(c.Advertise, func(outer string) bool {
		return !slices.ContainsFunc(c.Listen, func(inner string) bool { return portIn(inner) == portIn(outer) })
	})
	if !mapped {
		return warnings
	}
	const text = "--advertise has another port than --listen, but %s is reported with its own port: if that is mapped too, give its outer address in %s"
	if addr := unadvertised(c.Listen, c.Advertise); addr != "" {
		warnings = append(warnings, fmt.Sprintf(text, "--listen "+addr, "--advertise"))
	}
	if len(c.Sentinel) > 0 && len(c.SentinelAdvertise) == 0 {
		warnings = append(warnings, fmt.Sprintf(text, "--sentinel-listen "+c.Sentinel.String(), "--sentinel-advertise"))
	}
	return warnings
}

// firstOfKind returns the first address with TLS, or the first without; "" if there is none.
func firstOfKind(addrs []string, tls bool) string {
	if i := slices.IndexFunc(addrs, func(addr string) bool { return hasTLS(addr) == tls }); i >= 0 {
		return addrs[i]
	}
	return ""
}

// secondOfKind returns an address that follows another one of its kind, plain or TLS; "" if there is none.
func secondOfKind(addrs []string) string {
	for i, addr := range addrs {
		if firstOfKind(addrs[:i], hasTLS(addr)) != "" {
			return addr
		}
	}
	return ""
}

// unadvertised returns the open address whose kind, plain or TLS, is missing from advertised; "" if there is none. A port of only one
// kind may be advertised as the other, since a proxy may terminate TLS.
func unadvertised(open, advertised []string) string {
	for _, tls := range []bool{false, true} {
		if len(advertised) > 0 && firstOfKind(advertised, tls) == "" && firstOfKind(open, !tls) != "" {
			return firstOfKind(open, tls)
		}
	}
	return ""
}

func hasTLS(addr string) bool {
	_, secured := secure.Address(addr)
	return secured
}

func hostIn(addr string) string {
	plain, _ := secure.Address(addr)
	host, _, _ := net.SplitHostPort(plain)
	return host
}

func portIn(addr string) string { return addr[strings.LastIndexByte(addr, ':')+1:] }

// onHost returns addr with another host.
func onHost(addr, host string) string {
	if hasTLS(addr) {
		return secure.Scheme + net.JoinHostPort(host, portIn(addr))
	}
	return net.JoinHostPort(host, portIn(addr))
}

// reachable returns the advertised addresses if there are any, else the open ones. A port that is open on every interface gets the host
// that other nodes use.
func (c *config) reachable(open, advertised []string) (out []string) {
	if len(advertised) > 0 {
		return advertised
	}
	for _, addr := range open {
		if plain, _ := secure.Address(addr); isWildcard(plain) {
			addr = onHost(addr, hostIn(c.raftAddress()))
		}
		out = append(out, addr)
	}
	return out
}

// clientAddresses returns the addresses of the shared port as clients reach them. If --advertise lacks the plain or the TLS port, that
// one gets its host, unless it listens on the loopback interface.
func (c *config) clientAddresses(p *ports) []string {
	open := p.of(fsm.SharedSpace)
	addrs := c.reachable(open, c.Advertise)
	lacking := unadvertised(open, c.Advertise)
	if lacking == "" {
		return addrs
	}
	if plain, _ := secure.Address(lacking); isOpen(plain) {
		lacking = onHost(lacking, hostIn(c.Advertise[0]))
	}
	return append(slices.Clone(addrs), lacking)
}

// sentinelAddresses returns the addresses of the ports for Sentinel clients as those reach them. Without --sentinel-advertise each has
// the host at which its clients reach the shared port.
func (c *config) sentinelAddresses(p *ports) []string {
	addrs := c.reachable(addrsOf(p.sentinel), c.SentinelAdvertise)
	if len(c.SentinelAdvertise) > 0 || len(c.Advertise) == 0 {
		return addrs
	}
	for i, addr := range addrs {
		addrs[i] = onHost(addr, hostIn(cmp.Or(firstOfKind(c.Advertise, hasTLS(addr)), c.Advertise[0])))
	}
	return addrs
}

// announced returns the addresses that other nodes and operators are told.
func (c *config) announced(p *ports) replica.Addresses {
	a := replica.Addresses{Seats: c.reachable(p.seats(), c.SeatsAdvertise)}
	if shared := c.clientAddresses(p); len(shared) > 0 {
		a.Client = shared[0]
	}
	if web := c.reachable(addrsOf(p.http), c.HTTPAdvertise); len(web) > 0 {
		a.HTTP = web[0]
	}
	return a
}
