package server

import (
	"net/http"
	"net/http/httptest"
	"net/url"
	"regexp"
	"strings"
	"testing"
)

// TestConsoleSearchTakesPlainText checks each list that has a search.
func TestConsoleSearchTakesPlainText(t *testing.T) {
	ts := serveFake(t, Config{})
	names := map[string]string{`App\Jobs`: `q:App\Jobs\Mail`, "job[42]": "a:job[42]", "x?id=7": "/x?id=77", " invoice ": "Invoice:1", "s*:1": "stock:1"}
	for _, name := range names {
		runAs(t, ts, "", "set "+name+" owner")
	}
	runAs(t, ts, "", "set job[43]/x-id=7 owner")
	for text, name := range names {
		for _, list := range []string{"?", "?sort=held&", "events?"} {
			page := look(t, ts, list+"match="+url.QueryEscape(text))
			says(t, page, " "+name+" ")
			saysNot(t, page, "job[43]")
		}
	}
}

func TestConsoleSearchesOtherDatabases(t *testing.T) {
	ts, admin := serveTwoDatabases(t)
	admin.do("SET gate carol")
	says(t, lookAs(t, ts, "default", target(t, lookAs(t, ts, "default", "?match=gat"), `href="([^"]*)">Database 1 has matching locks`)), "gate exclusive lock")
	saysNot(t, lookAs(t, ts, "default", "?db=1&match=gat"), "Database 0 has", "not fully")
	admin.do("ACL SETUSER team on >secret ~* +@all -select")
	saysNot(t, lookAs(t, ts, "team", "?match=gat"), "Database 1")
}

// TestConsoleOpensLongNames checks that names which differ only at their ends look different, and that each can be opened and broken.
func TestConsoleOpensLongNames(t *testing.T) {
	for _, beginning := range []string{strings.Repeat("n", 408), strings.Repeat("[\xff", 2000), strings.Repeat("n", 100_000)} {
		ts := serveFake(t, Config{Password: "secret"})
		runAs(t, ts, "first", "set "+beginning+"1 a")
		runAs(t, ts, "second", "set "+beginning+"2 b")
		list := lookAs(t, ts, "default", "?sort=name")
		rows := regexp.MustCompile(`scope="row"><a href="[^"]*">([^<]*)`).FindAllStringSubmatch(list, -1)
		if len(rows) != 2 || rows[0][1] == rows[1][1] {
			t.Fatalf("%d bytes: the rows are %.300q", len(beginning), rows)
		}
		for i, holder := range []string{"first", "second"} {
			link := target(t, rows[i][0], `href="([^"]*)"`)
			if len(link) > 8000 {
				t.Errorf("a link of %d bytes is too long for nginx", len(link))
			}
			_, submit := breakForm(t, ts, link)
			r := httptest.NewRequest(http.MethodGet, "http://localhost/"+strings.TrimPrefix(submit(t.Context()).Header().Get("Location"), "./"), nil)
			says(t, answerAs(ts, "default", r).Body.String(), "The lock was broken", "while "+holder+" held it")
		}
	}
}
