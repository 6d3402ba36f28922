package console

import (
	"strings"
	"testing"
	"time"
)

func TestTexts(t *testing.T) {
	for _, c := range []struct{ got, want string }{
		{visible("door", 10), "door"},
		{visible("a  b", 10), `"a  b"`},
		{visible("\x00\n\u202e", 10), `"\x00\n\xe2\x80\xae"`},
		{visible("замок", 10), "замок"},
		{visible("замок", 5), "за… (10 bytes)"},
		{visible("\x80\x80\x80\x80\x80\x80", 5), `"\x80\x80"… (6 bytes)`},
		{visible(strings.Repeat("n", 1234), 3), "nnn… (1,234 bytes)"},
		{shellCommand("break", "door"), "redfence break door"},
		{shellCommand("break", "it's"), `redfence break 'it'\''s'`},
		{shellCommand("break", "a\nb"), `redfence break --quoted-input '"a\nb"'`},
		{shellCommand("break", "é"), `redfence break --quoted-input '"\xc3\xa9"'`},
		{duration(1500 * time.Millisecond), "1.5 s"},
		{duration(61 * time.Second), "1 min 01 s"},
		{duration(25 * time.Hour), "1 d 1 h"},
		{grouped(-1234567), "-1,234,567"},
	} {
		if c.got != c.want {
			t.Errorf("got %q, want %q", c.got, c.want)
		}
	}
}
