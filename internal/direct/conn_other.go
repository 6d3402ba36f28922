//go:build !linux || 386 || s390x || race

package direct

import "net"

// Conn is c.
func Conn(c net.Conn) net.Conn { return c }
