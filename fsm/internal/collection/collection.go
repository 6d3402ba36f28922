package collection

// Collection is a value that has elements.
type Collection interface {
	// Len returns the number of elements.
	Len() int
	// Bytes returns the size that the memory limit counts, which is the same on every CPU architecture.
	Bytes() int64
}

// ElementBytes is the size that an element counts for in each tree that has it, beside its strings.
const ElementBytes = 100

// stringBytes returns the size of an element of a list or a set.
func stringBytes(s string) int64 { return ElementBytes + int64(len(s)) }

// KeyToken, stored as the fencing token of a member, stands for the token of its key.
const KeyToken = 0

// Issuer supplies the fencing tokens of new members. With a nil Issuer they get KeyToken.
type Issuer interface {
	Token(member string) uint64
}

func issue(in Issuer, member string) uint64 {
	if in == nil {
		return KeyToken
	}
	return in.Token(member)
}

// Fenced is a collection that stores a fencing token with each member: a Hash, whose members are its fields, or a SortedSet.
type Fenced interface {
	Collection
	// Token returns the token that is stored with a member, and false if there is no such member at now.
	Token(name string, now int64) (uint64, bool)
	// EachToken visits the members in the order of a snapshot, also expired ones, until visit returns false.
	EachToken(visit func(name string, token uint64) bool)
	// SetTokenAt stores the token of the member at a rank of that order.
	SetTokenAt(rank int, token uint64)
}
