//go:build linux || darwin

package stats

import "golang.org/x/sys/unix"

// DiskSpace returns the bytes that an unprivileged process can still write to the data directory's file system, and its size.
func (r *Reporter) DiskSpace() (free, total uint64, err error) {
	var st unix.Statfs_t
	if err := unix.Statfs(r.DataDir, &st); err != nil {
		return 0, 0, err
	}
	return st.Bavail * uint64(st.Bsize), st.Blocks * uint64(st.Bsize), nil
}
