// Package resptest encodes commands and reads replies for tests. It shares no code with the server, so that a bug in the server's
// encoding can't hide itself. Only tests may import it.
package resptest

import (
	"bufio"
	"fmt"
	"io"
	"strconv"
	"strings"
)

// Command returns a command as clients send it: an array of bulk strings.
func Command(args ...string) string {
	var b strings.Builder
	fmt.Fprintf(&b, "*%d\r\n", len(args))
	for _, a := range args {
		fmt.Fprintf(&b, "$%d\r\n%s\r\n", len(a), a)
	}
	return b.String()
}

// Reply is one reply of RESP2 or RESP3.
type Reply struct {
	Raw   string  // all its bytes
	Kind  byte    // the first byte
	Text  string  // the content of a bulk or verbatim string; otherwise the rest of the first line
	Elems []Reply // a map has keys and values in turn
}

// IsError reports whether the reply is an error.
func (r Reply) IsError() bool { return r.Kind == '-' }

// Int returns the value of an integer reply, or false for any other reply.
func (r Reply) Int() (int64, bool) {
	if r.Kind != ':' {
		return 0, false
	}
	n, err := strconv.ParseInt(r.Text, 10, 64)
	return n, err == nil
}

// Read reads one reply. It returns io.EOF only if the input ends before the reply's first byte. After an error, Raw has the bytes read.
func Read(in *bufio.Reader) (Reply, error) {
	var raw strings.Builder
	r, err := read(in, &raw)
	if err == io.EOF && raw.Len() > 0 {
		err = io.ErrUnexpectedEOF
	}
	return r, err
}

// read reads a reply or an element of one, and appends its bytes to raw.
func read(in *bufio.Reader, raw *strings.Builder) (r Reply, err error) {
	start := raw.Len()
	defer func() { r.Raw = raw.String()[start:] }()
	line, err := in.ReadString('\n')
	raw.WriteString(line)
	if err != nil {
		return r, err
	}
	if len(line) < 3 || line[len(line)-2] != '\r' {
		return r, fmt.Errorf("bad line %q", line)
	}
	r.Kind, r.Text = line[0], line[1:len(line)-2]
	if strings.Contains("+-:_,#(", line[:1]) {
		return r, nil
	}
	n, err := strconv.Atoi(r.Text)
	switch {
	case !strings.Contains("$=*~>%", line[:1]) || err != nil || n < -1:
		return r, fmt.Errorf("bad type or length in %q", line)
	case n == -1:
		return r, nil
	case r.Kind == '$' || r.Kind == '=':
		_, err = io.CopyN(raw, in, int64(n)+2)
		if err == nil {
			r.Text = raw.String()[start+len(line):][:n]
		}
		return r, err
	case r.Kind == '%':
		n *= 2
	}
	for range n {
		elem, err := read(in, raw)
		if err != nil {
			return r, err
		}
		r.Elems = append(r.Elems, elem)
	}
	return r, nil
}
