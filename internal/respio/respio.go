// Package respio writes commands and reads replies in RESP, for connections that go-redis can't drive. go-redis doesn't export its
// reader and writer.
package respio

import (
	"bufio"
	"errors"
	"io"
	"strconv"
	"strings"
)

// AppendCommand appends a command to b.
func AppendCommand(b []byte, args ...string) []byte {
	b = append(strconv.AppendInt(append(b, '*'), int64(len(args)), 10), '\r', '\n')
	for _, a := range args {
		b = append(strconv.AppendInt(append(b, '$'), int64(len(a)), 10), '\r', '\n')
		b = append(append(b, a...), '\r', '\n')
	}
	return b
}

// Error is an error reply.
type Error string

func (e Error) Error() string { return string(e) }

// RedisError makes an Error a redis.Error, so that callers treat it like an error reply that go-redis has read.
func (Error) RedisError() {}

// Push is a message that replies to no command.
type Push []any

// ErrMalformed is the error for a reply that is invalid, exceeds a limit, or has a type that ReadReply doesn't support.
var ErrMalformed = errors.New("malformed reply from the server")

// ReadReply returns the next reply as a string, int64, Error, []any, Push or nil. lengthMax bounds the bytes of a bulk string and the
// elements of an array, and depthMax the nesting of arrays. After an error the connection is unusable.
func ReadReply(in *bufio.Reader, lengthMax int64, depthMax int) (any, error) {
	line, err := in.ReadString('\n')
	if err != nil {
		return nil, err
	}
	kind, text := line[0], strings.TrimSuffix(line[1:], "\r\n")
	n, err := strconv.ParseInt(text, 10, 64)
	switch {
	case kind == '+':
		return text, nil
	case kind == '-':
		return Error(text), nil
	case kind == ':' && err == nil:
		return n, nil
	case kind == '_', n == -1 && (kind == '$' || kind == '*'):
		return nil, nil
	case err != nil, n < 0, n > lengthMax:
	case kind == '$':
		bulk := make([]byte, n+2)
		_, err = io.ReadFull(in, bulk)
		return string(bulk[:n]), err
	case (kind == '*' || kind == '>') && depthMax > 0:
		list := make([]any, n)
		for i := 0; i < len(list) && err == nil; i++ {
			list[i], err = ReadReply(in, lengthMax, depthMax-1)
		}
		if kind == '>' {
			return Push(list), err
		}
		return list, err
	}
	return nil, ErrMalformed
}
