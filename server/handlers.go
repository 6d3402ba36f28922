package server

import (
	"github.com/redfence/redfence/fsm/reply"
	"github.com/redfence/redfence/server/internal/auth"
	"github.com/redfence/redfence/server/internal/catalog"
	"github.com/redfence/redfence/server/internal/errs"
	"github.com/redfence/redfence/server/internal/pubsub"
	"github.com/redfence/redfence/server/internal/topology"
)

// frontEnd has the commands that the node executes itself, by the names of their rows in the
// command table (fsm/internal/command/frontend.go). A test checks that each row has a handler.
var frontEnd map[string]frontEndCommand

// stateless returns the handler of a command whose reply depends only on its arguments.
func stateless(run func(args []string) reply.Value) handler {
	return func(_ *connection, args []string) reply.Value { return run(args) }
}

func init() {
	help, ok, emptyList := stateless(catalog.Help), constant(reply.OK), constant(reply.List())
	frontEnd = map[string]frontEndCommand{
		"ping": {run: ping}, "echo": {run: echo}, "select": {run: selectDatabase},
		"quit": {run: quit, notQueued: true}, "reset": {run: reset, notQueued: true},
		"hello": {run: hello, notSlow: true}, "auth": {run: authenticate, notSlow: true}, // they bring a password

		"client|caching": {run: clientCaching}, "client|getname": {run: clientGetname}, "client|getredir": {run: clientGetredir},
		"client|help": {run: help}, "client|id": {run: clientID}, "client|info": {run: clientInfo},
		"client|kill": {run: clientKill, inOrder: true}, "client|list": {run: clientList, longReply: true},
		"client|no-evict": {run: clientNoEvict}, "client|no-touch": {run: clientNoTouch}, "client|pause": {run: constant(errNoPause)},
		"client|reply": {run: clientReply}, "client|setinfo": {run: clientSetinfo}, "client|setname": {run: clientSetname},
		"client|tracking": {run: clientTracking}, "client|trackinginfo": {run: clientTrackinginfo},
		"client|unblock": {run: clientUnblock, inOrder: true}, "client|unpause": {run: ok},

		"command": {run: stateless(catalog.Info), longReply: true}, "command|count": {run: stateless(catalog.Count)}, "command|docs": {run: stateless(catalog.Docs), longReply: true},
		"command|getkeys": {run: stateless(catalog.GetKeys), longReply: true}, "command|getkeysandflags": {run: stateless(catalog.GetKeysAndFlags), longReply: true},
		"command|help": {run: help}, "command|info": {run: stateless(catalog.Info), longReply: true}, "command|list": {run: stateless(catalog.List), longReply: true},

		"config|get": {run: configGet}, "config|help": {run: help}, "config|rewrite": {run: constant(errNoConfigFile)},
		"config|resetstat": {run: configResetstat, inOrder: true}, "config|set": {run: configSet, inOrder: true},

		"info": {run: serverInfo, inOrder: true}, "role": {run: role},
		"redfence|status": {run: redfenceStatus, inOrder: true}, "redfence|hash": {run: redfenceHash, inOrder: true},
		"redfence|init": {run: redfenceInit}, "redfence|remove": {run: redfenceRemove}, "redfence|transfer": {run: redfenceTransfer},
		"redfence|backup": {run: redfenceBackup}, "redfence|usage": {run: redfenceUsage}, "redfence|verify": {run: redfenceVerify}, "redfence|help": {run: help},

		"cluster|help": {run: inCluster(help)}, "cluster|info": {run: inCluster(clusterInfo)}, "cluster|keyslot": {run: inCluster(clusterKeyslot)},
		"cluster|links": {run: inCluster(emptyList)}, "cluster|myid": {run: inCluster(clusterMyID)}, "cluster|myshardid": {run: inCluster(clusterMyShardID)},
		"cluster|nodes": {run: inCluster(slotMap(clusterNodes))}, "cluster|replicas": {run: inCluster(clusterReplicas)}, "cluster|shards": {run: inCluster(slotMap((*topology.View).Shards))},
		"cluster|slaves": {run: inCluster(clusterReplicas)}, "cluster|slots": {run: inCluster(slotMap((*topology.View).Slots))},
		"readonly": {run: inCluster(ok)}, "readwrite": {run: inCluster(ok)}, "asking": {run: inCluster(ok)},

		"sentinel|ckquorum":                {run: aboutMaster(always((*topology.Sentinel).CheckQuorum))},
		"sentinel|get-master-addr-by-name": {run: sentinelMasterAddress}, "sentinel|help": {run: help},
		"sentinel|master": {run: sentinelMaster}, "sentinel|masters": {run: sentinelMasters},
		"sentinel|myid": {run: clusterMyID}, "sentinel|replicas": {run: aboutMaster(always((*topology.Sentinel).Replicas))},
		"sentinel|sentinels": {run: aboutMaster(always((*topology.Sentinel).Sentinels))}, "sentinel|slaves": {run: aboutMaster(always((*topology.Sentinel).Replicas))},

		"multi": {run: multi, notQueued: true}, "discard": {run: discard, notQueued: true},
		"exec":  {run: exec, notQueued: true, batched: true},
		"watch": {run: watch, notQueued: true}, "unwatch": {run: unwatch},

		"subscribe": {run: ofKind(pubsub.Channel, subscribe)}, "unsubscribe": {run: ofKind(pubsub.Channel, unsubscribe)},
		"psubscribe": {run: ofKind(pubsub.Pattern, subscribe)}, "punsubscribe": {run: ofKind(pubsub.Pattern, unsubscribe)},
		"ssubscribe": {run: ofKind(pubsub.Shard, subscribe)}, "sunsubscribe": {run: ofKind(pubsub.Shard, unsubscribe)},
		"pubsub|channels":      {run: ofKind(pubsub.Channel, topics), longReply: true, asksNodes: true},
		"pubsub|shardchannels": {run: ofKind(pubsub.Shard, topics), longReply: true, asksNodes: true},
		"pubsub|numsub":        {run: ofKind(pubsub.Channel, subscriberCounts)}, "pubsub|shardnumsub": {run: ofKind(pubsub.Shard, subscriberCounts)},
		"pubsub|numpat": {run: pubsubNumpat}, "pubsub|help": {run: help}, "lock.watch": {run: lockWatch},

		"lock.history": {run: lockHistory, longReply: true, asksNodes: true}, "lock.contention": {run: lockContention, longReply: true, asksNodes: true},
		"lock.poll": {run: lockPoll, notSlow: true}, "lock.leave": {run: lockLeave, batched: true},
		"wait": {run: wait, notSlow: true}, "waitaof": {run: waitaof, notSlow: true}, // they are told to take long

		"latency|doctor": {run: latencyDoctor}, "latency|help": {run: help}, "latency|histogram": {run: latencyHistogram, longReply: true},
		"latency|history": {run: latencyHistory, inOrder: true}, "latency|latest": {run: latencyLatest, inOrder: true},
		"latency|reset": {run: latencyReset, inOrder: true},
		"slowlog|get":   {run: slowlogGet, longReply: true}, "slowlog|help": {run: help}, "slowlog|len": {run: slowlogLen, inOrder: true},
		"slowlog|reset": {run: slowlogReset, inOrder: true},
		"memory|doctor": {run: memoryDoctor}, "memory|help": {run: help}, "memory|purge": {run: memoryPurge}, "memory|stats": {run: memoryStats, inOrder: true},

		"script|kill": {run: constant(errs.NoScriptRuns)}, "module|list": {run: emptyList}, "module|help": {run: help},
		"function|flush": {run: functionFlush}, "function|help": {run: help}, "function|list": {run: functionList},
		"acl|cat": {run: stateless(catalog.Categories), longReply: true}, "acl|deluser": {run: aclDeluser, notSlow: true}, "acl|dryrun": {run: withUsers((*auth.Authenticator).DryRun), inOrder: true, notSlow: true},
		"acl|genpass": {run: stateless(auth.GenPass)}, "acl|getuser": {run: withUsers((*auth.Authenticator).GetUser), inOrder: true}, "acl|help": {run: help}, "acl|list": {run: withUsers((*auth.Authenticator).List), longReply: true},
		"acl|load": {run: aclLoad}, "acl|log": {run: aclLog, longReply: true, asksNodes: true}, "acl|save": {run: constant(errACLSave)},
		"acl|setuser": {run: aclSetuser, notSlow: true}, "acl|users": {run: withUsers((*auth.Authenticator).Users), longReply: true}, "acl|whoami": {run: aclWhoami},
	}
}
