package direct_test

import (
	"bytes"
	"errors"
	"io"
	"net"
	"os"
	"sync"
	"testing"
	"time"

	"github.com/redfence/redfence/internal/direct"
)

// pair is a connection and its other end, which is one of net's own.
func pair(t *testing.T) (net.Conn, *net.TCPConn) {
	t.Helper()
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer ln.Close()
	far, err := net.Dial("tcp", ln.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	near, err := ln.Accept()
	if err != nil {
		t.Fatal(err)
	}
	conn := direct.Conn(near)
	t.Cleanup(func() { conn.Close(); far.Close() })
	return conn, far.(*net.TCPConn)
}

// TestConnCarriesEverything: many writers, each of whose texts arrives whole, and more than a socket holds.
func TestConnCarriesEverything(t *testing.T) {
	conn, far := pair(t)
	const writers, size = 8, 1 << 20
	var all sync.WaitGroup
	for i := range writers {
		all.Go(func() {
			if n, err := conn.Write(bytes.Repeat([]byte{byte('a' + i)}, size)); n != size || err != nil {
				t.Errorf("wrote %d: %v", n, err)
			}
		})
	}
	got := make([]byte, writers*size)
	if _, err := io.ReadFull(far, got); err != nil {
		t.Fatal(err)
	}
	all.Wait()
	for i := range writers {
		if text := got[i*size : (i+1)*size]; bytes.Count(text, text[:1]) != size {
			t.Fatalf("text %d is mixed with another", i)
		}
	}
	go func() {
		far.Write(got)
		far.CloseWrite()
	}()
	back, err := io.ReadAll(conn)
	if err != nil || !bytes.Equal(back, got) {
		t.Fatalf("read %d of %d bytes: %v", len(back), len(got), err)
	}
}

// TestConnFailsAsNetDoes: who waits for a deadline, a close or a reset is told by the same errors.
func TestConnFailsAsNetDoes(t *testing.T) {
	buf := make([]byte, 1)
	conn, _ := pair(t)
	conn.SetReadDeadline(time.Now().Add(time.Millisecond))
	_, err := conn.Read(buf)
	var timeout net.Error
	if !errors.Is(err, os.ErrDeadlineExceeded) || !errors.As(err, &timeout) || !timeout.Timeout() {
		t.Errorf("a deadline: %v", err)
	}
	conn.SetReadDeadline(time.Time{})

	ended := make(chan error)
	go func() {
		_, err := conn.Read(buf)
		ended <- err
	}()
	conn.Close()
	if err := <-ended; !errors.Is(err, net.ErrClosed) {
		t.Errorf("a close: %v", err)
	}
	if _, err := conn.Write(buf); !errors.Is(err, net.ErrClosed) {
		t.Errorf("a write after it: %v", err)
	}

	conn, far := pair(t)
	far.SetLinger(0)
	far.Close()
	_, err = conn.Read(buf)
	var named *net.OpError
	if !errors.As(err, &named) || named.Op != "read" || named.Addr.String() != far.LocalAddr().String() || errors.Is(err, io.EOF) {
		t.Errorf("a reset: %v", err)
	}
}

// TestConnLeavesOthersAlone: what is no socket of the system's is used as it is.
func TestConnLeavesOthersAlone(t *testing.T) {
	a, b := net.Pipe()
	defer a.Close()
	defer b.Close()
	if direct.Conn(a) != a {
		t.Error("a pipe of net was wrapped")
	}
}
