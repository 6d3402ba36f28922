//go:build !linux && !darwin

package stats

import "errors"

// DiskSpace is not supported on this system.
func (r *Reporter) DiskSpace() (free, total uint64, err error) { return 0, 0, errors.ErrUnsupported }
