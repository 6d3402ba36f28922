// Package hangup tells whether the peer has closed a socket, without reading from it.
package hangup
