package origin

import (
	"maps"
	"strconv"
	"strings"
	"testing"
)

func TestDescriptions(t *testing.T) {
	for want, o := range map[string]Origin{
		"||":                             {},
		"php (pid 7) on a|php[7]@a|":     {Host: "a", Socket: UnixSocket, Process: Process{"7", "php", "www"}},
		"unix (OS user 33) on a|unix@a|": {Host: "a", Socket: UnixSocket, Process: Process{OSUser: "33"}},
		"[::1]:9 on a|[::1]:9@a|sudo ss -tnp src [::1]:9":                          {Host: "a", Socket: "[::1]:9"},
		"10.0.0.7:9 through the proxy on a|10.0.0.7:9|sudo ss -tnp src 10.0.0.7:9": {Host: "a", Socket: "10.0.0.7:9"},
	} {
		if got := o.Describe() + "|" + o.Short() + "|" + strings.Join(o.FindCommand(), " "); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
		fields := maps.Collect(o.Fields)
		if back := FromFields(func(name string) string { return fields[name] }); back != o {
			t.Errorf("%+v became %+v", o, back)
		}
	}
}

func TestAnyReportGivesWords(t *testing.T) {
	var d Directory
	d.Add("\n \nid 7\r \x1b[2J\xff " + strings.Repeat("a b", 99) + "\n")
	want := Origin{"id", "h_", "$(x)", Process{"7_", "_[2J_", "a"}}
	if got := d.Find("id h\t $(x) more"); got != want || got.FindCommand() != nil {
		t.Errorf("got %+v, want %+v", got, want)
	}
}

func TestDirectoryKeepsTheLatestReports(t *testing.T) {
	var d Directory
	report := func(id string) { d.Add(Origin{ID: id, Process: Process{PID: "7"}}.Report()) }
	for i := range 3 * generationMax {
		report(strconv.Itoa(i))
		if i%(generationMax/2) == 0 {
			report("lasting")
		}
	}
	if d.Find("0").PID != "" || d.Find("lasting").PID != "7" || len(d.newer)+len(d.older) > 2*generationMax {
		t.Errorf("%d and %d entries, with %+v and %+v", len(d.newer), len(d.older), d.Find("0"), d.Find("lasting"))
	}
}
