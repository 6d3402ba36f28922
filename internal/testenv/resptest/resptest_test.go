package resptest

import (
	"bufio"
	"io"
	"strings"
	"testing"
)

func TestReadDetectsTruncation(t *testing.T) {
	const reply = "%2\r\n$3\r\na\r\n\r\n*1\r\n:7\r\n+b\r\n$-1\r\n"
	for n := 1; n < len(reply); n++ {
		if r, err := Read(bufio.NewReader(strings.NewReader(reply[:n]))); err != io.ErrUnexpectedEOF || r.Raw != reply[:n] {
			t.Errorf("%q: read %q, %v", reply[:n], r.Raw, err)
		}
	}
	in := bufio.NewReader(strings.NewReader(reply))
	if r, err := Read(in); err != nil || r.Raw != reply || r.Elems[0].Text != "a\r\n" || r.Elems[1].Raw != "*1\r\n:7\r\n" {
		t.Errorf("read %+v, %v", r, err)
	}
	if _, err := Read(in); err != io.EOF {
		t.Errorf("after the reply: %v, want EOF", err)
	}
}
