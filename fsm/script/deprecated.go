package script

// Names of release 0.1.0. CHANGELOG.md lists those that could not be kept.

// Check returns an [*Error] if text doesn't compile within lim.
//
// Deprecated: Use [Compile].
func Check(text string, lim Limits) error {
	_, err := Compile(text, lim)
	return err
}

// RESP3 reports whether the script asked for RESP3 replies by redis.setresp.
//
// Deprecated: The engine converts replies itself.
func (b *Budget) RESP3() bool { return b.resp3 }

// Fields returns the limits of release 0.1.0 in a fixed order.
//
// Deprecated: Use the fields by name.
func (l *Limits) Fields() []*int64 {
	return []*int64{
		&l.Instructions, &l.Memory, &l.MaxText, &l.MaxNesting, &l.MaxOperators,
		&l.MaxLocals, &l.MaxUpvalues, &l.MaxRegisters, &l.MaxCallDepth, &l.MaxNativeDepth,
		&l.MaxStack, &l.MaxUnpack, &l.MaxPatternDeep, &l.MaxJSONNesting,
	}
}
