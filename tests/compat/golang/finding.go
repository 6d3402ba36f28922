package main

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/gomodule/redigo/redis"
	goredislib "github.com/redis/go-redis/v9"
	"github.com/redis/rueidis"
)

// The ways in which a client finds a node by itself.
const (
	bySentinels = "sentinel"
	inCluster   = "cluster"
	ofEndpoints = "endpoints" // the client takes any of the addresses
)

// masterName is what the clients ask the Sentinels for.
const masterName = "mymaster"

// finder opens a library on a client that is told three addresses and finds a node by itself.
type finder func(mode string, addrs []string) (factory, error)

// errMode means that the driver has no such client.
var errMode = errors.New("the library is not run in this mode")

// finders are the libraries that are run on such a client.
var finders = map[string]finder{
	"redsync/go-redis": redsyncFindsByGoRedis,
	"redsync/rueidis":  redsyncFindsByRueidis,
	"RedLock.net":      redLockNet().withToken(byOwner).openAny,
}

func redsyncFindsByGoRedis(mode string, addrs []string) (factory, error) {
	options := make([]*goredislib.Options, len(addrs))
	hosts := make([]string, len(addrs))
	for i, addr := range addrs {
		options[i] = goRedisOptions(addr)
		hosts[i] = options[i].Addr
	}
	user, password := options[0].Username, options[0].Password
	var client goredislib.UniversalClient
	switch mode {
	case bySentinels:
		client = goredislib.NewFailoverClient(&goredislib.FailoverOptions{
			MasterName: masterName, SentinelAddrs: hosts, SentinelUsername: user, SentinelPassword: password,
			Username: user, Password: password, PoolSize: 64,
			// The Sentinel that it asks dies with the node. By itself it dials that one for three seconds.
			DialerRetries: 1,
		})
	case inCluster:
		client = goredislib.NewClusterClient(&goredislib.ClusterOptions{
			Addrs: hosts, Username: user, Password: password, PoolSize: 64,
			// After the death of a node it asks the others only then, and by itself that is a minute.
			ClusterStateReloadInterval: time.Second,
		})
	default:
		return nil, errMode
	}
	return redsyncLockers([]redsyncPool{goRedisPool(client)}), nil
}

func redsyncFindsByRueidis(mode string, addrs []string) (factory, error) {
	opt := rueidis.MustParseURL(addrs[0])
	opt.DisableCache = true
	for _, addr := range addrs[1:] {
		opt.InitAddress = append(opt.InitAddress, rueidis.MustParseURL(addr).InitAddress...)
	}
	switch mode {
	case bySentinels:
		opt.Sentinel = rueidis.SentinelOption{MasterSet: masterName, Username: opt.Username, Password: opt.Password}
	case inCluster:
	default:
		return nil, errMode
	}
	client, err := rueidis.NewClient(opt)
	if err != nil {
		return nil, err
	}
	return redsyncLockers([]redsyncPool{rueidisPool(client)}), nil
}

// openAny makes lockers of a driver that takes several addresses for one server, and uses the first
// that answers as a master.
func (d *dialect) openAny(mode string, addrs []string) (factory, error) {
	if mode != ofEndpoints {
		return nil, errMode
	}
	return d.lockers([]*redis.Pool{{MaxIdle: 64, Dial: func() (redis.Conn, error) {
		var failed []error
		for _, addr := range addrs {
			c, err := d.dial(addr)
			if err == nil {
				return c, nil
			}
			failed = append(failed, err)
		}
		return nil, errors.Join(failed...)
	}}}), nil
}

// tryEvery is the least time between two tries of a client that fails at once.
const tryEvery = 10 * time.Millisecond

// lockOnRequest reads names. For each it tries until it holds a lock, and then prints the name. Every try is for a name of its own,
// since one whose reply is lost may hold its lock until the lease ends.
func (r *runner) lockOnRequest(in io.Reader) {
	tick := time.NewTicker(tryEvery)
	defer tick.Stop()
	for requests := bufio.NewScanner(in); requests.Scan(); {
		name := requests.Text()
		for try := 1; !r.taken(fmt.Sprintf("%s:%d", name, try)); try++ {
			<-tick.C
		}
		fmt.Println("locked", name)
	}
}

// taken reports whether the client got a lock. It gets none while no node answers.
func (r *runner) taken(name string) bool {
	ok, err := r.newLocker(name, lease).tryLock(context.Background())
	return ok && err == nil
}
