package printable

import "testing"

// TestNames: each text of a user has one form, which moves no cursor and which redis-cli reads back.
func TestNames(t *testing.T) {
	for text, want := range map[string]string{
		"order:17": "order:17", "鍵": "鍵", "a b": "a b",
		"": `""`, " a": `" a"`, "a  b": `"a  b"`, `a"b`: `"a\"b"`, `\`: `"\\"`,
		"\x1b[2J": `"\x1b[2J"`, "a\nb\tc": `"a\nb\tc"`, "\xff鍵": `"\xff鍵"`, "\u009b1m": `"\xc2\x9b1m"`, "\u202eab": `"\xe2\x80\xaeab"`, "�": "�", "замок": "замок", "שלום": "שלום",
	} {
		if got := Name(text); got != want {
			t.Errorf("%q: got %s, want %s", text, got, want)
		}
	}
}

// TestASCII: names that look alike differ, and each has one form.
func TestASCII(t *testing.T) {
	for text, want := range map[string]string{
		"door": `"door"`, "dооr": `"d\xd0\xbe\xd0\xber"`, "a\n\\": `"a\n\\"`, "\xff": `"\xff"`,
	} {
		if got := ASCII(text); got != want {
			t.Errorf("%q: got %s, want %s", text, got, want)
		}
	}
}
