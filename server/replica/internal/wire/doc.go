// Package wire encodes what nodes send each other, apart from raft's own messages.
//
// It guarantees that nodes of different versions understand each other as long as both speak a common Version, that bytes from an unknown
// sender take no memory that has not been received, and that no part of a message is taken for the whole.
//
// Package replica and its packages call it. Read handshake.go (how a connection begins) first, then message.go (what follows).
//
// # Handshake
//
// A connection to the raft port begins with TLS, if package connect chooses that, and then with a handshake from each side, the dialer's
// first. The acceptor refuses a handshake that doesn't match before it reads anything else. Fixed-size numbers are big-endian. A short
// string is one byte of length, then the bytes.
//
//	magic    4 bytes        "RFNC"
//	version  1 byte
//	code     1 byte         from the dialer, the purpose: 1 raft, 2 batches and reads, 3 bootstrap and membership;
//	                        from the acceptor, the verdict: 0 means accepted
//	length   2 bytes        of the fields below
//	ids      short strings  five: cluster id, node id, disk id, CPU architecture, id of the node that the dialer wants
//	nonce    short string   at least 32 bytes, of which 32 are random, or empty if the node has no cluster secret
//	proof    short string   see proof.go; may be empty
//	strict   1 byte         1 if the node requires a proof, otherwise 0
//
// A connection uses the older version of its two ends. The dialer begins with its newest version. If the acceptor refuses it, the dialer
// retries with the version that the refusal names.
//
// A connection of purpose 1 then carries the messages of hashicorp/raft, including the polls of package transport. The other purposes
// carry frames: the length of the body in 4 bytes, the type in 1 byte, then the body. Purpose 3 has one request (type 1) and one answer
// (type 2), both in JSON.
//
// # Messages
//
// These are the frames of purpose 2, in the notation of package fsm/internal/entry. A follower sends:
//
//	1 OpenProducer  disk id string, epoch uint
//	2 Submit        a batch
//	3 Read          id uint, then a batch that has one client and the commands
//	4 Info          JSON: the follower's addresses, whether it wants keyspace events, whether it has subscribers,
//	                its leader priority, whether it is unfit to lead, and its fault
//	5 Alive         empty; sent twice a second
//	6 QueryAll      id uint, strings (one question): a query to all other nodes, for example about their subscribers
//	7 NodeAnswer    id uint, strings (one answer): the answer to a QueryNode with the same id
//	8 ClockAnswer   its six fields, each as int
//
// The leader sends:
//
//	16 Serving         term uint
//	17 Stopped         empty
//	18 ProducerOpened  epoch uint, producer uint (0 if OpenProducer failed)
//	19 Result          producer uint, sequence number uint, status byte, nonce uint, list of answer
//	20 Lost            producer uint, sequence number uint, flag (1: the batch was not proposed; 0: its outcome is unknown)
//	21 ReadResult      id uint, flag (0 if the node did not lead), list of answer
//	22 Events          index of the previous entry with events uint, index uint, flag (1 if keyspace events are included),
//	                   list of event; sent only to nodes with subscribers
//	23 Woken           producer uint, request id uint, list of one answer: the reply to a command that waited
//	24 QueryNode       like QueryAll, but a query to this node alone
//	25 AllAnswers      id uint, strings: the answers to a QueryAll, or none if they are unknown
//	26 ClockQuery      its four fields, each as int; sent at the start of a connection and twice a second
//
// Their items are:
//
//	answer  grant int, cost int, hits uint, misses uint, the output of reply.Append
//	event   four bytes: kind, keyspace, database, class; three strings: name, key, payload;
//	        owner string, node string, token uint
//
// A node serves subscribers only for 3.5 s after it has sent a Read that the leader answered. The leader leaves a node out of a query
// about subscribers only after 4 s without a message from it.
package wire
