package fsm

// The rows of the commands for sorted sets, as Redis has them in COMMAND DOCS.

var zsetRows = []row{
	{run: runZADD, Spec: &Spec{
		Name: "zadd", Arity: -4, Flags: Write | DenyOOM | Fast, First: 1, Last: 1, Step: 1,
		Group: "sorted-set", Since: "1.2.0", Args: "key [NX | XX] [GT | LT] [CH] [INCR] score member [score member ...]",
		Summary: "Add one or more members to a sorted set, or update its score if it already exists",
	}},
	{run: runZREM, Spec: &Spec{
		Name: "zrem", Arity: -3, Flags: Write | Fast, First: 1, Last: 1, Step: 1,
		Group: "sorted-set", Since: "1.2.0", Args: "key member [member ...]",
		Summary: "Remove one or more members from a sorted set",
	}},
	{run: runZSCORE, Spec: &Spec{
		Name: "zscore", Arity: 3, Flags: Read | Fast, First: 1, Last: 1, Step: 1,
		Group: "sorted-set", Since: "1.2.0", Args: "key member",
		Summary: "Get the score associated with the given member in a sorted set",
	}},
	{run: runZMSCORE, Spec: &Spec{
		Name: "zmscore", Arity: -3, Flags: Read | Fast, First: 1, Last: 1, Step: 1,
		Group: "sorted-set", Since: "6.2.0", Args: "key member [member ...]",
		Summary: "Get the score associated with the given members in a sorted set",
	}},
	{run: runZCARD, Spec: &Spec{
		Name: "zcard", Arity: 2, Flags: Read | Fast, First: 1, Last: 1, Step: 1,
		Group: "sorted-set", Since: "1.2.0", Args: "key",
		Summary: "Get the number of members in a sorted set",
	}},
	{run: runZCOUNT, Spec: &Spec{
		Name: "zcount", Arity: 4, Flags: Read | Fast, First: 1, Last: 1, Step: 1,
		Group: "sorted-set", Since: "2.0.0", Args: "key min max",
		Summary: "Count the members in a sorted set with scores within the given values",
	}},
	{run: runZLEXCOUNT, Spec: &Spec{
		Name: "zlexcount", Arity: 4, Flags: Read | Fast, First: 1, Last: 1, Step: 1,
		Group: "sorted-set", Since: "2.8.9", Args: "key min max",
		Summary: "Count the number of members in a sorted set between a given lexicographical range",
	}},
	{run: runZRANGE, Spec: &Spec{
		Name: "zrange", Arity: -4, Flags: Read, First: 1, Last: 1, Step: 1,
		Group: "sorted-set", Since: "1.2.0", Args: "key start stop [BYSCORE | BYLEX] [REV] [LIMIT offset count] [WITHSCORES]",
		Summary: "Return a range of members in a sorted set",
	}},
	{run: runZREVRANGE, Spec: &Spec{
		Name: "zrevrange", Arity: -4, Flags: Read, First: 1, Last: 1, Step: 1,
		Group: "sorted-set", Since: "1.2.0", Args: "key start stop [WITHSCORES]",
		Summary: "Return a range of members in a sorted set, by index, with scores ordered from high to low",
	}},
	{run: runZRANGEBYSCORE, Spec: &Spec{
		Name: "zrangebyscore", Arity: -4, Flags: Read, First: 1, Last: 1, Step: 1,
		Group: "sorted-set", Since: "1.0.5", Args: "key min max [WITHSCORES] [LIMIT offset count]",
		Summary: "Return a range of members in a sorted set, by score",
	}},
	{run: runZREVRANGEBYSCORE, Spec: &Spec{
		Name: "zrevrangebyscore", Arity: -4, Flags: Read, First: 1, Last: 1, Step: 1,
		Group: "sorted-set", Since: "2.2.0", Args: "key max min [WITHSCORES] [LIMIT offset count]",
		Summary: "Return a range of members in a sorted set, by score, with scores ordered from high to low",
	}},
	{run: runZRANGEBYLEX, Spec: &Spec{
		Name: "zrangebylex", Arity: -4, Flags: Read, First: 1, Last: 1, Step: 1,
		Group: "sorted-set", Since: "2.8.9", Args: "key min max [LIMIT offset count]",
		Summary: "Return a range of members in a sorted set, by lexicographical range",
	}},
	{run: runZREVRANGEBYLEX, Spec: &Spec{
		Name: "zrevrangebylex", Arity: -4, Flags: Read, First: 1, Last: 1, Step: 1,
		Group: "sorted-set", Since: "2.8.9", Args: "key max min [LIMIT offset count]",
		Summary: "Return a range of members in a sorted set, by lexicographical range, ordered from higher to lower strings.",
	}},
	{run: runZRANGESTORE, Spec: &Spec{
		Name: "zrangestore", Arity: -5, Flags: Write | DenyOOM, First: 1, Last: 2, Step: 1,
		Group: "sorted-set", Since: "6.2.0", Args: "dst src min max [BYSCORE | BYLEX] [REV] [LIMIT offset count]",
		Summary: "Store a range of members from sorted set into another key",
	}},
	{run: runZINCRBY, Spec: &Spec{
		Name: "zincrby", Arity: 4, Flags: Write | DenyOOM | Fast, First: 1, Last: 1, Step: 1,
		Group: "sorted-set", Since: "1.2.0", Args: "key increment member",
		Summary: "Increment the score of a member in a sorted set",
	}},
	{run: runZRANK, Spec: &Spec{
		Name: "zrank", Arity: -3, Flags: Read | Fast, First: 1, Last: 1, Step: 1,
		Group: "sorted-set", Since: "2.0.0", Args: "key member [WITHSCORE]",
		Summary: "Determine the index of a member in a sorted set",
	}},
	{run: runZREVRANK, Spec: &Spec{
		Name: "zrevrank", Arity: -3, Flags: Read | Fast, First: 1, Last: 1, Step: 1,
		Group: "sorted-set", Since: "2.0.0", Args: "key member [WITHSCORE]",
		Summary: "Determine the index of a member in a sorted set, with scores ordered from high to low",
	}},
	{run: runZREMRANGEBYSCORE, Spec: &Spec{
		Name: "zremrangebyscore", Arity: 4, Flags: Write, First: 1, Last: 1, Step: 1,
		Group: "sorted-set", Since: "1.2.0", Args: "key min max",
		Summary: "Remove all members in a sorted set within the given scores",
	}},
	{run: runZREMRANGEBYRANK, Spec: &Spec{
		Name: "zremrangebyrank", Arity: 4, Flags: Write, First: 1, Last: 1, Step: 1,
		Group: "sorted-set", Since: "2.0.0", Args: "key start stop",
		Summary: "Remove all members in a sorted set within the given indexes",
	}},
	{run: runZREMRANGEBYLEX, Spec: &Spec{
		Name: "zremrangebylex", Arity: 4, Flags: Write, First: 1, Last: 1, Step: 1,
		Group: "sorted-set", Since: "2.8.9", Args: "key min max",
		Summary: "Remove all members in a sorted set between the given lexicographical range",
	}},
	{run: runZPOPMIN, Spec: &Spec{
		Name: "zpopmin", Arity: -2, Flags: Write | Fast, First: 1, Last: 1, Step: 1,
		Group: "sorted-set", Since: "5.0.0", Args: "key [count]",
		Summary: "Remove and return members with the lowest scores in a sorted set",
	}},
	{run: runZPOPMAX, Spec: &Spec{
		Name: "zpopmax", Arity: -2, Flags: Write | Fast, First: 1, Last: 1, Step: 1,
		Group: "sorted-set", Since: "5.0.0", Args: "key [count]",
		Summary: "Remove and return members with the highest scores in a sorted set",
	}},
	{run: runZMPOP, Spec: &Spec{
		Name: "zmpop", Arity: -4, Flags: Write | MovableKeys,
		Group: "sorted-set", Since: "7.0.0", Args: "numkeys key [key ...] <MIN | MAX> [COUNT count]",
		Summary: "Remove and return members with scores in a sorted set",
	}},
	{run: runZRANDMEMBER, Spec: &Spec{
		// Not Read, though it changes nothing: what it draws comes with an entry.
		Name: "zrandmember", Arity: -2, First: 1, Last: 1, Step: 1,
		Group: "sorted-set", Since: "6.2.0", Args: "key [count [WITHSCORES]]",
		Summary: "Get one or multiple random elements from a sorted set",
	}},
	{run: runZUNION, Spec: &Spec{
		Name: "zunion", Arity: -3, Flags: Read | MovableKeys,
		Group: "sorted-set", Since: "6.2.0", Args: "numkeys key [key ...] [WEIGHTS weight [WEIGHTS weight ...]] [AGGREGATE SUM | MIN | MAX] [WITHSCORES]",
		Summary: "Add multiple sorted sets",
	}},
	{run: runZINTER, Spec: &Spec{
		Name: "zinter", Arity: -3, Flags: Read | MovableKeys,
		Group: "sorted-set", Since: "6.2.0", Args: "numkeys key [key ...] [WEIGHTS weight [WEIGHTS weight ...]] [AGGREGATE SUM | MIN | MAX] [WITHSCORES]",
		Summary: "Intersect multiple sorted sets",
	}},
	{run: runZDIFF, Spec: &Spec{
		Name: "zdiff", Arity: -3, Flags: Read | MovableKeys,
		Group: "sorted-set", Since: "6.2.0", Args: "numkeys key [key ...] [WITHSCORES]",
		Summary: "Subtract multiple sorted sets",
	}},
	{run: runZUNIONSTORE, Spec: &Spec{
		Name: "zunionstore", Arity: -4, Flags: Write | DenyOOM | MovableKeys, First: 1, Last: 1, Step: 1,
		Group: "sorted-set", Since: "2.0.0", Args: "destination numkeys key [key ...] [WEIGHTS weight [WEIGHTS weight ...]] [AGGREGATE SUM | MIN | MAX]",
		Summary: "Add multiple sorted sets and store the resulting sorted set in a new key",
	}},
	{run: runZINTERSTORE, Spec: &Spec{
		Name: "zinterstore", Arity: -4, Flags: Write | DenyOOM | MovableKeys, First: 1, Last: 1, Step: 1,
		Group: "sorted-set", Since: "2.0.0", Args: "destination numkeys key [key ...] [WEIGHTS weight [WEIGHTS weight ...]] [AGGREGATE SUM | MIN | MAX]",
		Summary: "Intersect multiple sorted sets and store the resulting sorted set in a new key",
	}},
	{run: runZDIFFSTORE, Spec: &Spec{
		Name: "zdiffstore", Arity: -4, Flags: Write | DenyOOM | MovableKeys, First: 1, Last: 1, Step: 1,
		Group: "sorted-set", Since: "6.2.0", Args: "destination numkeys key [key ...]",
		Summary: "Subtract multiple sorted sets and store the resulting sorted set in a new key",
	}},
	{run: runZINTERCARD, Spec: &Spec{
		Name: "zintercard", Arity: -3, Flags: Read | MovableKeys,
		Group: "sorted-set", Since: "7.0.0", Args: "numkeys key [key ...] [LIMIT limit]",
		Summary: "Intersect multiple sorted sets and return the cardinality of the result",
	}},
	{run: runZSCAN, Spec: &Spec{
		Name: "zscan", Arity: -3, Flags: Read, First: 1, Last: 1, Step: 1,
		Group: "sorted-set", Since: "2.8.0", Args: "key cursor [MATCH pattern] [COUNT count]",
		Summary: "Incrementally iterate sorted sets elements and associated scores",
	}},
}
