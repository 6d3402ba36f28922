package terminal

import (
	"bytes"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"io"
	"unicode"
	"unicode/utf8"
)

// WriteResult prints the result of a command: object as JSON, or else text.
func WriteResult(w io.Writer, asJSON bool, object any, text string) error {
	if asJSON {
		return WriteJSON(w, object)
	}
	_, err := io.WriteString(w, text)
	return err
}

// WriteJSON prints a value, which may be a reply of go-redis, as indented JSON.
func WriteJSON(w io.Writer, v any) error { return encodeJSON(w, v, "  ") }

// WriteJSONLine prints a value as one line of JSON.
func WriteJSONLine(w io.Writer, v any) error { return encodeJSON(w, v, "") }

func encodeJSON(w io.Writer, v any, indent string) error {
	var b bytes.Buffer
	enc := json.NewEncoder(&b)
	enc.SetIndent("", indent)
	if err := enc.Encode(plain(v)); err != nil {
		return err
	}
	_, err := w.Write(escaped(b.Bytes()))
	return err
}

// escaped returns JSON in which characters that can't be printed are escapes, since a terminal may obey some of them. They stand only in
// its strings: the encoder has escaped those below a space.
func escaped(text []byte) []byte {
	printable := func(r rune) bool { return r == '\n' || unicode.IsPrint(r) }
	if bytes.IndexFunc(text, func(r rune) bool { return !printable(r) }) < 0 {
		return text
	}
	var out []byte
	for _, r := range string(text) {
		switch {
		case printable(r):
			out = utf8.AppendRune(out, r)
		case r > 0xffff:
			r -= 0x10000
			out = fmt.Appendf(out, `\u%04x\u%04x`, 0xd800+r>>10, 0xdc00+r&0x3ff)
		default:
			out = fmt.Appendf(out, `\u%04x`, r)
		}
	}
	return out
}

// bytesSuffix ends the name of the field that has the bytes of a text in base64, if the text is no UTF-8, which JSON requires.
const bytesSuffix = "-base64"

// plain converts a reply for JSON, which needs strings as keys.
func plain(v any) any {
	switch v := v.(type) {
	case map[any]any:
		out := make(map[string]any, len(v))
		for k, x := range v {
			out[fmt.Sprint(k)] = plain(x)
			if s, ok := x.(string); ok && !utf8.ValidString(s) {
				out[fmt.Sprint(k)+bytesSuffix] = base64.StdEncoding.EncodeToString([]byte(s))
			}
		}
		return out
	case []any:
		out := make([]any, len(v))
		for i, x := range v {
			out[i] = plain(x)
		}
		return out
	}
	return v
}
