package main

import (
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"

	"github.com/redfence/redfence/server"
	"github.com/redfence/redfence/server/secure"
)

// addrList is a flag for addresses with commas between them. Each may begin with tls://; an empty list
// is shown as "none".
type addrList []string

func (a *addrList) Set(text string) error {
	list := addrList{}
	if text != "" {
		for _, addr := range strings.Split(text, ",") {
			addr = strings.TrimSpace(addr)
			plain, _ := secure.Address(addr)
			if err := checkAddr(plain); err != nil {
				return err
			}
			if strings.HasPrefix(plain, "unix:") {
				return fmt.Errorf("%q is not host:port: a socket is given by --unix-socket", addr)
			}
			list = append(list, addr)
		}
	}
	*a = list
	return nil
}

func (a *addrList) String() string {
	if len(*a) == 0 {
		return "none"
	}
	return strings.Join(*a, ",")
}

// Type names the kind of value in --help.
func (a *addrList) Type() string { return "addresses" }

// nameList is a flag for names with commas between them.
type nameList []string

func (l *nameList) Set(text string) error {
	var list nameList
	for _, name := range strings.Split(text, ",") {
		if name = strings.TrimSpace(name); strings.ContainsAny(name, " \t") || len(name) > server.SentinelNameMax {
			return fmt.Errorf("%q: want names of up to %d bytes without blanks", name, server.SentinelNameMax)
		}
		if name != "" && !slices.Contains(list, name) {
			list = append(list, name)
		}
	}
	*l = list
	return nil
}

func (l *nameList) String() string { return strings.Join(*l, ",") }

// Type names the kind of value in --help.
func (l *nameList) Type() string { return "names" }

// choice is a flag whose value is one of a few words, in any case.
type choice struct {
	value *string
	words []string
}

func (c choice) Set(text string) error {
	for _, word := range c.words {
		if strings.EqualFold(word, bare(text)) {
			*c.value = word
			return nil
		}
	}
	return fmt.Errorf("%q: want %s", text, strings.Join(c.words, " or "))
}

func (c choice) String() string { return *c.value }

// Type names the kind of value in --help.
func (c choice) Type() string { return "string" }

// checkAddr returns an error unless text is host:port. The host may be empty or an IPv6 address in
// brackets, the port is a number.
func checkAddr(text string) error {
	host, port, err := net.SplitHostPort(text)
	if err != nil {
		return fmt.Errorf("%q is not host:port", text)
	}
	if i := strings.IndexAny(host, " \t\r\n\"'$(){}<>*,;=@/"); i >= 0 {
		return fmt.Errorf("%q: a host has no %q in its name", text, host[i])
	}
	if _, err := strconv.ParseUint(port, 10, 16); err != nil {
		return fmt.Errorf("%q: the port is not a number from 0 to 65535", text)
	}
	return nil
}

// peer is one node of the --cluster line.
type peer struct{ id, addr string }

// peerList is the --cluster line: n1=host:port,n2=host:port.
type peerList []peer

func (p *peerList) Set(text string) error {
	list := peerList{}
	for _, item := range strings.Split(text, ",") {
		if item = strings.TrimSpace(item); item == "" {
			continue
		}
		id, addr, ok := strings.Cut(item, "=")
		if id, addr = strings.TrimSpace(id), strings.TrimSpace(addr); !ok || id == "" {
			return fmt.Errorf("%q is not id=host:port", item)
		}
		if err := checkAddr(addr); err != nil {
			return err
		}
		list = append(list, peer{id, addr})
	}
	*p = list
	return nil
}

func (p *peerList) String() string {
	items := make([]string, len(*p))
	for i, x := range *p {
		items[i] = x.id + "=" + x.addr
	}
	return strings.Join(items, ",")
}

// Type names the kind of value in --help.
func (p *peerList) Type() string { return "id=address,..." }

// byteSize is a number of bytes, written as in a Redis configuration: 100, 64kb, 1gb.
type byteSize int64

// units from the largest: k, m and g are powers of 1000, kb, mb and gb of 1024.
var units = []struct {
	name string
	size int64
}{
	{"gb", 1 << 30}, {"g", 1e9}, {"mb", 1 << 20}, {"m", 1e6}, {"kb", 1 << 10}, {"k", 1e3}, {"b", 1},
}

func (b *byteSize) Set(text string) error {
	digits, size := strings.ToLower(strings.TrimSpace(text)), int64(1)
	for _, u := range units {
		if rest, ok := strings.CutSuffix(digits, u.name); ok {
			digits, size = rest, u.size
			break
		}
	}
	n, err := strconv.ParseInt(digits, 10, 64)
	if err != nil || n < 0 || n > (1<<62)/size {
		return fmt.Errorf("%q is not a number of bytes such as 67108864, 64mb or 1gb", text)
	}
	*b = byteSize(n * size)
	return nil
}

func (b *byteSize) String() string {
	for _, u := range units {
		if strings.HasSuffix(u.name, "b") && *b != 0 && int64(*b)%u.size == 0 && u.size > 1 {
			return strconv.FormatInt(int64(*b)/u.size, 10) + u.name
		}
	}
	return strconv.FormatInt(int64(*b), 10)
}

// Type names the kind of value in --help.
func (b *byteSize) Type() string { return "bytes" }
