package secure

import (
	"bytes"
	"encoding/binary"
	"unicode/utf16"
)

// ReadText returns the content of a text file as UTF-8 without a byte-order mark. Editors on Windows save such
// marks, and its shells write UTF-16, some without a mark.
func ReadText(file string) ([]byte, error) {
	data, err := readFile(file)
	if err != nil {
		return nil, err
	}
	data = append(markOf(data), data...)
	for mark, order := range map[string]binary.ByteOrder{"\xff\xfe": binary.LittleEndian, "\xfe\xff": binary.BigEndian} {
		if text, ok := bytes.CutPrefix(data, []byte(mark)); ok {
			units := make([]uint16, len(text)/2)
			for i := range units {
				units[i] = order.Uint16(text[2*i:])
			}
			return []byte(string(utf16.Decode(units))), nil
		}
	}
	return bytes.TrimPrefix(data, []byte("\ufeff")), nil
}

// markOf returns the byte-order mark that a UTF-16 text without one should have: its first character is an ASCII one.
func markOf(data []byte) []byte {
	switch {
	case len(data) < 2 || len(data)%2 != 0 || (data[0] == 0) == (data[1] == 0):
		return nil
	case data[0] == 0:
		return []byte("\xfe\xff")
	}
	return []byte("\xff\xfe")
}
