package supervisor

import (
	"bytes"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
)

// standardFiles are the descriptors that a child is given explicitly. It inherits all others that lack FD_CLOEXEC.
var standardFiles = []uintptr{0, 1, 2}

// Find returns the file that execvp(3) would execute for a name. Unlike exec.LookPath it accepts "." in PATH, and searches the system's
// directories if PATH is unset.
func Find(name string) (string, error) {
	if _, set := os.LookupEnv("PATH"); !set && !strings.Contains(name, "/") {
		for _, dir := range []string{"/bin", "/usr/bin"} {
			if path, err := exec.LookPath(filepath.Join(dir, name)); err == nil {
				return path, nil
			}
		}
	}
	path, err := exec.LookPath(name)
	if errors.Is(err, exec.ErrDot) {
		return "./" + path, nil
	}
	return path, err
}

// start executes the command and returns its PID. As a shell does, it passes a script without "#!" to /bin/sh.
func (j *Job) start() (int, error) {
	attr := &syscall.ProcAttr{Env: j.Env, Files: standardFiles, Sys: commandAttr()}
	pid, err := syscall.ForkExec(j.Path, j.Argv, attr)
	if err == syscall.ENOEXEC && isScript(j.Path) {
		return syscall.ForkExec("/bin/sh", slices.Concat([]string{"/bin/sh", "--", j.Path}, j.Argv[1:]), attr)
	}
	return pid, err
}

// isScript reports whether the first line of a file is text. That of a binary for another machine has a NUL byte.
func isScript(path string) bool {
	file, err := os.Open(path)
	if err != nil {
		return false
	}
	defer func() { _ = file.Close() }()
	head := make([]byte, 256)
	n, _ := file.Read(head) // an empty file is a script, too
	line, _, _ := bytes.Cut(head[:n], []byte("\n"))
	return !bytes.Contains(line, []byte{0})
}

// ownPath returns the path of this program's executable.
func ownPath() string {
	path, err := os.Executable()
	if err != nil {
		path, _ = Find(os.Args[0]) // the start of the helper reports a failure
	}
	return path
}
