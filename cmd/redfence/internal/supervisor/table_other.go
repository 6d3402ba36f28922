//go:build !linux && !darwin

package supervisor

import (
	"errors"
	"runtime"
)

// processTable returns an error: only the command itself is supervised on this system.
func processTable() ([]process, error) {
	return nil, errors.New("processes can't be listed on " + runtime.GOOS)
}
