//go:build linux

package run

import (
	"fmt"
	"os"
	"os/signal"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// programs are the commands of jobs. The test binary is one of them when it is called by that name. They use files of the working
// directory, and exit when a file can't be written.
var programs = map[string]func(args []string) error{"probe": probe, "writer": writer, "become": become}

const (
	// tick is the interval at which a writer writes and a probe polls.
	tick = 40 * time.Millisecond
	// cleanupWrites is how often a writer still writes after TERM.
	cleanupWrites = 8
)

// probe NAME [SIGNAL ...] [once] creates NAME.pid, and adds a line to the file seen for each of the signals that it receives. It exits
// when NAME.end exists or, with once, after the first signal.
func probe(args []string) error {
	name, signals := args[0], make(chan os.Signal, 16)
	for _, arg := range args[1:] {
		if sig := unix.SignalNum("SIG" + arg); sig != 0 {
			signal.Notify(signals, sig)
		}
	}
	if err := appendLine(name+".pid", strconv.Itoa(os.Getpid())); err != nil {
		return err
	}
	for poll := time.Tick(tick); ; {
		select {
		case sig := <-signals:
			if err := appendLine("seen", name+" got "+signalName(sig.(syscall.Signal))); err != nil || slices.Contains(args, "once") {
				return err
			}
		case <-poll:
			if _, err := os.Stat(name + ".end"); err == nil {
				return nil
			}
			if _, err := os.Stat(name + ".pid"); err != nil {
				return err
			}
		}
	}
}

// writer NAME creates NAME.pid and adds its name to the file writes at each tick. It ignores TERM if ON_TERM is "ignore". Otherwise it
// writes for a moment longer, as a program that cleans up does.
func writer(args []string) error {
	term := make(chan os.Signal, 1)
	signal.Notify(term, syscall.SIGTERM)
	if err := appendLine(args[0]+".pid", strconv.Itoa(os.Getpid())); err != nil {
		return err
	}
	for left, poll := cleanupWrites, time.Tick(tick); left > 0; <-poll {
		if err := appendLine("writes", args[0]); err != nil {
			return err
		}
		if len(term) > 0 && os.Getenv("ON_TERM") != "ignore" {
			left--
		}
	}
	return nil
}

// become NAME is a probe in a setuid file. It makes the file's owner its real user too, so that its caller may not signal it.
func become(args []string) error {
	owner := os.Geteuid()
	if err := syscall.Setresuid(owner, owner, owner); err != nil {
		return err
	}
	return probe(args)
}

func appendLine(path, line string) error {
	f, err := os.OpenFile(path, os.O_WRONLY|os.O_APPEND|os.O_CREATE, 0o666)
	if err != nil {
		return err
	}
	defer func() { _ = f.Close() }()
	_, err = fmt.Fprintln(f, line)
	return err
}

func signalName(sig syscall.Signal) string { return strings.TrimPrefix(unix.SignalName(sig), "SIG") }
