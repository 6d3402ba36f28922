package fsm

// The rows of the commands for hashes, as Redis has them in COMMAND DOCS.

var hashRows = []row{
	{run: runHSET, Spec: &Spec{
		Name: "hset", Arity: -4, Flags: Write | DenyOOM | Fast, First: 1, Last: 1, Step: 1,
		Group: "hash", Since: "2.0.0", Args: "key field value [field value ...]",
		Summary: "Set the string value of a hash field",
	}},
	{run: runHSETNX, Spec: &Spec{
		Name: "hsetnx", Arity: 4, Flags: Write | DenyOOM | Fast, First: 1, Last: 1, Step: 1,
		Group: "hash", Since: "2.0.0", Args: "key field value",
		Summary: "Set the value of a hash field, only if the field does not exist",
	}},
	{run: runHMSET, Spec: &Spec{
		Name: "hmset", Arity: -4, Flags: Write | DenyOOM | Fast, First: 1, Last: 1, Step: 1,
		Group: "hash", Since: "2.0.0", Args: "key field value [field value ...]",
		Summary: "Set multiple hash fields to multiple values",
	}},
	{run: runHGET, Spec: &Spec{
		Name: "hget", Arity: 3, Flags: Read | Fast, First: 1, Last: 1, Step: 1,
		Group: "hash", Since: "2.0.0", Args: "key field",
		Summary: "Get the value of a hash field",
	}},
	{run: runHMGET, Spec: &Spec{
		Name: "hmget", Arity: -3, Flags: Read | Fast, First: 1, Last: 1, Step: 1,
		Group: "hash", Since: "2.0.0", Args: "key field [field ...]",
		Summary: "Get the values of all the given hash fields",
	}},
	{run: runHGETALL, Spec: &Spec{
		Name: "hgetall", Arity: 2, Flags: Read, First: 1, Last: 1, Step: 1,
		Group: "hash", Since: "2.0.0", Args: "key",
		Summary: "Get all the fields and values in a hash",
	}},
	{run: runHDEL, Spec: &Spec{
		Name: "hdel", Arity: -3, Flags: Write | Fast, First: 1, Last: 1, Step: 1,
		Group: "hash", Since: "2.0.0", Args: "key field [field ...]",
		Summary: "Delete one or more hash fields",
	}},
	{run: runHEXISTS, Spec: &Spec{
		Name: "hexists", Arity: 3, Flags: Read | Fast, First: 1, Last: 1, Step: 1,
		Group: "hash", Since: "2.0.0", Args: "key field",
		Summary: "Determine if a hash field exists",
	}},
	{run: runHLEN, Spec: &Spec{
		Name: "hlen", Arity: 2, Flags: Read | Fast, First: 1, Last: 1, Step: 1,
		Group: "hash", Since: "2.0.0", Args: "key",
		Summary: "Get the number of fields in a hash",
	}},
	{run: runHSTRLEN, Spec: &Spec{
		Name: "hstrlen", Arity: 3, Flags: Read | Fast, First: 1, Last: 1, Step: 1,
		Group: "hash", Since: "3.2.0", Args: "key field",
		Summary: "Get the length of the value of a hash field",
	}},
	{run: runHKEYS, Spec: &Spec{
		Name: "hkeys", Arity: 2, Flags: Read, First: 1, Last: 1, Step: 1,
		Group: "hash", Since: "2.0.0", Args: "key",
		Summary: "Get all the fields in a hash",
	}},
	{run: runHVALS, Spec: &Spec{
		Name: "hvals", Arity: 2, Flags: Read, First: 1, Last: 1, Step: 1,
		Group: "hash", Since: "2.0.0", Args: "key",
		Summary: "Get all the values in a hash",
	}},
	{run: runHINCRBY, Spec: &Spec{
		Name: "hincrby", Arity: 4, Flags: Write | DenyOOM | Fast, First: 1, Last: 1, Step: 1,
		Group: "hash", Since: "2.0.0", Args: "key field increment",
		Summary: "Increment the integer value of a hash field by the given number",
	}},
	{run: runHINCRBYFLOAT, Spec: &Spec{
		Name: "hincrbyfloat", Arity: 4, Flags: Write | DenyOOM | Fast, First: 1, Last: 1, Step: 1,
		Group: "hash", Since: "2.6.0", Args: "key field increment",
		Summary: "Increment the float value of a hash field by the given amount",
	}},
	{run: runHSCAN, Spec: &Spec{
		Name: "hscan", Arity: -3, Flags: Read, First: 1, Last: 1, Step: 1,
		Group: "hash", Since: "2.8.0", Args: "key cursor [MATCH pattern] [COUNT count]",
		Summary: "Incrementally iterate hash fields and associated values",
	}},
	{run: runHRANDFIELD, Spec: &Spec{
		// Not Read, though it changes nothing: what it draws comes with an entry.
		Name: "hrandfield", Arity: -2, First: 1, Last: 1, Step: 1,
		Group: "hash", Since: "6.2.0", Args: "key [count [WITHVALUES]]",
		Summary: "Get one or multiple random fields from a hash",
	}},
}
