package script

import (
	"encoding/binary"
	"math"
	"slices"
	"strconv"
	"strings"
)

// The struct library turns values into C's bytes and back, on a machine where an
// int has 4 bytes, a long 8, and the lowest byte comes first.
var structLibrary = []entry{{"pack", structPack}, {"size", structSize}, {"unpack", structUnpack}}

// structIntegerMax is how many bytes an integer may have, structAlign what ! alone
// aligns to.
const (
	structIntegerMax = 32
	structAlign      = 8
)

// layout walks through a format.
type layout struct {
	m     *machine
	left  string // of the format
	big   bool
	align int
	opt   byte
	size  int // of what opt stands for; 0 if that depends on the data
}

func (m *machine) newLayout(format string) *layout {
	m.spendSince4(len(format) / BytesPerStep)
	format, _, _ = strings.Cut(format, "\x00")
	return &layout{m: m, left: format, align: 1}
}

// next finds the next option and what has to be skipped before it at a position.
func (l *layout) next(pos int) (skip int, ok bool) {
	for l.left != "" {
		l.m.spend(1)
		l.opt, l.left = l.left[0], l.left[1:]
		switch l.opt {
		case 'b', 'B', 'x':
			l.size = 1
		case 'h', 'H':
			l.size = 2
		case 'f':
			l.size = 4
		case 'l', 'L', 'T', 'd':
			l.size = 8
		case 'i', 'I':
			l.size = l.number(4)
			if l.size > structIntegerMax {
				l.m.errorf("integral size ", strconv.Itoa(l.size), " is larger than limit of ", strconv.Itoa(structIntegerMax))
			}
		case 'c':
			l.size = l.number(1)
			return 0, true
		case 's':
			l.size = 0
		default:
			l.control()
			continue
		}
		if size := min(l.size, l.align); size > 0 {
			skip = (size - pos&(size-1)) & (size - 1)
		}
		return skip, true
	}
	return 0, false
}

func (l *layout) control() {
	switch l.opt {
	case ' ':
	case '>', '<':
		l.big = l.opt == '>'
	case '!':
		l.align = l.number(structAlign)
		if l.align <= 0 || l.align&(l.align-1) != 0 {
			l.m.errorf("alignment ", strconv.Itoa(l.align), " is not a power of 2")
		}
	default:
		l.m.argError(1, "invalid format option '"+string([]byte{l.opt})+"'")
	}
}

// number reads what follows an option.
func (l *layout) number(otherwise int) int {
	if l.left == "" || !isDigit(l.left[0]) {
		return otherwise
	}
	n := 0
	for ; l.left != "" && isDigit(l.left[0]); l.left = l.left[1:] {
		n = n*10 + int(l.left[0]-'0')
		if n > math.MaxInt32 {
			l.m.errorf("integral size overflow")
		}
	}
	return n
}

// order puts the lowest byte first, or what came so into the format's order.
func (l *layout) order(b []byte) []byte {
	if l.big {
		slices.Reverse(b)
	}
	return b
}

func structPack(m *machine, args []value) []value {
	l := m.newLayout(m.checkString(args, 1))
	args = append(args, nilValue) // what errors call an argument that isn't there
	var out []byte
	arg := 2
	for {
		skip, ok := l.next(len(out))
		if !ok {
			return m.one(m.newString(string(out)))
		}
		m.grow(2 * structIntegerMax)
		out = append(out, make([]byte, skip)...)
		var b [structIntegerMax]byte
		switch l.opt {
		case 'x':
			out = append(out, 0)
			continue
		case 'c', 's':
			s := m.checkString(args, arg)
			if l.size == 0 {
				l.size = len(s)
			}
			if len(s) < l.size {
				m.argError(arg+1, "string too short") // Redis counts so
			}
			m.chargeString(l.size)
			out = append(out, s[:l.size]...)
			if l.opt == 's' {
				out = append(out, 0)
			}
		case 'f':
			binary.LittleEndian.PutUint32(b[:], singleBits(m.checkNumber(args, arg)))
			out = append(out, l.order(b[:4])...)
		case 'd':
			binary.LittleEndian.PutUint64(b[:], doubleBits(m.checkNumber(args, arg)))
			out = append(out, l.order(b[:8])...)
		default:
			binary.LittleEndian.PutUint64(b[:], unsigned(m.checkNumber(args, arg)))
			out = append(out, l.order(b[:l.size])...)
		}
		arg++
	}
}

