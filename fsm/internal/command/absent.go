package command

import "strings"

// absentRows are the commands of Redis 7.0 that Redfence lacks. Their errors begin like the one for an unknown command, which drivers match
// in order to fall back, and give the reason.
var absentRows = absentOf([]absence{
	{"stream", "streams are not kept here",
		"xack xadd xautoclaim xclaim xdel xgroup xinfo xlen xpending xrange xread xreadgroup xrevrange xsetid xtrim"},
	{"geo", "positions are not kept here",
		"geoadd geodist geohash geopos georadius georadius_ro georadiusbymember georadiusbymember_ro geosearch geosearchstore"},
	{"hyperloglog", "estimates of counts are not kept here", "pfadd pfcount pfdebug pfmerge pfselftest"},
	{"bitmap", "bits of strings are not addressed here", "bitcount bitfield bitfield_ro bitop bitpos getbit setbit"},
	{"string", "strings are not compared here", "lcs"},
	{"generic", "values are not moved between servers here", "dump restore restore-asking migrate"},
	{"generic", "a lock server does not sort", "sort sort_ro"},
	{"scripting", "use EVAL and EVALSHA", "fcall fcall_ro function|delete function|dump function|kill function|load function|restore function|stats"},
	{"server", "every acknowledged write is on the disks of a majority already", "save bgsave bgrewriteaof lastsave"},
	{"server", "replication is by Raft and needs no command", "replicaof slaveof replconf psync sync failover"},
	{"cluster", "all slots belong to all nodes, and nodes join and leave by the commands of redfence", "cluster|addslots cluster|addslotsrange cluster|bumpepoch " +
		"cluster|count-failure-reports cluster|delslots cluster|delslotsrange cluster|failover cluster|flushslots cluster|forget cluster|meet " +
		"cluster|replicate cluster|reset cluster|saveconfig cluster|set-config-epoch cluster|setslot"},
	{"server", "subscribe to keyspace events instead", "monitor"},
	{"server", "end the process with SIGTERM", "shutdown"},
	{"server", "the version is in INFO", "lolwut"},
	{"server", "a name is one lock on both kinds of port, database by database", "swapdb"},
	{"server", "there is no module to load", "module|load module|loadex module|unload"},
	{"server", "latency is in the metrics", "latency|graph"},
	{"server", "the allocator is Go's own", "memory|malloc-stats"},
	{"scripting", "scripts can't be stepped through on a server that replicates them", "script|debug"},
})

// absence is a reason and the commands that are absent for it.
type absence struct {
	group, reason, names string
}

func absentOf(all []absence) []Spec {
	rows := []Spec{{
		Name: "debug", Arity: -2, Flags: Admin | NoScript | Loading, Group: "server",
		Summary: "Refused as Redis refuses it by default.",
		Text:    "ERR DEBUG command not allowed. Redfence doesn't implement it, and no setting enables it.",
	}}
	for _, a := range all {
		for _, name := range strings.Fields(a.names) {
			rows = append(rows, Spec{
				Name: name, Arity: -1, Group: a.group, Summary: "Absent: " + a.reason + ".",
				Text: "ERR unknown command '" + strings.ReplaceAll(name, "|", " ") + "': " + a.reason,
			})
		}
	}
	return rows
}
