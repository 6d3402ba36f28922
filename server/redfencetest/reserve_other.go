//go:build !linux

package redfencetest

// reserve returns addr: only Linux lets a node listen on a port that another socket holds for it.
func (c *Cluster) reserve(addr string) string { return addr }