// unsigned is C's conversion to an unsigned long, where a negative number wraps,
// with one answer for what doesn't fit.
func unsigned(f float64) uint64 {
	switch {
	case f >= 1<<64:
		return 0
	case f >= 1<<63:
		return uint64(f)
	}
	return uint64(truncate(f))
}

// A value that is no number has one spelling, whatever processor made it.
func doubleBits(f float64) uint64 {
	if f != f {
		return 0xfff8 << 48
	}
	return math.Float64bits(f)
}

func singleBits(f float64) uint32 {
	if f != f {
		return 0xffc0 << 16
	}
	return math.Float32bits(float32(f))
}

func structSize(m *machine, args []value) []value {
	l := m.newLayout(m.checkString(args, 1))
	for pos := 0; ; pos += l.size {
		skip, ok := l.next(pos)
		if !ok {
			return m.one(number(float64(pos)))
		}
		if l.opt == 's' {
			m.argError(1, "option 's' has no fixed size")
		}
		if l.opt == 'c' && l.size == 0 {
			m.argError(1, "option 'c0' has no fixed size")
		}
		pos += skip
	}
}

func structUnpack(m *machine, args []value) []value {
	l := m.newLayout(m.checkString(args, 1))
	data := m.checkString(args, 2)
	start := m.optInt(args, 3, 1)
	if start == 0 {
		m.argError(3, "offset must be 1 or greater")
	}
	if l.left != "" && (start < 0 || start > int64(len(data)+1)) {
		m.argError(2, "data string too short")
	}
	pos := int(start - 1)
	var out []value
	for {
		skip, ok := l.next(pos)
		if !ok {
			return append(out, number(float64(pos+1)))
		}
		if int64(len(out)) >= m.lim.MaxUnpack {
			m.errorf("stack overflow (too many results)")
		}
		m.grow(sizeValue)
		pos += skip
		if l.opt == 'c' && l.size == 0 {
			if len(out) == 0 || out[len(out)-1].kind != kNumber {
				m.errorf("format 'c0' needs a previous size")
			}
			l.size = int(min(unsigned(out[len(out)-1].num), math.MaxInt32))
			out = out[:len(out)-1]
		}
		if l.size > len(data)-pos {
			m.argError(2, "data string too short")
		}
		if l.opt == 's' {
			l.size = strings.IndexByte(data[pos:], 0) + 1
			if l.size == 0 {
				m.spendSince4((len(data) - pos) / BytesPerStep)
				m.errorf("unfinished string in data")
			}
		}
		if l.opt != 'x' {
			out = append(out, l.read(data[pos:pos+l.size]))
		}
		pos += l.size
	}
}

// read makes a value of the bytes that an option stands for.
func (l *layout) read(raw string) value {
	switch l.opt {
	case 'c':
		return l.m.newString(raw)
	case 's':
		return l.m.newString(raw[:len(raw)-1])
	}
	var b [structIntegerMax]byte
	copy(b[:], raw)
	l.order(b[:l.size])
	switch l.opt {
	case 'f':
		return number(float64(math.Float32frombits(binary.LittleEndian.Uint32(b[:]))))
	case 'd':
		return number(math.Float64frombits(binary.LittleEndian.Uint64(b[:])))
	}
	n := binary.LittleEndian.Uint64(b[:])
	if l.opt >= 'a' { // signed
		unused := max(64-8*l.size, 0)
		return number(float64(int64(n<<unused) >> unused))
	}
	return number(float64(n))
}
