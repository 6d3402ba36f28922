package main

import (
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/redfence/redfence/internal/testenv"
	"github.com/redfence/redfence/tests/freeport"
)

// This file has the least that three processes do before they may answer a command: each
// writes it to its disk, and two of them must have done so.

// bareCopiesEnv makes this binary one of the three: "folder address" for one that copies,
// "folder address address address" for the one that clients ask, with those that copy.
const bareCopiesEnv = "REDFENCE_BENCH_BARE_COPIES"

// copyBytes is about what an entry with one SET NX PX takes in a message and on disk.
const copyBytes = 300

func bareCopies(spec string) error {
	fields := strings.Fields(spec)
	disk, err := newCopyFile(fields[0])
	if err != nil {
		return err
	}
	listener, err := net.Listen("tcp", fields[1])
	if err != nil {
		return err
	}
	copied := make(chan error, 16)
	fmt.Println("listens")
	var others []net.Conn
	for _, addr := range fields[2:] {
		other, err := net.Dial("tcp", addr)
		if err != nil {
			return err
		}
		others = append(others, other)
		go func() {
			b := make([]byte, copyBytes)
			for {
				_, err := other.Read(b)
				copied <- err
			}
		}()
	}
	client, err := listener.Accept()
	if err != nil {
		return err
	}
	return serveCopies(client, disk, others, copied)
}

// serveCopies answers each message once it is on the disk here and, if there are others, on
// one of theirs.
func serveCopies(client net.Conn, disk *copyFile, others []net.Conn, copied <-chan error) error {
	b, late := make([]byte, copyBytes), 0
	for {
		if _, err := client.Read(b); err != nil {
			return err
		}
		for _, other := range others {
			if _, err := other.Write(b); err != nil {
				return err
			}
		}
		if err := disk.append(b); err != nil {
			return err
		}
		if len(others) > 0 {
			for range late + 1 { // the answers that the last command did not wait for come first
				if err := <-copied; err != nil {
					return err
				}
			}
			late = len(others) - 1
		}
		if _, err := client.Write([]byte("+OK\r\n")); err != nil {
			return err
		}
	}
}

// copyFile is a file that has its size before anything is appended, as a segment of a log.
type copyFile struct {
	*os.File
	at int64
}

func newCopyFile(dir string) (*copyFile, error) {
	f, err := os.Create(filepath.Join(dir, "copies"))
	if err == nil {
		_, err = f.Write(make([]byte, 64<<20))
	}
	if err != nil {
		return nil, err
	}
	return &copyFile{File: f}, f.Sync()
}

func (f *copyFile) append(b []byte) error {
	_, err := f.WriteAt(b, f.at)
	f.at += int64(len(b))
	return errors.Join(err, syscall.Fdatasync(int(f.Fd())))
}

// startBareCopies starts the three processes and returns a connection to the one that
// clients ask.
func startBareCopies(t *testing.T) net.Conn {
	t.Helper()
	addrs := freeport.Addrs(t, 3)
	for _, spec := range []string{addrs[1], addrs[2], strings.Join(addrs, " ")} {
		cmd := exec.Command(os.Args[0])
		cmd.Env = append(os.Environ(), fmt.Sprintf("%s=%s %s", bareCopiesEnv, t.TempDir(), spec))
		cmd.Stderr = os.Stderr
		cmd.SysProcAttr = testenv.ChildAttr()
		out, err := cmd.StdoutPipe()
		if err == nil {
			err = cmd.Start()
		}
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { cmd.Process.Kill(); cmd.Wait() })
		if _, err := out.Read(make([]byte, 1)); err != nil {
			t.Fatal("a process that copies did not start: ", err)
		}
	}
	c, err := net.DialTimeout("tcp", addrs[0], ioWait)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { c.Close() })
	return c
}

// copyOnce has a command copied.
func copyOnce(c net.Conn) error {
	b := make([]byte, copyBytes)
	if err := c.SetDeadline(time.Now().Add(ioWait)); err != nil {
		return err
	}
	if _, err := c.Write(b); err != nil {
		return err
	}
	_, err := c.Read(b)
	return err
}
