package origin

import (
	"net"
	"os"
	"os/exec"
	"strconv"
	"testing"

	"github.com/redfence/redfence/internal/testenv"
)

// connect returns both ends of a connection.
func connect(t *testing.T, network, addr string) (client, accepted net.Conn) {
	ln, err := net.Listen(network, addr)
	if err != nil {
		t.Skipf("NOT RUN: needs %s: %v", addr, err)
	}
	defer ln.Close()
	client, err = net.Dial(network, ln.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { client.Close() })
	accepted, err = ln.Accept()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { accepted.Close() })
	return client, accepted
}

func TestLookupOverTCP(t *testing.T) {
	for _, addr := range []string{"127.0.0.1:0", "[::1]:0"} {
		t.Run(addr, func(t *testing.T) {
			client, accepted := connect(t, "tcp", addr)
			_, unseen := connect(t, "tcp", addr) // Lookup skips its own process, as it does those that it may not read
			socket, err := client.(*net.TCPConn).File()
			if err != nil {
				t.Fatal(err)
			}
			defer socket.Close()
			titled := t.TempDir() + "/sleep --secret"
			if err := os.Symlink(testenv.Program(t, "sleep"), titled); err != nil {
				t.Fatal(err)
			}
			child := exec.CommandContext(t.Context(), titled, "999")
			child.Args[0] = "sleep"
			child.Stdin = socket
			if err := child.Start(); err != nil {
				t.Fatal(err)
			}
			t.Cleanup(func() { _ = child.Wait() })
			user := userName(strconv.Itoa(os.Getuid()))
			var got []Process
			for len(got) == 0 || got[0].Program == "origin.test" { // the kernel sets the name late in an exec
				got = Lookup([]net.Conn{accepted, unseen})
			}
			if got[0] != (Process{strconv.Itoa(child.Process.Pid), "sleep", user}) || got[1] != (Process{OSUser: user}) {
				t.Errorf("got %+v for process %d of %s", got, child.Process.Pid, user)
			}
		})
	}
}

func TestLookupOverAUnixSocket(t *testing.T) {
	_, accepted := connect(t, "unix", t.TempDir()+"/socket")
	_, closed := connect(t, "unix", t.TempDir()+"/socket")
	closed.Close()
	got := Lookup([]net.Conn{accepted, closed})
	if got[0].PID != strconv.Itoa(os.Getpid()) || got[0].Program == "" || got[1] != (Process{}) {
		t.Errorf("got %+v", got)
	}
}
