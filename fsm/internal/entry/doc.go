// Package entry defines the entries of the log, the batches and commands in them, and their encoding.
//
// The encoder writes every version from VersionMin to Version. The decoder accepts only what the encoder can write, never panics, and
// allocates in proportion to its input: it checks each count against the remaining bytes first. An entry with bytes after its last field
// is corrupt. The package doesn't know what a command does. Package fsm exports its types.
//
// # Notation
//
// Snapshots, replies and the messages between nodes use the same notation. Times are microseconds, written as int.
//
//	byte     one byte
//	flag     the byte 0 or 1
//	uint     unsigned varint: 7 bits a byte, low bits first, the top bit set in every byte but the last; at most 10 bytes
//	int      signed varint: zigzag (0, -1, 1, -2, ... become 0, 1, 2, 3, ...), then as uint
//	string   the length in bytes as uint, then the bytes
//	strings  a count as uint, then that many strings
//	list     a count as uint, then that many items
//
// # Entry
//
//	version       byte  20
//	kind          byte  see below
//	stamp term    uint  the term in which the leader made the stamp
//	stamp now     int   the lease clock
//	stamp wall    int   the wall time, since 1970
//	seed          uint  for the random numbers of scripts and of RANDOMKEY
//	memory limit  uint  the leader's, in bytes; 0 means none
//	stamp agreed  flag  since version 13: the wall time derives from the clocks of a quorum
//	script budget uint  since version 13: the leader's
//	throttled     flag  since version 13: expensive commands are deferred
//	shares budget flag  since version 14: the costs of the previous entry count, too
//	body                depends on the kind
//
// If the stamp's term differs from the entry's term in the log, the stamp moves no clock. Since version 5 the batches are also refused.
// The bodies are:
//
//	1 Batches       list of batches; since version 10, list of promotions
//	2 TermStart     empty
//	3 OpenProducer  node string, disk id string, producer epoch uint
//	4 RecordMember  six strings: node, disk id, raft address, client address, HTTP address, version of the binary;
//	                seat addresses strings, removed flag
//	5 Bootstrap     cluster id string, number of seats byte; since version 6, token floor uint (fencing tokens begin above it)
//	6 LoseWaits     producer uint: all its waiting commands end; 0, which is no producer, marks a hash check
//
// An entry of kind 1 without batches only advances the clock and expires the leases that are due.
//
// # Batch
//
// Followers send batches to the leader in the same encoding.
//
//	producer            uint  the index of the entry that opened the producer
//	sequence number     uint  1, 2, 3, ... for each producer
//	acknowledged        uint  the producer has the replies up to this sequence number
//	cancel              flag  return the cached replies of this sequence number, or make sure that it never runs
//	nonce               uint  since version 14: distinguishes batches that reuse a sequence number; 0 for none
//	acknowledged waits  list  request ids as uint: the producer has the reply, or no client waits for it
//	clients             list  four strings: name, address, library, node; since version 7, user string (empty for the default user);
//	                          since version 19, origin string (empty without a proxy)
//	commands            list  see below
//
// # Command
//
//	keyspace    byte     0 for the shared port, otherwise the number of the seat
//	database    byte     0 to 15
//	flags       byte     the sum of 1 (the EXEC of a MULTI), 2 (has a request id) and, since version 18, 4 (has a tag);
//	                     since version 19 also 12 (has a tag, and is pooled)
//	client      uint     an index into the clients of the batch
//	arguments   strings  at least one; the first is the command's name in lower case
//	request id  uint     only with flag 2, and never 0; a blocking command waits under it
//	tag                  only with flag 4: seven uints (stream, fence, lane, round, attempt, since, number), resent flag
//	senders     list     only if pooled, 1 to 15: keyspace byte, and four strings (name, address, library, origin)
//	watched     list     only with flag 1: database byte, key string, version uint
//	queued      list     only with flag 1: database byte, arguments strings
//
// # Promotion
//
// Promotions are sorted by "before", and run in that order. [Promotion] describes their effect.
//
//	from    two uints  the index of the command's batch in the entry, and the index of the command in that batch
//	before  two uints  the same for the earlier command
package entry
