package main

import (
	"bytes"
	"encoding/binary"
	"hash/crc32"
	"net"
	"os"
	"path/filepath"
	"strconv"

	"github.com/rogpeppe/go-internal/testscript"
	"github.com/tidwall/redcon"
)

// rewriteCmd replaces bytes in snapshot files and corrects both checksums, as a bug in the writer would: rewrite GLOB OLD NEW. OLD and NEW
// have the same length, and Go's escapes.
func rewriteCmd(ts *testscript.TestScript, _ bool, args []string) {
	unquoted := func(s string) []byte {
		s, err := strconv.Unquote(`"` + s + `"`)
		ts.Check(err)
		return []byte(s)
	}
	seal := func(b []byte) {
		binary.BigEndian.PutUint32(b[len(b)-4:], crc32.Checksum(b[:len(b)-4], crc32.MakeTable(crc32.Castagnoli)))
	}
	files, err := filepath.Glob(ts.MkAbs(args[0]))
	ts.Check(err)
	for _, file := range files {
		data := bytes.ReplaceAll([]byte(ts.ReadFile(file)), unquoted(args[1]), unquoted(args[2]))
		seal(data[bytes.Index(data, []byte("REDFENCE")) : len(data)-12])
		seal(data)
		ts.Check(os.WriteFile(file, data, 0o600))
	}
}

// serveBackupCmd starts a server whose backup is the current content of a file: servebackup ADDRESS FILE.
func serveBackupCmd(ts *testscript.TestScript, _ bool, args []string) {
	listener, err := net.Listen("tcp", args[0])
	ts.Check(err)
	ts.Defer(func() { listener.Close() })
	file := ts.MkAbs(args[1])
	go redcon.Serve(listener, func(c redcon.Conn, cmd redcon.Command) {
		switch name := string(bytes.ToLower(cmd.Args[0])); {
		case name == "hello":
			c.WriteError("ERR unknown command")
		case name != "redfence":
			c.WriteString("OK")
		case len(cmd.Args) == 2:
			data, _ := os.ReadFile(file) // an empty backup fails the script
			c.SetContext(bytes.NewBuffer(data))
			c.WriteBulkString("id")
		default:
			c.WriteBulk(c.Context().(*bytes.Buffer).Next(1000))
		}
	}, nil, nil)
}
