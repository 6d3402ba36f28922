package settings

import (
	"strings"
	"testing"

	"github.com/redfence/redfence/internal/address"
	"github.com/redfence/redfence/server/node"
)

// advertised returns the addresses that a node reports, without opening its ports.
func advertised(c *Serve) node.Addrs {
	return c.Advertised(node.Addrs{Shared: c.Listen, Seats: c.Seats, Sentinel: c.SentinelListen, HTTP: c.HTTPListen})
}

func TestAdvertisedAddresses(t *testing.T) {
	const (
		common = "--raft-listen=10.0.0.1:7379 --listen=:6379 --sentinel-listen=:26379 --seats=:6381 --http-listen=:8379 "
		both   = "--listen=:6379,tls://:6380 --sentinel-listen=:26379,tls://:26380 --tls-cert-file=crt --tls-key-file=key "
		rest   = " 10.0.0.1:6381 10.0.0.1:8379"
	)
	for _, c := range []struct{ args, want, warning string }{ // want has the shared port, Sentinel, seats and HTTP
		{"", "10.0.0.1:6379 10.0.0.1:26379" + rest, ""},
		{"--advertise=a:6379", "a:6379 a:26379" + rest, ""},
		{"--advertise=a:1", "a:1 a:26379" + rest, "in --sentinel-advertise"},
		{"--advertise=a:6379,b:6379", "a:6379,b:6379 a:26379" + rest, "b:6379 is never reported"},
		{"--advertise=a:1 --sentinel-advertise=a:2 --seats-advertise=a:3 --http-advertise=tls://a:4", "a:1 a:2 a:3 tls://a:4", ""},
		{"--advertise=tls://proxy:1 --sentinel-advertise=tls://proxy:2", "tls://proxy:1 tls://proxy:2" + rest, ""},
		{"--advertise=[2001:db8::1]:6379", "[2001:db8::1]:6379 [2001:db8::1]:26379" + rest, ""},
		{both + "--advertise=a:1,tls://a:2 --sentinel-advertise=tls://[::1]:4,a:3", "a:1,tls://a:2 tls://[::1]:4,a:3" + rest, ""},
		{both + "--advertise=a:6379,tls://b:6380", "a:6379,tls://b:6380 a:26379,tls://b:26380" + rest, ""},
		{both + "--advertise=a:6379", "a:6379,tls://a:6380 a:26379,tls://a:26380" + rest, ""},
		{both + "--advertise=a:1 --sentinel-listen=none", "a:1,tls://a:6380 none" + rest, "--listen tls://:6380 is reported with its own port"},
		{both + "--listen=none --listen=127.0.0.1:6379,tls://:6380 --advertise=tls://a:6380", "tls://a:6380,127.0.0.1:6379 a:26379,tls://a:26380" + rest, ""},
	} {
		cfg, _, err := parse(t, strings.Fields(common+c.args), nil, "")
		if err != nil {
			t.Fatalf("%s: %v", c.args, err)
		}
		a := advertised(cfg)
		if got := strings.Join([]string{address.List(a.Shared), address.List(a.Sentinel), address.List(a.Seats), address.List(a.HTTP)}, " "); got != c.want {
			t.Errorf("%s: got %s, want %s", c.args, got, c.want)
		}
		if got := strings.Join(cfg.Warnings(), "\n"); !strings.Contains(got, c.warning) || c.warning == "" && got != "" {
			t.Errorf("%s: got the warnings %q, want %q", c.args, got, c.warning)
		}
	}
}

func TestAmbiguousAdvertisedAddressesAreRefused(t *testing.T) {
	const sentinel = "--sentinel-listen=:26379 "
	for args, want := range map[string]string{
		"--sentinel-advertise=a:1":                               "--sentinel-listen opens no port",
		"--http-listen=none --http-advertise=a:1":                "--http-listen opens no port",
		sentinel + "--sentinel-advertise=[::]:1":                 "not an address that clients can reach",
		sentinel + "--sentinel-advertise=a:00":                   "not an address that clients can reach",
		sentinel + "--sentinel-advertise=a:1,b:1":                "b:1 would never be reported",
		sentinel + "--sentinel-advertise=a:1,tls://a:1":          "both have a:1",
		sentinel + "--sentinel-advertise=a:1 --advertise=a:1":    "--advertise and --sentinel-advertise both have a:1",
		"--sentinel-listen=:1,tls://:2 --sentinel-advertise=a:1": "no address for tls://:2",
		"--seats-advertise=a:1,a:2":                              "has 2 addresses and --seats has 3",
	} {
		if _, _, err := parse(t, strings.Fields(args), nil, ""); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", args, err, want)
		}
	}
}
