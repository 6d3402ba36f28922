package settings

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/pflag"

	"github.com/redfence/redfence/internal/address"
	"github.com/redfence/redfence/server"
	"github.com/redfence/redfence/server/replica"
)

// expectedByType describes the values of pflag's own types, whose errors name Go functions.
var expectedByType = map[string]string{
	"bool": "expected true or false", "int": "expected an integer", "int64": "expected an integer", "uint64": "expected a non-negative integer",
	"duration": "expected a duration with a unit, such as 500ms, 30s or 2h",
}

// valueError rewrites pflag's error about an invalid value to say what is expected. It returns other errors unchanged.
func valueError(err error) error {
	invalid, ok := errors.AsType[*pflag.InvalidValueError](err)
	if !ok {
		return err
	}
	reason := cmp.Or(expectedByType[invalid.GetFlag().Value.Type()], invalid.Unwrap().Error())
	if errors.Is(err, strconv.ErrRange) {
		reason = "out of range: " + reason + " that fits in 64 bits"
	}
	return fmt.Errorf("invalid value %q for --%s: %s", invalid.GetValue(), invalid.GetFlag().Name, reason)
}

// AddrList is a flag for addresses with commas between them. Each may begin with tls://; an empty list
// is shown as "none".
type AddrList []string

// Set replaces the list.
func (a *AddrList) Set(text string) error {
	list := AddrList{}
	if text != "" {
		for _, addr := range strings.Split(text, ",") {
			addr = strings.TrimSpace(addr)
			plain := address.Plain(addr)
			if err := address.Check(plain); err != nil {
				return err
			}
			if strings.HasPrefix(plain, "unix:") {
				return fmt.Errorf("%q is not host:port: use --unix-socket for a socket", addr)
			}
			list = append(list, addr)
		}
	}
	*a = list
	return nil
}

// String returns the list as Set takes it.
func (a *AddrList) String() string { return address.List(*a) }

// Type names the kind of value in --help.
func (a *AddrList) Type() string { return "addresses" }

// nameList is a flag for names with commas between them.
type nameList []string

func (l *nameList) Set(text string) error {
	var list nameList
	for _, name := range strings.Split(text, ",") {
		name = strings.TrimSpace(name)
		if strings.ContainsAny(name, " \t") || len(name) > server.SentinelNameMax {
			return fmt.Errorf("%q: expected names of up to %d bytes without spaces", name, server.SentinelNameMax)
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

// prefixList is a list of prefixes of lock names, separated by commas.
type prefixList []string

func (l *prefixList) Set(text string) error {
	*l = nil
	for prefix := range strings.SplitSeq(text, ",") {
		prefix = strings.TrimSpace(prefix)
		if prefix != "" {
			*l = append(*l, prefix)
		}
	}
	return nil
}

func (l *prefixList) String() string { return strings.Join(*l, ",") }

// Type names the kind of value in --help.
func (l *prefixList) Type() string { return "prefixes" }

type choice struct {
	value *string
	words []string
}

// Choice returns a flag whose value is one of a few words, in any letter case.
func Choice(value *string, words ...string) pflag.Value { return choice{value, words} }

// ChoicesOf returns the words of a flag of Choice, and nil for other flags.
func ChoicesOf(f *pflag.Flag) []string {
	c, _ := f.Value.(choice)
	return c.words
}

func (c choice) Set(text string) error {
	for _, word := range c.words {
		if strings.EqualFold(word, bare(text)) {
			*c.value = word
			return nil
		}
	}
	return fmt.Errorf("expected %s", strings.Join(c.words, " or "))
}

func (c choice) String() string { return *c.value }

// Type names the kind of value in --help.
func (c choice) Type() string { return "string" }

// peerList is the --cluster line: n1=host:port,n2=host:port.
type peerList []replica.Peer

func (p *peerList) Set(text string) error {
	list := peerList{}
	for _, item := range strings.Split(text, ",") {
		item = strings.TrimSpace(item)
		if item == "" {
			continue
		}
		id, addr, ok := strings.Cut(item, "=")
		id, addr = strings.TrimSpace(id), strings.TrimSpace(addr)
		if !ok || id == "" {
			return fmt.Errorf("%q is not id=host:port", item)
		}
		if err := address.Check(addr); err != nil {
			return err
		}
		list = append(list, replica.Peer{ID: id, Addr: addr})
	}
	*p = list
	return nil
}

func (p *peerList) String() string {
	items := make([]string, len(*p))
	for i, x := range *p {
		items[i] = x.ID + "=" + x.Addr
	}
	return strings.Join(items, ",")
}

// Type names the kind of value in --help.
func (p *peerList) Type() string { return "id=address,..." }
