package redlockcompat

import "strings"

// Identity towards drivers: what HELLO, INFO and ROLE say. Drivers choose
// commands and protocols by it, so it names what Redfence can stand in for and
// not what it is; redfence_version stands beside it.
const (
	// ServerName is HELLO's server. Drivers know no other name.
	ServerName = "redis"
	// RedisVersion has three numbers, since some drivers accept nothing else. It
	// is high enough for EVAL_RO, EXPIRE with conditions and CLIENT SETINFO, and
	// below the versions from which drivers send commands that are not here.
	RedisVersion = "7.2.0"
	// Mode is that of a seat, and by default of every node: each serves
	// any command, so a driver needs no other master and no slots.
	Mode = "standalone"
	// SentinelMode is the mode of a port for Sentinel clients.
	SentinelMode = "sentinel"
	// ClusterDisabled is the text by which cluster-aware drivers (rueidis,
	// StackExchange.Redis) recognise a server without slots and go on.
	ClusterDisabled = "ERR This instance has cluster support disabled"
)

// AsksEveryServer reports whether a driver asks every server for slots, whatever its user has configured, and would then refuse commands whose keys
// have different slots. name is what it says by CLIENT SETINFO; StackExchange.Redis lets users append to it.
func AsksEveryServer(name string) bool {
	return name == "rueidis" || name == "valkey-go" || strings.HasPrefix(name, "SE.Redis")
}
