package fsm

// This file describes the layout of a snapshot, in the notation of package entry. Snapshot.WriteTo writes it, and Restore reads it.
//
// Every order is fixed, so two replicas that agree write the same bytes. The SHA-256 of a snapshot is the hash of the state, with the
// exception that Snapshot.WriteForHash gives. Restore returns a state only after it has verified the checksum. An error of Restore stops
// the node, so it doesn't check the limits of commands again: a value that has passed them by mistake must still come back.
//
// "Level" is the feature level. It is 1 until an entry of version 6 has been applied, and from then on the newest entry version less 4. A
// deadline of 2^63-1 means none. A database index is keyspace * 16 + database number.
//
// # Parts
//
//	magic       the 8 bytes "REDFENCE"
//	versions    three uints: snapshot (4), feature level (16), script engine (1)
//	head        index of the last entry uint, lease clock int, wall clock int, last fencing token uint, last key version uint,
//	            cluster id string, number of seats uint
//	membership  index uint, voters strings, non-voters strings
//	members     list, by name; each is the body of a RecordMember entry
//	removals    for WATCH: their number uint, then 4 bytes, big-endian, for each of removals.recent;
//	            before level 14, 4,096 uints: for each bucket of keys, the version at which one of its keys was last removed
//	producers   list of producer, by id
//	scripts     list of script: EVAL's before loaded ones, then by user, then the least recently used first
//	sessions    list of session, by id
//	releases    list of release: the recent releases of locks
//	votes       since level 15: list of release: the votes that releases have left, each with its own deadline
//	databases   list, by database index; each is a list of record
//	waiters     last arrival number uint, then a list of waiter, by arrival
//	ready       list of place, in the order of service: keys whose waiters an entry had no room to serve
//	freed       list of place: the same for locks
//	users       since level 3: list of user, by name
//	history     since level 15: dropped digests uint, list of digest uint, the oldest first (see acl.History)
//	settings    since level 16: source of the ACL file, source of the password, list of line, by name; upgraded members strings
//	            (see acl.Settings)
//	budget      since level 10: overruns uint, steps uint, replied uint (see usedBudget)
//	streams     since level 14: horizon uint, list of lane: first those that don't wait, the least recently used first
//	leases      since level 16: end of the partial knowledge int, start of the period int, then for that period and the one
//	            before, the longest lease's name string and length int (see recentLeases)
//	checksum    CRC-32C (Castagnoli) of all bytes before it; 4 bytes, big-endian
//
// # Items
//
//	producer      id uint, node string, disk id string, epoch uint, last sequence number uint, list of cached batch,
//	              list of cached wait; since level 12, list of deferred key, by hash
//	deferred key  hash of the name plus the database number uint, sequence number uint
//	cached batch  status uint (a BatchStatus); since level 10, nonce uint; list of answer
//	cached wait   request id uint, answer
//	answer        grant int (-1 for a deferred command), cost int, the output of reply.Append as a string
//	script        loaded flag, source string; since level 8, user string ("several users" for more than one)
//	session       id uint, name string, ttl int, deadline int, since int, client;
//	              since level 4, connection uint (of an ephemeral session, otherwise 0)
//	release       database index uint, name string, owner string; since level 4, hold id string; until int
//	waiter        arrival uint, producer uint, request id uint, database index uint,
//	              client strings (as for a client's first occurrence, below), command strings
//	lane          user string, the user's horizon uint, stream uint, the stream's fence uint, lane uint, round uint, attempt uint,
//	              next uint, lost uint, arrival uint, waits flag, index of its last use uint, lease clock at that use int,
//	              list of cached reply
//	cached reply  number uint, grant int, lease clock int, the output of reply.Append as a string
//	place         database index uint, key string
//	user          name string, flag (1 if the password in a node's settings is valid for it), rules string (see acl.ParseStored)
//	source        applied digest uint, restored flag, list of node string and digest uint, by node
//	line          user's name string, list of digest uint, ascending
//
// Releases are sorted by database, length of the name, name and owner. Those with a hold id follow all others: see releaseID.
// Since level 10 the final releases come last, with the hold id "\x00".
//
// A client is a number as uint. Clients are numbered from 0 in the order in which they first occur, and at that first occurrence strings
// follow the number: name, address, library and node. The user is a fifth string, unless it is the default user. Since level 8, a client
// whose memory is charged to another user has six strings: the fifth is its own user, and the sixth is the charged one. Since level 15,
// a client of a proxy has seven: the last is its origin.
//
// # Records
//
// The records of a database are sorted by the 64-bit FNV-1a hash of their keys, and by key where hashes collide. For a key longer than 1
// KiB, the length is XORed into the initial value, and only the first and last 512 bytes are hashed: see nametree.Hash.
//
//	record   kind uint (1 string, 2 hash, 3 list, 4 set, 5 sorted set, 6 lock), key string, value string (empty unless kind 1),
//	         deadline int, token uint, token of the grant on the seats uint, version uint, since int, client, options,
//	         then the elements of its kind
//	options  flag; if it is 1: session uint (0 for none), delay int, note string, and since level 4 the ids of the owner's holds
//	         as strings (none if it never used HOLD) and connection uint (of an ephemeral lock, otherwise 0)
//
// Since level 10, kind 7 is like kind 1, for a string that LOCK.ACQUIRE or LOCK.ACQUIREALL created.
//
// The elements depend on the kind. A hash, list, set or sorted set has at least one.
//
//	string      none
//	hash        list of field string and value string, in the order of insertion; since level 4, field leases;
//	            since level 5, member tokens
//	list        strings, from head to tail
//	set         strings: integers by value, then all other members by their bytes
//	sorted set  list of member string and score (8 bytes, IEEE 754, big-endian), by the bytes of the member;
//	            since level 5, member tokens
//	lock        permits uint (0 for SHARED), flag (1 if reserved for an exclusive holder), end of the delay int (0 for none),
//	            list of holder, by owner; the list is empty only during a delay
//
//	field leases   list, in the order of the fields: position of the field uint (0 for the first), deadline int
//	member tokens  flag (1 if RENAME, COPY or MOVE created the key: then no later member has a lower token than the key),
//	               then for each element, in order, its token less the key's token as int
//	holder         owner string, reserved flag, token uint (0 for a reservation), since int, deadline int, options, client
