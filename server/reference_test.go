package server

import (
	"net"
	"strings"
	"testing"

	"github.com/redfence/redfence/internal/testenv"
	"github.com/redfence/redfence/internal/testenv/redisserver"
	"github.com/redfence/redfence/tests/freeport"
)

// startRedisIn runs a redis-server in the mode of a transcript.
func startRedisIn(t *testing.T, redisServer, mode, password string) string {
	t.Helper()
	switch mode {
	case "cluster":
		bus := portOf(freeport.Addrs(t, 1)[0]) // the default, 10,000 above the port, may belong to another test
		addr := redisserver.Start(t, redisServer, "--cluster-enabled", "yes", "--cluster-port", bus, "--cluster-announce-ip", "127.0.0.1").Addr
		p := dialAs(t, addr, func(c net.Conn) net.Conn { return c })
		p.write(bulk("CLUSTER", "ADDSLOTSRANGE", "0", "16383"))
		p.read()
		eventually(t, func() bool {
			p.write(bulk("CLUSTER", "INFO"))
			return strings.Contains(p.read(), "cluster_state:ok")
		})
		return addr
	case "sentinel":
		master := redisserver.Start(t, redisServer).Addr
		config := "sentinel monitor " + defaultMaster + " 127.0.0.1 " + portOf(master) + " 1\n"
		file := testenv.WriteFile(t, t.TempDir(), "sentinel.conf", config)
		addr := redisserver.Start(t, redisServer, file, "--sentinel").Addr
		p := dialAs(t, addr, func(c net.Conn) net.Conn { return c })
		eventually(t, func() bool { // it asks the master for its id
			p.write(bulk("SENTINEL", "MASTER", defaultMaster))
			return strings.Contains(p.read(), "\r\nrunid\r\n$40\r\n")
		})
		return addr
	}
	return redisserver.Start(t, redisServer, "--requirepass", password).Addr
}
