package client

import (
	"context"
	"crypto/tls"
	"net"
	"reflect"
	"strings"
	"testing"
)

func TestURLsSetOptions(t *testing.T) {
	own := &tls.Config{ServerName: "locks.test"}
	for _, c := range []struct{ given, want Options }{
		{Options{Addresses: []string{"a", "unix:/a,b"}}, Options{Addresses: []string{"a:6379", "unix:/a,b"}}},
		{
			Options{Addresses: []string{"redis://ops:p%40ss@a/2,redis://ops:p%40ss@[::1]:7000/2"}},
			Options{Addresses: []string{"a:6379", "[::1]:7000"}, Username: "ops", Password: "p@ss", DB: 2},
		},
		{
			Options{Addresses: []string{"redis://ops@a"}, Password: "pw", DB: 3},
			Options{Addresses: []string{"a:6379"}, Username: "ops", Password: "pw", DB: 3},
		},
		{Options{Addresses: []string{"rediss://a"}}, Options{Addresses: []string{"a:6379"}, TLS: new(tls.Config)}},
		{Options{Addresses: []string{"rediss://a"}, TLS: own}, Options{Addresses: []string{"a:6379"}, TLS: own}},
	} {
		cl, err := Open(c.given)
		if err != nil {
			t.Fatalf("%v: %v", c.given.Addresses, err)
		}
		if !reflect.DeepEqual(cl.opt, c.want) {
			t.Errorf("%v: got %+v, want %+v", c.given.Addresses, cl.opt, c.want)
		}
		if err := cl.Close(); err != nil {
			t.Error(err)
		}
	}
}

func TestURLsThatConflictWithOptions(t *testing.T) {
	full := []string{"rediss://ops:hunter@a/2"}
	for want, o := range map[string]Options{
		"Options.Username": {Addresses: full, Username: "dev"},
		"Options.Password": {Addresses: full, Password: "hunter2"},
		"Options.DB":       {Addresses: full, DB: 1},
		"Options.Dial":     {Addresses: full, Dial: func(context.Context, string, string) (net.Conn, error) { return nil, net.ErrClosed }},
		"no password":      {Addresses: []string{"redis://hunter@a"}},
		"percent-encode":   {Addresses: []string{"redis://:hunter/2@a"}},
	} {
		if _, err := Open(o); err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "hunter") {
			t.Errorf("got %v, want %q and no password", err, want)
		}
	}
}

// TestReleasedAddresses checks forms that the releases accept: each port that can be dialed, and port 0 as a placeholder.
func TestReleasedAddresses(t *testing.T) {
	for given, want := range map[string]string{"a:https": "a:443", "[::1]:ssh": "[::1]:22", "a:+7000": "a:7000", "a:07000": "a:7000", "a:0": "a:0"} {
		cl, err := New(given)
		if err != nil {
			t.Errorf("%s: %v", given, err)
			continue
		}
		if got := cl.opt.Addresses[0]; got != want {
			t.Errorf("%s: got %s, want %s", given, got, want)
		}
		if err := cl.Close(); err != nil {
			t.Error(err)
		}
	}
}
