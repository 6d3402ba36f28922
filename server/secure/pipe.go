package secure

import (
	"os"
	"slices"
	"sync"
)

// pipes has a func() ([]byte, error) for each pipe that was read, by its name.
var pipes sync.Map

// readFile is os.ReadFile for credentials, which are read again for each connection. A pipe, such as /dev/stdin, is empty after the
// first read, so its content is kept.
func readFile(name string) ([]byte, error) {
	if info, err := os.Stat(name); err != nil || info.Mode().IsRegular() || info.IsDir() {
		return os.ReadFile(name)
	}
	read, _ := pipes.LoadOrStore(name, sync.OnceValues(func() ([]byte, error) { return os.ReadFile(name) }))
	data, err := read.(func() ([]byte, error))()
	return slices.Clone(data), err
}
