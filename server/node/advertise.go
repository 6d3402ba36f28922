package node

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/redfence/redfence/internal/address"
)

// The addresses that a node reports for its ports. Behind NAT or port mapping they differ from those that it listens on.

// checkAdvertised returns an error if an advertised address can't be reached, or if it is unclear which port it leads to.
func (c *Config) checkAdvertised() error {
	owners := map[string]string{}
	for _, use := range []struct {
		listenFlag, flag string
		open, advertised []string
	}{
		{sharedPort, "advertise", c.Listen, c.Advertise}, {sentinelPort, "sentinel-advertise", c.SentinelListen, c.SentinelAdvertise},
		{seatPort, "seats-advertise", c.Seats, c.SeatsAdvertise}, {httpPort, "http-advertise", c.HTTPListen, c.HTTPAdvertise},
	} {
		flag := use.flag
		for _, addr := range use.advertised {
			plain := address.Plain(addr)
			switch {
			case address.Check(plain) != nil || address.IsWildcard(addr) || address.Port(addr) == 0:
				return fmt.Errorf("--%s %s is not an address that clients can reach", flag, addr)
			case flag == "advertise": // released without the checks below, so Warnings has them
			case len(use.open) == 0:
				return fmt.Errorf("--%s has an address, but --%s opens no port", flag, use.listenFlag)
			case owners[plain] != "":
				return fmt.Errorf("--%s and --%s both have %s: each port needs its own address", owners[plain], flag, plain)
			}
			owners[plain] = flag
		}
	}
	if addr := secondOfKind(c.SentinelAdvertise); addr != "" {
		return fmt.Errorf("--sentinel-advertise %s would never be reported: give at most one plain address and one with tls://", addr)
	}
	if addr := unadvertised(c.SentinelListen, c.SentinelAdvertise); addr != "" {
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

// Warnings returns a message for each advertised address that is valid, but probably wrong.
func (c *Config) Warnings() (warnings []string) {
	if addr := secondOfKind(c.Advertise); addr != "" {
		warnings = append(warnings, fmt.Sprintf("--advertise %s is never reported: clients get the first plain address, or the first with tls://", addr))
	}
	mapped := slices.ContainsFunc(c.Advertise, func(outer string) bool {
		return !slices.ContainsFunc(c.Listen, func(inner string) bool { return address.Port(inner) == address.Port(outer) })
	})
	if !mapped {
		return warnings
	}
	const text = "--advertise has a different port than --listen, but %s is reported with its own port: if that is mapped too, give its " +
		"external address in %s"
	if addr := unadvertised(c.Listen, c.Advertise); addr != "" {
		warnings = append(warnings, fmt.Sprintf(text, "--listen "+addr, "--advertise"))
	}
	if len(c.SentinelListen) > 0 && len(c.SentinelAdvertise) == 0 {
		warnings = append(warnings, fmt.Sprintf(text, "--sentinel-listen "+address.List(c.SentinelListen), "--sentinel-advertise"))
	}
	return warnings
}

// firstOfKind returns the first address with TLS, or the first without; "" if there is none.
func firstOfKind(addrs []string, tls bool) string {
	if i := slices.IndexFunc(addrs, func(addr string) bool { return address.HasTLS(addr) == tls }); i >= 0 {
		return addrs[i]
	}
	return ""
}

// secondOfKind returns an address that follows another one of its kind, plain or TLS; "" if there is none.
func secondOfKind(addrs []string) string {
	for i, addr := range addrs {
		if firstOfKind(addrs[:i], address.HasTLS(addr)) != "" {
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

// onHost returns addr with another host.
func onHost(addr, host string) string { return address.With(addr, host, address.Port(addr)) }

// reachable returns the advertised addresses if there are any, else the open ones. A port that is open on every interface gets the host
// that other nodes use.
func (c *Config) reachable(open, advertised []string) (out []string) {
	if len(advertised) > 0 {
		return advertised
	}
	for _, addr := range open {
		if address.IsWildcard(addr) {
			addr = onHost(addr, address.Host(c.raftAddress()))
		}
		out = append(out, addr)
	}
	return out
}

// clientAddresses returns the addresses of the shared port as clients reach them. If --advertise lacks the plain or the TLS port, that
// one gets its host, unless it listens on the loopback interface.
func (c *Config) clientAddresses(open []string) []string {
	addrs := c.reachable(open, c.Advertise)
	lacking := unadvertised(open, c.Advertise)
	if lacking == "" {
		return addrs
	}
	if address.IsExternal(lacking) {
		lacking = onHost(lacking, address.Host(c.Advertise[0]))
	}
	return append(slices.Clone(addrs), lacking)
}

// sentinelAddresses returns the addresses of the ports for Sentinel clients as those reach them. Without --sentinel-advertise each has
// the host at which its clients reach the shared port.
func (c *Config) sentinelAddresses(open []string) []string {
	addrs := c.reachable(open, c.SentinelAdvertise)
	if len(c.SentinelAdvertise) > 0 || len(c.Advertise) == 0 {
		return addrs
	}
	for i, addr := range addrs {
		addrs[i] = onHost(addr, address.Host(cmp.Or(firstOfKind(c.Advertise, address.HasTLS(addr)), c.Advertise[0])))
	}
	return addrs
}

// Advertised returns the addresses that a node reports to clients, operators and other nodes if it listens on open.
func (c *Config) Advertised(open Addrs) Addrs {
	return Addrs{
		Shared: c.clientAddresses(open.Shared), Seats: c.reachable(open.Seats, c.SeatsAdvertise), Sentinel: c.sentinelAddresses(open.Sentinel),
		HTTP: c.reachable(open.HTTP, c.HTTPAdvertise), Raft: c.raftAddress(),
	}
}

// warnIfUnreachable logs a warning if the other nodes of a cluster can't reach this one.
func (c *Config) warnIfUnreachable() {
	if c.RaftAdvertise == "" && !address.IsExternal(c.RaftListen) && (address.IsExternal(c.raftAddress()) || address.IsExternal(c.Join)) {
		c.Log.Warn("raft port is unreachable from other machines; set --raft-listen", "address", c.RaftListen)
	}
}
