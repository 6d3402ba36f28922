package wire

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"strings"
)

// A frame has four bytes with the length of its body, one byte with its type, and the body.
const frameHead = 5

const (
	// MessageMax is the longest body of a message.
	MessageMax = 256 << 20
	// controlMax is the longest body of a control message.
	controlMax = 256 << 10
)

var errTooLong = errors.New("frame is longer than the limit")

// readFrame reads a frame with a body of at most limit bytes. It takes memory as bytes arrive, never by the announced
// length alone.
func readFrame(r *bufio.Reader, limit int) (typ byte, body []byte, err error) {
	var head [frameHead]byte
	if _, err := io.ReadFull(r, head[:]); err != nil {
		return 0, nil, err
	}
	n := int64(binary.BigEndian.Uint32(head[:4]))
	if n > int64(limit) {
		return 0, nil, fmt.Errorf("%w: %d bytes", errTooLong, n)
	}
	if n <= 64<<10 {
		body = make([]byte, n)
		_, err = io.ReadFull(r, body)
		return head[4], body, err
	}
	var buf bytes.Buffer
	if _, err := io.CopyN(&buf, r, n); err != nil {
		return 0, nil, err
	}
	return head[4], buf.Bytes(), nil
}

// beginFrame appends the head of a frame, and endFrame sets the length in it once the body follows.
func beginFrame(b []byte, typ byte) []byte { return append(b, 0, 0, 0, 0, typ) }

func endFrame(b []byte, start int) []byte {
	binary.BigEndian.PutUint32(b[start:], uint32(len(b)-start-frameHead))
	return b
}

// Types of control frames.
const (
	controlRequest byte = 1
	controlAnswer  byte = 2
)

// WriteRequest writes the request on a control connection, and WriteAnswer the answer.
func WriteRequest(w io.Writer, v any) error { return writeJSON(w, controlRequest, v) }

// WriteAnswer writes the answer on a control connection.
func WriteAnswer(w io.Writer, v any) error { return writeJSON(w, controlAnswer, v) }

func writeJSON(w io.Writer, typ byte, v any) error {
	text, err := json.Marshal(v)
	if err != nil {
		return err
	}
	_, err = w.Write(endFrame(append(beginFrame(nil, typ), text...), 0))
	return err
}

// ReadControl reads a request or an answer from a control connection.
func ReadControl(r io.Reader, v any) error {
	_, body, err := readFrame(bufio.NewReader(r), controlMax)
	if err != nil {
		return err
	}
	return json.Unmarshal(body, v)
}

// Padding returns spaces that make a message longer than a jumbo frame. Such a message shows whether a link drops large packets.
func Padding() string { return strings.Repeat(" ", 10_000) }
