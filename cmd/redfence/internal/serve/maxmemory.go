package serve

import (
	"os"
	"path/filepath"
	"strconv"
	"strings"

	"github.com/KimMachineGun/automemlimit/memlimit"

	"github.com/redfence/redfence/internal/bytesize"
	"github.com/redfence/redfence/server/node"
	"github.com/redfence/redfence/server/replica"
)

// firstSizeFile, in the data directory, has the size of the data in bytes when the node first ran with the machine's default. If each start
// measured it, restarts would give a leaking client ever more room.
const firstSizeFile = "maxmemory.base"

// machineMemory returns the size of the machine's memory in bytes. Tests replace it.
var machineMemory = memlimit.FromSystem

// setMemoryDefaults sets the limits that are not given: all of them by the limit of a cgroup, or, if that is 0, --maxmemory by the machine.
// Call the result once the node has started, and so has its data directory.
func setMemoryDefaults(c *node.Config, limit int64, given func(flag string) bool) (started func()) {
	if limit == 0 && !given("maxmemory") {
		return fitMachine(c)
	}
	fitMemory(c, limit, given)
	return func() {}
}

// fitMachine sets --maxmemory to a part of the machine's memory, or higher if the data that the node had before would leave it no room.
func fitMachine(c *node.Config) (started func()) {
	total, err := machineMemory()
	if err != nil {
		return func() { c.Log.Warn("failed to read the size of the machine's memory: set --maxmemory", "error", err) }
	}
	path := filepath.Join(c.DataDir, firstSizeFile)
	text, _ := os.ReadFile(path) // a missing file is like a damaged one
	size, err := strconv.ParseInt(strings.TrimSpace(string(text)), 10, 64)
	recorded := err == nil
	if !recorded {
		size, err = replica.StoredMemory(c.DataDir)
	}
	share := wholeMiB(int64(total) / recordsPart)
	c.MaxMemory = max(share, wholeMiB(size+size/2))
	return func() {
		if !recorded && err == nil {
			err = os.WriteFile(path, []byte(strconv.FormatInt(size, 10)+"\n"), 0o600)
		}
		if err != nil {
			c.Log.Warn("failed to record the size of the data for the default of --maxmemory; the next start measures it again", "error", err)
		}
		if c.MaxMemory > share {
			c.Log.Warn("raised the default of --maxmemory to leave room above the existing data; new members won't have it, so set --maxmemory on all nodes",
				"maxmemory", bytesize.Size(c.MaxMemory).String(), "machine_default", bytesize.Size(share).String())
		}
	}
}

// wholeMiB rounds bytes down to whole MiB, at least one.
func wholeMiB(bytes int64) int64 { return max(1, bytes>>20) << 20 }
