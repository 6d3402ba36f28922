package resp

import (
	"unsafe"

	"github.com/tidwall/redcon"
)

// Only this file uses redcon: its parser for complete commands, and its encoding of RESP's elements. Its server loop is not used, for
// these reasons:
//
//   - It has no limit on an unfinished command, and scans that command again from its start with every packet.
//   - It reads 4 KiB at a time, so a longer pipeline would not enter the log as one batch.
//   - It keeps the largest buffer that a connection has ever needed.
//   - It spins when the process is out of file descriptors.

// parseCommand returns the arguments of the one command that raw holds, as the framer has
// found it. The strings share memory with raw, which must never change afterwards. It
// returns false for bytes that the framer should have refused. rest is scratch for the
// next call.
func parseCommand(raw []byte, scratch [][]byte) (args []string, rest [][]byte, ok bool) {
	complete, parsed, _, left, err := redcon.ReadNextCommand(raw, scratch)
	if err != nil || !complete || len(left) > 0 {
		return nil, scratch, false
	}
	args = make([]string, len(parsed))
	for i, b := range parsed {
		args[i] = unsafe.String(unsafe.SliceData(b), len(b))
	}
	return args, parsed[:0], true
}

func appendSimple(b []byte, s string) []byte { return redcon.AppendString(b, s) }
func appendBulk(b []byte, s string) []byte   { return redcon.AppendBulkString(b, s) }
func appendInt(b []byte, n int64) []byte     { return redcon.AppendInt(b, n) }
func appendNull(b []byte) []byte             { return redcon.AppendNull(b) }
func appendError(b []byte, s string) []byte  { return redcon.AppendError(b, s) }
