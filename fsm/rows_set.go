package fsm

// The rows of the commands for sets, as Redis has them in COMMAND DOCS.

var setRows = []row{
	{run: runSADD, Spec: &Spec{
		Name: "sadd", Arity: -3, Flags: Write | DenyOOM | Fast, First: 1, Last: 1, Step: 1,
		Group: "set", Since: "1.0.0", Args: "key member [member ...]",
		Summary: "Add one or more members to a set",
	}},
	{run: runSREM, Spec: &Spec{
		Name: "srem", Arity: -3, Flags: Write | Fast, First: 1, Last: 1, Step: 1,
		Group: "set", Since: "1.0.0", Args: "key member [member ...]",
		Summary: "Remove one or more members from a set",
	}},
	{run: runSISMEMBER, Spec: &Spec{
		Name: "sismember", Arity: 3, Flags: Read | Fast, First: 1, Last: 1, Step: 1,
		Group: "set", Since: "1.0.0", Args: "key member",
		Summary: "Determine if a given value is a member of a set",
	}},
	{run: runSMISMEMBER, Spec: &Spec{
		Name: "smismember", Arity: -3, Flags: Read | Fast, First: 1, Last: 1, Step: 1,
		Group: "set", Since: "6.2.0", Args: "key member [member ...]",
		Summary: "Returns the membership associated with the given elements for a set",
	}},
	{run: runSCARD, Spec: &Spec{
		Name: "scard", Arity: 2, Flags: Read | Fast, First: 1, Last: 1, Step: 1,
		Group: "set", Since: "1.0.0", Args: "key",
		Summary: "Get the number of members in a set",
	}},
	{run: runSMEMBERS, Spec: &Spec{
		Name: "smembers", Arity: 2, Flags: Read, First: 1, Last: 1, Step: 1,
		Group: "set", Since: "1.0.0", Args: "key",
		Summary: "Get all the members in a set",
	}},
	{run: runSPOP, Spec: &Spec{
		Name: "spop", Arity: -2, Flags: Write | Fast, First: 1, Last: 1, Step: 1,
		Group: "set", Since: "1.0.0", Args: "key [count]",
		Summary: "Remove and return one or multiple random members from a set",
	}},
	{run: runSRANDMEMBER, Spec: &Spec{
		// Not Read, though it changes nothing: what it draws comes with an entry.
		Name: "srandmember", Arity: -2, First: 1, Last: 1, Step: 1,
		Group: "set", Since: "1.0.0", Args: "key [count]",
		Summary: "Get one or multiple random members from a set",
	}},
	{run: runSMOVE, Spec: &Spec{
		Name: "smove", Arity: 4, Flags: Write | Fast, First: 1, Last: 2, Step: 1,
		Group: "set", Since: "1.0.0", Args: "source destination member",
		Summary: "Move a member from one set to another",
	}},
	{run: runSINTER, Spec: &Spec{
		Name: "sinter", Arity: -2, Flags: Read, First: 1, Last: -1, Step: 1,
		Group: "set", Since: "1.0.0", Args: "key [key ...]",
		Summary: "Intersect multiple sets",
	}},
	{run: runSINTERCARD, Spec: &Spec{
		Name: "sintercard", Arity: -3, Flags: Read | MovableKeys,
		Group: "set", Since: "7.0.0", Args: "numkeys key [key ...] [LIMIT limit]",
		Summary: "Intersect multiple sets and return the cardinality of the result",
	}},
	{run: runSUNION, Spec: &Spec{
		Name: "sunion", Arity: -2, Flags: Read, First: 1, Last: -1, Step: 1,
		Group: "set", Since: "1.0.0", Args: "key [key ...]",
		Summary: "Add multiple sets",
	}},
	{run: runSDIFF, Spec: &Spec{
		Name: "sdiff", Arity: -2, Flags: Read, First: 1, Last: -1, Step: 1,
		Group: "set", Since: "1.0.0", Args: "key [key ...]",
		Summary: "Subtract multiple sets",
	}},
	{run: runSINTERSTORE, Spec: &Spec{
		Name: "sinterstore", Arity: -3, Flags: Write | DenyOOM, First: 1, Last: -1, Step: 1,
		Group: "set", Since: "1.0.0", Args: "destination key [key ...]",
		Summary: "Intersect multiple sets and store the resulting set in a key",
	}},
	{run: runSUNIONSTORE, Spec: &Spec{
		Name: "sunionstore", Arity: -3, Flags: Write | DenyOOM, First: 1, Last: -1, Step: 1,
		Group: "set", Since: "1.0.0", Args: "destination key [key ...]",
		Summary: "Add multiple sets and store the resulting set in a key",
	}},
	{run: runSDIFFSTORE, Spec: &Spec{
		Name: "sdiffstore", Arity: -3, Flags: Write | DenyOOM, First: 1, Last: -1, Step: 1,
		Group: "set", Since: "1.0.0", Args: "destination key [key ...]",
		Summary: "Subtract multiple sets and store the resulting set in a key",
	}},
	{run: runSSCAN, Spec: &Spec{
		Name: "sscan", Arity: -3, Flags: Read, First: 1, Last: 1, Step: 1,
		Group: "set", Since: "2.8.0", Args: "key cursor [MATCH pattern] [COUNT count]",
		Summary: "Incrementally iterate Set elements",
	}},
}
