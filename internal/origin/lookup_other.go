//go:build !linux

package origin

import "net"

// Lookup finds no process on this system.
func Lookup(conns []net.Conn) []Process { return make([]Process, len(conns)) }
