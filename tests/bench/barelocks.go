package main

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"runtime/debug"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/raft"
	"github.com/tidwall/redcon"

	"github.com/redfence/redfence/internal/testenv"
	"github.com/redfence/redfence/tests/freeport"
	"github.com/redfence/redfence/tests/internal/process"
)

// This file is the plainest lock server on raft: redcon, one entry for all commands that
// wait, and a map. It knows no leases, scripts, tokens or retries. The targets were set by
// such a one, less 15 %.

// bareLocksEnv makes this binary a node of it: "number address,address,address folder address-for-clients".
const bareLocksEnv = "REDFENCE_BENCH_BARE_LOCKS"

// bareLocksBatch is how many commands go into an entry at most.
const bareLocksBatch = 1024

// bareLocksGC lets about as much garbage gather beside its few megabytes as Redfence does.
const bareLocksGC = 1600

var errBareLocksFollower = errors.New("ERR not the leader")

// lockMap is the machine. An entry has name, value and whether to take or to release, again
// and again; its result is a byte for each: 1 when that was done.
type lockMap map[string]string

func (m lockMap) Apply(l *raft.Log) any {
	var done []byte
	for b := l.Data; len(b) > 0; {
		takes := b[0] == 1
		b = b[1:]
		var texts [2]string
		for i := range texts {
			n, head := binary.Uvarint(b)
			texts[i], b = string(b[head:head+int(n)]), b[head+int(n):]
		}
		name, value := texts[0], texts[1]
		held, isHeld := m[name]
		switch {
		case takes && !isHeld:
			m[name] = value
			done = append(done, 1)
		case !takes && isHeld && held == value:
			delete(m, name)
			done = append(done, 1)
		default:
			done = append(done, 0)
		}
	}
	return done
}

func (m lockMap) Snapshot() (raft.FSMSnapshot, error) { return nil, errors.ErrUnsupported }
func (m lockMap) Restore(io.ReadCloser) error         { return errors.ErrUnsupported }

// bareCommand is one that waits for its entry. A connection has one.
type bareCommand struct {
	text   []byte
	result chan byte // 2 when this node doesn't lead
}

func bareLocksNode(spec string) error {
	var number int
	var line, dir, clients string
	if _, err := fmt.Sscan(spec, &number, &line, &dir, &clients); err != nil {
		return err
	}
	debug.SetGCPercent(bareLocksGC)
	r, err := startBareRaft(strings.Split(line, ","), number, dir, lockMap{})
	if err != nil {
		return err
	}
	queue := make(chan *bareCommand, bareLocksBatch)
	go proposeBare(r, queue)
	return redcon.ListenAndServe(clients,
		func(c redcon.Conn, cmd redcon.Command) { serveBare(c, cmd.Args, r, queue) },
		func(c redcon.Conn) bool { c.SetContext(&bareCommand{result: make(chan byte, 1)}); return true }, nil)
}

// proposeBare makes entries, one after the other, of what has come meanwhile.
func proposeBare(r *raft.Raft, queue chan *bareCommand) {
	for first := range queue {
		batch, entry := []*bareCommand{first}, []byte(nil)
		runtime.Gosched()
		for n := len(queue); n > 0 && len(batch) < bareLocksBatch; n-- {
			batch = append(batch, <-queue)
		}
		for _, c := range batch {
			entry = append(entry, c.text...)
		}
		f := r.Apply(entry, 0)
		failed := f.Error() != nil
		for i, c := range batch {
			if failed {
				c.result <- 2
			} else {
				c.result <- f.Response().([]byte)[i]
			}
		}
	}
}

func serveBare(c redcon.Conn, args [][]byte, r *raft.Raft, queue chan *bareCommand) {
	own := c.Context().(*bareCommand)
	run := func(takes byte, name, value []byte) byte {
		own.text = append(own.text[:0], takes)
		for _, text := range [][]byte{name, value} {
			own.text = append(binary.AppendUvarint(own.text, uint64(len(text))), text...)
		}
		queue <- own
		return <-own.result
	}
	result := byte(2)
	switch name := strings.ToLower(string(args[0])); {
	case name == "set" && len(args) > 2:
		result = run(1, args[1], args[2])
		if result == 1 {
			c.WriteString("OK")
		} else if result == 0 {
			c.WriteNull()
		}
	case strings.HasPrefix(name, "eval") && len(args) > 4:
		result = run(0, args[3], args[4])
		if result < 2 {
			c.WriteInt(int(result))
		}
	case name == "hello": // as the others, so that the client does the same for all of them
		result = 1
		c.WriteArray(2)
		c.WriteBulkString("proto")
		c.WriteInt(3)
	case name == "ping" && r.State() == raft.Leader:
		result = 1
		c.WriteString("PONG")
	}
	if result == 2 {
		c.WriteError(errBareLocksFollower.Error())
	}
}

// bareLocks are the process ids of three nodes, by their addresses for clients.
type bareLocks map[string]int

func startBareLocks(t *testing.T) bareLocks {
	t.Helper()
	addrs, clients := freeport.Addrs(t, 3), freeport.Addrs(t, 3)
	b := bareLocks{}
	for i := range addrs {
		dir := filepath.Join(t.TempDir(), "wal")
		if err := os.Mkdir(dir, 0o755); err != nil {
			t.Fatal(err)
		}
		cmd := exec.Command(os.Args[0])
		cmd.Env = append(os.Environ(), fmt.Sprintf("%s=%d %s %s %s", bareLocksEnv, i, strings.Join(addrs, ","), dir, clients[i]))
		cmd.Stderr = os.Stderr
		cmd.SysProcAttr = testenv.ChildAttr()
		if err := cmd.Start(); err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { cmd.Process.Kill(); cmd.Wait() })
		b[clients[i]] = cmd.Process.Pid
	}
	process.Until(t, "the barest locks have a leader", func() bool { return b.leader() != "" })
	return b
}

// leader is who leads, "" if nobody says so.
func (b bareLocks) leader() string {
	ctx, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	for addr := range b {
		c := redisClient(addr, 1)
		err := c.Ping(ctx).Err()
		c.Close()
		if err == nil {
			return addr
		}
	}
	return ""
}
