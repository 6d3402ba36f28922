package script

// Scripts of locks do little but redis.call with KEYS, ARGV and constants, for which the
// machine would look up the same globals again and again. The first instruction of such a
// sequence is replaced by one that does all of it, at the same cost. The others stay: they
// run when a script has given KEYS or ARGV a metatable, and errors name what they load.

// command is a sequence that calls redis.call or redis.pcall.
type command struct {
	protected bool // redis.pcall
	args      []source
	behind    int // instructions of the sequence behind the first
}

// source is where an argument comes from.
type source struct {
	from place
	at   int32 // the constant, the register, or the constant that is the index
}

type place uint8

const (
	ofConstants place = iota
	ofRegisters
	ofKeys
	ofArgv
)

// shorten looks at the instructions from start on, which are a call.
func (c *compiler) shorten(start int) {
	code := c.p.code[start:]
	last := len(code) - 1
	if last < 2 || code[0].op != opGetGlobal || c.p.consts[code[0].b] != str("redis") || !c.isField(code[:2]) {
		return
	}
	name := c.p.consts[^code[1].c]
	if name != str("call") && name != str("pcall") {
		return
	}
	cmd := command{protected: name == str("pcall"), behind: last}
	for rest := code[2:last]; len(rest) > 0; {
		s, n := c.source(rest, code[0].a+1+int32(len(cmd.args)))
		if n == 0 {
			return
		}
		cmd.args, rest = append(cmd.args, s), rest[n:]
	}
	if int(code[last].b) != len(cmd.args) {
		return
	}
	code[0].op, code[0].c = opCommand, int32(len(c.p.commands))
	c.p.commands = append(c.p.commands, cmd)
}

// source is what the first of the instructions put into a register, and how many they are: 0 if
// they do something else.
func (c *compiler) source(code []instr, reg int32) (s source, n int) {
	switch i := &code[0]; {
	case i.a != reg:
	case i.op == opLoadK:
		return source{ofConstants, i.b}, 1
	case i.op == opMove && i.b >= 0:
		return source{ofRegisters, i.b}, 1
	case i.op == opArgument && len(code) > 1:
		return source{place(i.c), ^code[1].c}, 2
	}
	return source{}, 0
}

// shortenArgument looks at the instructions from start on, which index something.
func (c *compiler) shortenArgument(start int) {
	code := c.p.code[start:]
	if len(code) != 2 || code[0].op != opGetGlobal || !c.isField(code) || c.p.consts[^code[1].c].kind != kNumber {
		return
	}
	switch c.p.consts[code[0].b] {
	case keysName:
		code[0].op, code[0].c = opArgument, int32(ofKeys)
	case argvName:
		code[0].op, code[0].c = opArgument, int32(ofArgv)
	}
}

// isField says whether the second instruction indexes what the first has loaded, by a
// constant, and puts the value in its place.
func (c *compiler) isField(code []instr) bool {
	i := &code[1]
	return i.op == opGetTable && i.a == code[0].a && i.b == i.a && i.c < 0
}

// doCommand runs the sequence that begins with i.
func doCommand(m *machine, f *frame, i *instr) bool {
	cmd := &f.cl.p.commands[i.c]
	for n, s := range cmd.args {
		v := &f.regs[int(i.a)+1+n]
		switch s.from {
		case ofConstants:
			*v = f.consts[s.at]
		case ofRegisters:
			*v = f.regs[s.at]
		default:
			var known bool
			*v, known = m.argument(s.from, &f.consts[s.at])
			if !known {
				return doGetGlobal(m, f, i)
			}
		}
	}
	m.spend(int64(cmd.behind))
	f.pc += cmd.behind
	fn := f.base + int(i.a)
	m.stack[fn] = m.redisCall
	if cmd.protected {
		m.stack[fn] = m.redisPcall
	}
	m.precall(fn, len(cmd.args), int(f.code[f.pc-1].c))
	return false
}

// doArgument gets KEYS[n] or ARGV[n], which takes two instructions.
func doArgument(m *machine, f *frame, i *instr) bool {
	v, known := m.argument(place(i.c), &f.consts[^f.code[f.pc].c])
	if !known {
		return doGetGlobal(m, f, i)
	}
	m.spend(1)
	f.pc++
	f.regs[i.a] = v
	return false
}

// argument is KEYS[n] or ARGV[n], unless it takes a metatable to tell.
func (m *machine) argument(of place, n *value) (v value, known bool) {
	t := &m.keys
	if of == ofArgv {
		t = &m.argv
	}
	v = t.get(n)
	return v, v.kind != kNil || t.meta == nil
}
