package address

import "testing"

func TestExplicitLoopbackIsAccepted(t *testing.T) {
	for _, addr := range []string{"localhost:7379", "tls://LocalHost:6379", "127.0.1.1:7379", "[::1]:7379", "[::1%lo]:7379", ":7379"} {
		if err := CheckListen(addr); err != nil {
			t.Error(err)
		}
	}
}

func TestNamesOfLoopback(t *testing.T) {
	for name, want := range map[string]bool{
		"localhost.": true, "localhost.localdomain": true, "localhost6": true, "app.localhost": true, "ip6-localhost": true, "ip6-loopback": true,
		"n1": false, "n1.localdomain": false, "localhost-1": false, "notlocalhost": false,
	} {
		if got := loopbackName.MatchString(name); got != want {
			t.Errorf("%s: got %v", name, got)
		}
	}
}
