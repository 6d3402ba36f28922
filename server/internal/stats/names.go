package stats

import (
	"crypto/hmac"
	"crypto/sha256"
	"fmt"
	"slices"
	"strings"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/redfence/redfence/fsm/acl"
	"github.com/redfence/redfence/server/model"
)

// nameLabels has the labels whose values users and clients choose.
var nameLabels = map[string]struct {
	command string   // that shows the same names
	own     []string // values that are the server's own
}{
	"user":   {"redfence|usage", []string{acl.Default, model.OtherUsers}},
	"client": {"redfence|status", []string{otherClients}},
	"word": {"info", strings.Fields(otherErrors + " CLUSTERDOWN ERR EXECABORT LOADING MOVED NOAUTH NOPERM NOPROTO NOQUORUM NOSCRIPT NOTBUSY OOM " +
		"TRYAGAIN UNBLOCKED WAITFULL WAITLOST WRONGPASS WRONGTYPE")},
}

var namesMetric = Metric{"redfence_label_info", "gauge", "opaque,name", "1 for each name that a login sees, with its hash."}

// Scrape collects, for one request, the metrics whose labels have names that users and clients chose. Reporter.Registry has all others.
type Scrape struct {
	Reporter *Reporter
	Key      string                    // of the opaque labels
	May      func(command string) bool // reports whether the request has a login that may run a command
}

// Describe sends nothing, like Reporter.Describe.
func (Scrape) Describe(chan<- *prometheus.Desc) {}

// Collect implements prometheus.Collector.
func (s Scrape) Collect(out chan<- prometheus.Metric) {
	s.collectUsage(out)
	s.emitCounts(out, misdirectedMetric, s.Reporter.Stats.Misdirected.all(), clientLabel)
	s.emitCounts(out, errorsMetric, s.Reporter.Stats.Errors.all(), errorLabel)
}

// show returns the value of a label for a name: the name if the request may see it, and else its keyed hash. It may emit namesMetric, so
// call it once for each name.
func (s Scrape) show(out chan<- prometheus.Metric, label, name string) string {
	if slices.Contains(nameLabels[label].own, name) {
		return name
	}
	mac := hmac.New(sha256.New, []byte(s.Key))
	mac.Write([]byte(label + " " + name)) // a client that names itself like a user must not learn that user's label
	opaque := fmt.Sprintf("%s-%.8x", label, mac.Sum(nil))
	if !s.May(nameLabels[label].command) {
		return opaque
	}
	emit(out, namesMetric, 1, opaque, name)
	return name
}
