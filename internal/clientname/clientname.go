// Package clientname provides the name by which LOCK.INFO and CLIENT LIST show this process.
package clientname

import (
	"cmp"
	"os"
	"strconv"
	"strings"
)

// Default returns "host:pid". Characters that CLIENT SETNAME refuses are replaced by "_".
func Default() string {
	host, _ := os.Hostname() // empty after an error
	return format(host, os.Getpid())
}

func format(host string, pid int) string {
	return strings.Map(func(r rune) rune {
		if r < '!' || r > '~' {
			return '_'
		}
		return r
	}, cmp.Or(host, "unknown")) + ":" + strconv.Itoa(pid)
}
