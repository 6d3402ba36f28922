package resp

import "bytes"

// errProxyHeader ends a connection on which a load balancer has sent a PROXY protocol header. Replies to its lines would be taken for
// those to the client's commands, so that a refused SET NX could read as OK.
const errProxyHeader = ProtocolError("the PROXY protocol is not supported, turn it off in the load balancer")

// proxyHeaderLines are the beginnings of the first line of such a header that isn't empty. The last one is that of version 2.
var proxyHeaderLines = []string{"PROXY TCP4 ", "PROXY TCP6 ", "PROXY UNKNOWN", "\x00\r\n"}

// isProxyHeader reports whether the line of an inline command belongs to a PROXY protocol header.
func isProxyHeader(line []byte) bool {
	for _, start := range proxyHeaderLines {
		if bytes.HasPrefix(line, []byte(start)) {
			return true
		}
	}
	return false
}

// isProxyRecord reports whether the bytes in place of a TLS record's header begin a PROXY protocol header.
func isProxyRecord(header [5]byte) bool {
	return string(header[:]) == "PROXY" || string(header[:]) == "\r\n\r\n\x00"
}
