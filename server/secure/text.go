package secure

import (
	"bytes"
	"fmt"
)

const utf8Mark = "\ufeff"

// ReadText returns the content of a file without its UTF-8 byte-order mark. It returns an error if the file begins like UTF-16, with
// that encoding's mark or with a NUL in the first character: those bytes are not the secret that the file's author typed.
func ReadText(file string) ([]byte, error) {
	data, err := readFile(file)
	if err != nil {
		return nil, err
	}
	first := data[:min(2, len(data))]
	if string(first) == "\xff\xfe" || string(first) == "\xfe\xff" || bytes.Contains(first, []byte{0}) {
		return nil, fmt.Errorf("%s is UTF-16 or binary: save it as UTF-8", file)
	}
	return bytes.TrimPrefix(data, []byte(utf8Mark)), nil
}
