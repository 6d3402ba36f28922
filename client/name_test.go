package client

import (
	"cmp"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/redfence/redfence/internal/clientname"
	"github.com/redfence/redfence/tests/bubble"
)

// TestName requires the name on the connections for commands, waits and events, also after a reconnect.
func TestName(t *testing.T) {
	for _, tt := range []struct{ chosen, rule, want string }{
		{"", "+client|setname", clientname.Default()},
		{"billing", "+client|setname", "billing"},
		{"", "-client|setname", ""},
		{"billing", "-client|setname", ""},
	} {
		bubble.Test(t, func(t *testing.T) {
			s := serve(t)
			admin, cl := s.client(), s.client()
			defer admin.Close()
			defer cl.Close()
			admin.opt.Name = "admin"
			do := func(args ...any) string {
				v, err := admin.Do(t.Context(), args...)
				if err != nil {
					t.Fatal(err)
				}
				return fmt.Sprint(v)
			}
			do("ACL", "SETUSER", "app", "on", ">secret", "~*", "+@lock", tt.rule)
			cl.opt.Name, cl.opt.Username, cl.opt.Password = tt.chosen, "app", "secret"
			attempts := s.count(cmp.Or(tt.chosen, clientname.Default()))
			taken(t, cl.Mutex("door", WithAsk(func(string) {})))
			go cl.Mutex("door").Lock(t.Context())
			for range 2 {
				rest(t.Context(), time.Minute)
				synctest.Wait() // for a connection that logs in at this instant
				list, named := do("CLIENT", "LIST"), 0
				for line := range strings.Lines(list) {
					if strings.Contains(line, " user=app ") && strings.Contains(line, " name="+tt.want+" ") {
						named++
					}
				}
				if named < 3 || named != strings.Count(list, " user=app ") {
					t.Errorf("%+v: %d connections have the name:\n%s", tt, named, list)
				}
				do("CLIENT", "KILL", "USER", "app")
			}
			if tt.want == "" && attempts() != 1 {
				t.Errorf("%+v: %d refused attempts, want 1", tt, attempts())
			}
		})
	}
}

func TestInvalidNameIsAnError(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		cl := serve(t).client()
		defer cl.Close()
		cl.opt.Name = "a b"
		if _, err := cl.Do(t.Context(), "PING"); err == nil || !strings.Contains(err.Error(), "cannot contain spaces") {
			t.Errorf("got %v", err)
		}
	})
}
