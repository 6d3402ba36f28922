package secure_test

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/redfence/redfence/server/secure"
)

// TestReadText checks that a file loses only its UTF-8 mark, and that UTF-16 is an error instead of a different secret.
func TestReadText(t *testing.T) {
	file := filepath.Join(t.TempDir(), "secret")
	for content, want := range map[string]string{"": "", "a": "a", "\ufeffa\r\n": "a\r\n", "\xffa\x00\xfe": "\xffa\x00\xfe"} {
		if got, err := secure.ReadText(save(t, file, content)); err != nil || string(got) != want {
			t.Errorf("%q: got %q, %v", content, got, err)
		}
	}
	for _, content := range []string{"\xff\xfea\x00", "\xfe\xff\x00a", "a\x00b\x00", "\x00a\x00b"} {
		if got, err := secure.ReadText(save(t, file, content)); err == nil || !strings.Contains(err.Error(), file+" is UTF-16") {
			t.Errorf("%q: got %q, %v", content, got, err)
		}
	}
}
