package proxy

import (
	"strings"
	"testing"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/redfence/redfence/internal/testenv"
)

func TestManualListsTheMetrics(t *testing.T) {
	page, all := testenv.ReadFile(t, "../../docs/proxy.md"), make(chan *prometheus.Desc, 100)
	new(Proxy).Describe(all)
	close(all)
	for d := range all {
		if name := strings.Split(d.String(), `"`)[1]; !strings.Contains(page, "`"+name+"`") {
			t.Errorf("docs/proxy.md lacks %s", name)
		}
	}
	for _, why := range causes {
		if !strings.Contains(page, "| `"+string(why)+"` |") {
			t.Errorf("docs/proxy.md lacks the cause %s", why)
		}
	}
}
