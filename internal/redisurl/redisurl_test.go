package redisurl

import (
	"reflect"
	"strings"
	"testing"
)

func TestParse(t *testing.T) {
	one := func(addr string) []string { return []string{addr} }
	for text, want := range map[string]Cluster{
		"h":                      {Addrs: one("h:6379")},
		":7000":                  {Addrs: one(":7000")},
		"10.0.0.1":               {Addrs: one("10.0.0.1:6379")},
		"::1":                    {Addrs: one("[::1]:6379")},
		"[::1]":                  {Addrs: one("[::1]:6379")},
		"unix:/run/a@b.sock":     {Addrs: one("unix:/run/a@b.sock")},
		"unix://run/a@b.sock":    {Addrs: one("unix://run/a@b.sock")},
		"unix:/run/a?b=c":        {Addrs: one("unix:/run/a?b=c")},
		"tls://h":                {Addrs: one("h:6379"), TLS: true},
		"REDIS://h/":             {Addrs: one("h:6379")},
		"rediss://[::1]:7000":    {Addrs: one("[::1]:7000"), TLS: true},
		"redis://[fe80::1%25e0]": {Addrs: one("[fe80::1%e0]:6379")},
		"redis://h?db=3":         {Addrs: one("h:6379"), Login: Login{DB: 3, HasDB: true}},
		"redis://ops@h":          {Addrs: one("h:6379"), Login: Login{User: "ops"}},
		"redis://:a@b+c@h":       {Addrs: one("h:6379"), Login: Login{Password: "a@b+c"}},
		"redis://a,redis://b/0":  {Addrs: []string{"a:6379", "b:6379"}, Login: Login{HasDB: true}},
		"a:1, redis://:pw@b:2":   {Addrs: []string{"a:1", "b:2"}, Login: Login{Password: "pw"}},

		"rediss://o%3Ap:p%40%2C%2F@h:1/2": {Addrs: one("h:1"), TLS: true, Login: Login{User: "o:p", Password: "p@,/", DB: 2, HasDB: true}},
	} {
		if got, err := Parse(strings.Split(text, ",")); err != nil || !reflect.DeepEqual(got, want) {
			t.Errorf("%s: got %+v (%v), want %+v", text, got, err, want)
		}
	}
}

func TestErrorsNameTheCause(t *testing.T) {
	for text, want := range map[string]string{
		"a,":                               "empty",
		"6379":                             `"6379": a port needs a host`,
		"h:":                               "the port",
		"h:nosuch":                         "the port",
		"redis://h:65536":                  "the port",
		"unix:":                            "path",
		"http://h":                         "unknown scheme",
		"redis://":                         "host is missing",
		"redis://::1":                      "URL",
		"redis://h/one":                    "database",
		"redis://h/-1":                     "database",
		"redis://h/1?db=2":                 "options",
		"rediss://h?skip_verify=true":      "options",
		"rediss://a,b":                     "1 and 2 differ in TLS",
		"a,redis://b/1,redis://c":          "2 and 3 differ in the database",
		"redis://x:1@a,redis://y:1@b":      "differ in the user",
		"redis://:hunter@a,redis://:two@b": "differ in the password",
	} {
		if _, err := Parse(strings.Split(text, ",")); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", text, err, want)
		}
	}
}

// TestPasswordsStayHidden checks that no part of a password reaches an error or an address, whichever character it has unescaped.
func TestPasswordsStayHidden(t *testing.T) {
	forms := []string{
		"redis://:PW@h", "rediss://ops:PW@h:x", "redis://ops:PW", "redis://h?password=PW", "tls://ops:PW@h", "ops:PW@h:1", "http://:PW@h",
		"unix://:PW@/run/a.sock", "unix://ops:PW@/run/a.sock", "unix:/run/a.sock?password=PW",
		"unix:///run/a.sock?db=0&password=PW",
		"a,redis://ops:PW@h/x", "redis:/:PW@h", "h:1,password=PW",
	}
	for _, form := range forms {
		for c := byte(' '); c <= '~'; c++ {
			for _, password := range []string{"hunter" + string(c) + "secret", "12" + string(c) + "secret"} {
				text := strings.Replace(form, "PW", password, 1)
				got, err := Parse(strings.Split(text, ","))
				shown := strings.Join(got.Addrs, ",")
				if err != nil {
					shown = err.Error()
				} else if !strings.Contains(form, "@") {
					continue // a valid address without a password
				}
				if strings.Contains(shown, "hunter") || strings.Contains(shown, "secret") {
					t.Errorf("%s shows %s", text, shown)
				}
			}
		}
	}
}

func TestRedact(t *testing.T) {
	if got := Redact(`unknown command "rediss://ops:a@b,c@h:1" for "redfence"`); got != `unknown command "rediss://xxxxx@h:1" for "redfence"` {
		t.Error(got)
	}
	for _, message := range []string{"tls://h:1: NOPERM for the key a@b", "expected redis://[user:password@]host"} {
		if got := Redact(message); got != message {
			t.Error(got)
		}
	}
}
