package respio

import (
	"bufio"
	"errors"
	"io"
	"reflect"
	"strings"
	"testing"
)

func read(text string) (any, error) { return ReadReply(bufio.NewReader(strings.NewReader(text)), 4, 2) }

func TestAppendCommand(t *testing.T) {
	const want = "x*3\r\n$3\r\nSET\r\n$0\r\n\r\n$4\r\né\r\n\r\n"
	if got := string(AppendCommand([]byte("x"), "SET", "", "é\r\n")); got != want {
		t.Errorf("%q, want %q", got, want)
	}
}

func TestReplies(t *testing.T) {
	for text, want := range map[string]any{
		"+OK\r\n":                     "OK",
		"-ERR no\r\n":                 Error("ERR no"),
		":-1\r\n":                     int64(-1),
		"_\r\n":                       nil,
		"$-1\r\n":                     nil,
		"*-1\r\n":                     nil,
		"$0\r\n\r\n":                  "",
		"$4\r\na\r\nb\r\n":            "a\r\nb",
		"*0\r\n":                      []any{},
		"*2\r\n*1\r\n:7\r\n-ERR\r\n":  []any{[]any{int64(7)}, Error("ERR")},
		">2\r\n+ready\r\n$1\r\n1\r\n": Push{"ready", "1"},
	} {
		if got, err := read(text); err != nil || !reflect.DeepEqual(got, want) {
			t.Errorf("%q: %#v, %v, want %#v", text, got, err, want)
		}
	}
}

func TestMalformedReplies(t *testing.T) {
	for text, want := range map[string]error{
		"":                         io.EOF,
		"*2\r\n:1\r\n":             io.EOF,
		"$4\r\nab":                 io.ErrUnexpectedEOF,
		"\n":                       ErrMalformed,
		":x\r\n":                   ErrMalformed,
		"$-2\r\n":                  ErrMalformed,
		"x-1\r\n":                  ErrMalformed,
		"%1\r\n":                   ErrMalformed,
		"HTTP/1.1 400\r\n":         ErrMalformed,
		"$5\r\nabcde\r\n":          ErrMalformed,
		"*5\r\n":                   ErrMalformed,
		"*99999999999\r\n":         ErrMalformed,
		"*1\r\n*1\r\n*1\r\n:1\r\n": ErrMalformed,
	} {
		if got, err := read(text); !errors.Is(err, want) {
			t.Errorf("%q: %#v, %v, want %v", text, got, err, want)
		}
	}
}
