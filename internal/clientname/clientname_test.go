package clientname

import "testing"

func TestFormat(t *testing.T) {
	for host, want := range map[string]string{"web-1.example": "web-1.example:7", "caf\u00e9 1\n": "caf__1_:7", "": "unknown:7"} {
		if got := format(host, 7); got != want {
			t.Errorf("host %q: got %q, want %q", host, got, want)
		}
	}
}
