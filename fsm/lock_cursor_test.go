package fsm

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/redfence/redfence/fsm/internal/nametree"
	"github.com/redfence/redfence/fsm/internal/rule"
)

// TestCursorsHideNames pages through the locks of two teams, of which some share a hash, while the other team's come and go.
func TestCursorsHideNames(t *testing.T) {
	for _, count := range []int{1, 2, 7, 100} {
		m := newMachine(t, 1)
		m.do("_acl setuser team on ~*:mine:* +@lock")
		end := strings.Repeat("x", nametree.HashedEnd)
		var want, foreign []string
		for i := range 60 {
			name := fmt.Sprintf("%02d:%s:", i, []string{"mine", "hide", "hide"}[i%3])
			if i >= 30 {
				name = end + name + end
			}
			m.do("set " + name + " 1")
			if i%3 == 0 {
				want = append(want, name)
			} else {
				foreign = append(foreign, name)
			}
		}
		var got []string
		for cursor, pages := "0", 0; pages == 0 || cursor != "0"; pages++ {
			page := m.as("team", fmt.Sprintf("lock.list count %d cursor %s", count, cursor))
			if page.IsError() || strings.Contains(fmt.Sprint(page), "hide") || pages > 60 || len(page.Elems[1].Elems) > count {
				t.Fatalf("count %d, page %d: %.200v", count, pages, fmt.Sprint(page))
			}
			for _, lock := range page.Elems[1].Elems {
				got = append(got, lock.Elems[1].Str)
			}
			cursor = page.Elems[0].Str
			if cursor[0] == 'h' && !strings.HasSuffix(cursor, "00000") {
				t.Errorf("the cursor %s has a whole hash", cursor)
			}
			m.do("del " + foreign[pages*7%len(foreign)])
		}
		slices.Sort(got)
		if !slices.Equal(got, want) {
			t.Errorf("count %d: %d locks are listed, want %d", count, len(got), len(want))
		}
	}
}

// TestOlderEntriesKeepTheirAccess checks that scripts get from older entries what they get on the nodes that wrote those.
func TestOlderEntriesKeepTheirAccess(t *testing.T) {
	for version, isNew := range map[byte]bool{byte(rule.CursorsHidden) - 1: false, EntryVersion: true} {
		m := newMachineOf(t, 0, version)
		m.do("_acl setuser team on ~team:* &* +@lock")
		m.as("", "set a 1", "set b 1")
		if cursor := m.as("team", "lock.list count 1").Elems[0].Str; (cursor[0] == 'h') != isNew {
			t.Errorf("version %d: cursor %s", version, cursor)
		}
		if v := m.tryAs("team", "lock.list cursor h1"); v.IsError() == isNew {
			t.Errorf("version %d: %+v", version, v)
		}
		if v := m.tryAs("team", "publish __lock@0__:a x"); v.IsError() != isNew {
			t.Errorf("version %d: PUBLISH gives %+v", version, v)
		}
	}
}
