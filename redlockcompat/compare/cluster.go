package compare

import (
	"context"
	"encoding/json"
	"fmt"
	"net"
	"net/http"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"
)

// Faults are the faults of a node of Redfence that compare started. The node reads them as JSON values from its standard
// input, the first one before it starts; each replaces the one before. No other process can set them.
type Faults struct {
	// WallOffset is added to every reading of the node's wall clock.
	WallOffset time.Duration `json:"wall_offset"`
	// Isolated cuts every connection to and from the other nodes.
	Isolated bool `json:"isolated"`
}

// NodeCommand is the hidden command of redfence that runs such a node, with flags as serve has them.
var NodeCommand = []string{"compare", "node"}

// nodePorts is what a node listens on: the shared port, the seats, raft and HTTP.
const nodePorts = 6

// redfenceCluster starts n nodes of Redfence.
func redfenceCluster(ctx context.Context, c *children, path string, n int) ([]*master, error) {
	addrs := make([][]string, n)
	var line []string
	for i := range n {
		for range nodePorts {
			a, err := c.freeAddr()
			if err != nil {
				return nil, err
			}
			addrs[i] = append(addrs[i], a)
		}
		line = append(line, fmt.Sprintf("n%d=%s", i+1, addrs[i][4]))
	}
	return startMasters(ctx, n, func(i int) (*master, error) {
		return redfenceNode(c, path, i+1, addrs[i], strings.Join(line, ","))
	})
}

func redfenceNode(c *children, path string, number int, addrs []string, line string) (*master, error) {
	_, port, _ := net.SplitHostPort(addrs[0])
	dir, err := c.folder(fmt.Sprintf("redfence-%d-%s", number, port))
	if err != nil {
		return nil, err
	}
	args := slices.Concat(NodeCommand, []string{
		"--node-id", fmt.Sprintf("n%d", number), "--data-dir", filepath.Join(dir, "data"), "--cluster", line,
		"--listen", addrs[0], "--seats", strings.Join(addrs[1:4], ","), "--raft-listen", addrs[4], "--http-listen", addrs[5],
	})
	m := &master{process: c.process(fmt.Sprintf("redfence node %d", number), path, args, nil), addrs: addrs[:4]}
	var mu sync.Mutex
	var now Faults
	set := func(change func()) error {
		mu.Lock()
		defer mu.Unlock()
		change()
		b, err := json.Marshal(now)
		if err != nil {
			return err
		}
		return m.send(b)
	}
	if err := set(func() {}); err != nil {
		return nil, err
	}
	m.jump = func(d time.Duration) error { return set(func() { now.WallOffset = d }) }
	m.cut = func(on bool) error { return set(func() { now.Isolated = on }) }
	m.ready = func() bool { return isReady(addrs[5]) }
	return m, nil
}

func isReady(httpAddr string) bool {
	c := http.Client{Timeout: askWait}
	resp, err := c.Get("http://" + httpAddr + "/readyz")
	if err != nil {
		return false
	}
	resp.Body.Close()
	return resp.StatusCode == http.StatusOK
}
