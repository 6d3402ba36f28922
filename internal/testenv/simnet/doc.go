// Package simnet is a TCP-like network with latency and faults, for tests in virtual time. Only tests may import it.
package simnet
