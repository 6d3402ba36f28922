package terminal

import (
	"bytes"
	"context"
	"errors"
	"io"
	"os"
	"os/signal"
	"sync"
	"time"

	"golang.org/x/sys/unix"
)

// keyPoll is the longest time for which the reader of keys blocks, and so delays the exit.
const keyPoll = 50 * time.Millisecond

// IsInteractive reports whether in is a terminal.
func IsInteractive(in io.Reader) bool {
	_, modes := modesOf(in)
	return modes != nil
}

// modesOf returns the file descriptor and the modes of a terminal. modes is nil if in is not one.
func modesOf(in io.Reader) (fd int, modes *unix.Termios) {
	f, ok := in.(*os.File)
	if !ok {
		return 0, nil
	}
	modes, err := unix.IoctlGetTermios(int(f.Fd()), getModes)
	if err != nil {
		return 0, nil
	}
	return int(f.Fd()), modes
}

// QuitOnKey returns a context that the key q cancels, if in and out are terminals and the process is in the foreground. Until the caller
// calls restore, the terminal neither echoes nor buffers lines. Ctrl-\ cancels the context, too, since it would skip restore.
func QuitOnKey(parent context.Context, in io.Reader, out io.Writer) (ctx context.Context, restore func()) {
	fd, before := modesOf(in)
	if columns, _ := Size(out); columns == 0 || before == nil || fd >= unix.FD_SETSIZE || inBackground(fd) {
		return parent, func() {}
	}
	unbuffered := *before
	unbuffered.Lflag &^= unix.ICANON | unix.ECHO
	unbuffered.Cc[unix.VMIN], unbuffered.Cc[unix.VTIME] = 1, 0
	ctx, cancel := signal.NotifyContext(parent, unix.SIGQUIT)
	resumed := make(chan os.Signal, 1)
	signal.Notify(resumed, unix.SIGCONT)
	apply(fd, &unbuffered)
	var reader sync.WaitGroup
	reader.Go(func() {
		for ctx.Err() == nil {
			select {
			case <-resumed: // a shell resets the modes after Ctrl-Z
				apply(fd, &unbuffered)
			default:
			}
			keys, err := readKeys(fd)
			if bytes.ContainsAny(keys, "qQ") {
				cancel()
			}
			if err != nil && !errors.Is(err, unix.EINTR) && !errors.Is(err, unix.EAGAIN) {
				return
			}
		}
	})
	return ctx, func() {
		cancel()
		reader.Wait()
		signal.Stop(resumed)
		apply(fd, before)
	}
}

// inBackground reports whether the terminal would stop the process for reading from it or changing its modes.
func inBackground(fd int) bool {
	group, err := unix.IoctlGetInt(fd, unix.TIOCGPGRP)
	return err == nil && group != unix.Getpgrp()
}

// apply sets the modes of a terminal, unless the process is in the background.
func apply(fd int, modes *unix.Termios) {
	if !inBackground(fd) {
		_ = unix.IoctlSetTermios(fd, setModes, modes) // it fails only if the terminal was closed
	}
}

// readKeys returns the keys that are typed within keyPoll. It uses select, because poll doesn't support terminals on macOS.
func readKeys(fd int) ([]byte, error) {
	var readable unix.FdSet
	readable.Set(fd)
	timeout := unix.NsecToTimeval(keyPoll.Nanoseconds())
	if n, err := unix.Select(fd+1, &readable, nil, nil, &timeout); err != nil || n == 0 {
		return nil, err
	}
	keys := make([]byte, 64)
	n, err := unix.Read(fd, keys)
	if n == 0 {
		return nil, io.EOF
	}
	return keys[:max(n, 0)], err
}
