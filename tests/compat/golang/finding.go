package main

import (
	"errors"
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
	"redsync/go-redis": poolFinder(findByGoRedis).lockers,
	"redsync/rueidis":  poolFinder(findByRueidis).lockers,
	"RedLock.net":      redLockNet().withToken(byOwner).openAny,
}

// poolFinder makes such a client for redsync. docs/connecting.md gives the reasons for the tuned settings.
type poolFinder func(mode string, addrs []string, tuned bool) (redsyncPool, error)

var poolFinders = map[string]poolFinder{"redsync/go-redis": findByGoRedis, "redsync/rueidis": findByRueidis}

func (find poolFinder) lockers(mode string, addrs []string) (factory, error) {
	pool, err := find(mode, addrs, false)
	return redsyncLockers([]redsyncPool{pool}), err
}

func findByGoRedis(mode string, addrs []string, tuned bool) (redsyncPool, error) {
	options := make([]*goredislib.Options, len(addrs))
	hosts := make([]string, len(addrs))
	for i, addr := range addrs {
		options[i] = goRedisOptions(addr)
		hosts[i] = options[i].Addr
	}
	user, password := options[0].Username, options[0].Password
	switch mode {
	case bySentinels:
		opt := &goredislib.FailoverOptions{
			MasterName: masterName, SentinelAddrs: hosts, SentinelUsername: user, SentinelPassword: password, Username: user, Password: password,
		}
		if tuned {
			opt.DialerRetries, opt.DialTimeout = 1, time.Second
		}
		return goRedisPool(goredislib.NewFailoverClient(opt)), nil
	case inCluster:
		opt := &goredislib.ClusterOptions{Addrs: hosts, Username: user, Password: password}
		if tuned {
			opt.ClusterStateReloadInterval, opt.DialerRetries = time.Second, 1
		}
		return goRedisPool(goredislib.NewClusterClient(opt)), nil
	}
	return redsyncPool{}, errMode
}

func findByRueidis(mode string, addrs []string, tuned bool) (redsyncPool, error) {
	if mode != bySentinels {
		return redsyncPool{}, errMode
	}
	opt := rueidis.MustParseURL(addrs[0])
	for _, addr := range addrs[1:] {
		opt.InitAddress = append(opt.InitAddress, rueidis.MustParseURL(addr).InitAddress...)
	}
	opt.Sentinel = rueidis.SentinelOption{MasterSet: masterName, Username: opt.Username, Password: opt.Password}
	if tuned {
		opt.Sentinel.Dialer.KeepAlive, opt.Sentinel.Dialer.Timeout = time.Second, time.Second
	}
	client, err := rueidis.NewClient(opt)
	if err != nil {
		return redsyncPool{}, err
	}
	return rueidisPool(client), nil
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
