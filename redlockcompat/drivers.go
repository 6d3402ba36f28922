package redlockcompat

import "strings"

// driver returns the name of a driver without what frameworks append to it. name is its lib-name of CLIENT SETINFO, such as
// "Lettuce(spring-data-redis_v4.0.0)".
func driver(name string) string {
	name, _, _ = strings.Cut(name, "(")
	return strings.ToLower(name)
}

// LeavesOnlyIfMoved reports whether a driver in Cluster mode stays at a node that answers CLUSTERDOWN and accepts its connections, until it
// is redirected. name is its lib-name of CLIENT SETINFO.
func LeavesOnlyIfMoved(name string) bool {
	switch driver(name) {
	case "jedis", "lettuce", "node-redis":
		return true
	}
	return false
}

// AsksOneSentinel reports whether a driver asks only the first Sentinel that accepts its connection, and keeps its last master if that one
// names none. name is its lib-name of CLIENT SETINFO.
func AsksOneSentinel(name string) bool { return driver(name) == "lettuce" }

// RemembersRoles reports whether a driver asks a node for its role only when it connects and then once a minute, even if it has no master.
// name is its lib-name of CLIENT SETINFO.
func RemembersRoles(name string) bool { return strings.HasPrefix(name, "SE.Redis") }
