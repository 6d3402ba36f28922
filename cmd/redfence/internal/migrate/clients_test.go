package migrate

import (
	"strings"
	"testing"
)

func TestOwnConnection(t *testing.T) {
	for list, id := range map[string]int64{
		"id=7 idle=1 cmd=client|list\nid=8 idle=0 cmd=client|list\n":    7,
		"id=6 idle=0 cmd=ping\nid=7 idle=1 cmd=client|list\n":           0,
		"id=6 idle=0 cmd=client|setinfo\nid=7 idle=0 cmd=client|list\n": 0,
		"id=7 idle=1 cmd=client\nid=8 idle=9 cmd=client\n":              0,
	} {
		if self, others := parseConnections(list, id); self["id"] != "7" || len(others) != strings.Count(list, "\n")-1 {
			t.Errorf("%q with id %d: own %v, others %v", list, id, self, others)
		}
	}
}
