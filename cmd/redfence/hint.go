package main

import (
	"cmp"
	"os"
	"slices"
	"strconv"
	"strings"
)

// commandLine returns another command for the same node, quoted for a shell. It repeats the address, the login and the
// certificates, except for those that the environment has.
func (o *operator) commandLine(command string, args ...string) string {
	words := append([]string{"redfence"}, strings.Fields(command)...)
	var flags []string
	if o.addr != cmp.Or(os.Getenv(addrVariable), addrDefault) {
		flags = append(flags, "--addr", o.addr)
	}
	for _, f := range [][2]string{{"cacert", o.shown.CA}, {"cert", o.shown.Cert}, {"key", o.shown.Key}, {"user", o.user}, {"password-file", o.passwordFile}} {
		if f[1] != os.Getenv(variableOf(f[0])) {
			flags = append(flags, "--"+f[0], f[1])
		}
	}
	if o.db != 0 {
		flags = append(flags, "--db", strconv.Itoa(o.db))
	}
	if slices.ContainsFunc(args, func(arg string) bool { return strings.HasPrefix(arg, "-") }) {
		return shellLine(slices.Concat(words, flags, []string{"--"}, args))
	}
	return shellLine(slices.Concat(words, args, flags))
}
