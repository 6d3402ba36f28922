// Package secure is TLS for a node's ports: certificates that are renewed when their files change or issued from the cluster
// secret, and connections that close at once.
//
// It guarantees that a new certificate or CA serves the next connection without a restart and without closing open ones, that files
// with a fault that docs/security.md names leave the last good ones in use, that no block of a PEM file is skipped
// without a message, and that closing a connection never waits for its client. It knows nothing of what the connections carry.
// Read identity.go, then verify.go, chain.go, authority.go, dialed.go, peers.go and conn.go.
package secure
