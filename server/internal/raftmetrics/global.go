package raftmetrics

import (
	gometrics "github.com/hashicorp/go-metrics"
	"github.com/hashicorp/go-metrics/compat"
)

// SetGlobal makes the raft library count in the sink. Raft's metrics are global to the process, so the
// last call decides for all nodes in it.
func SetGlobal(to gometrics.MetricSink) error {
	conf := metrics.DefaultConfig("")
	conf.EnableHostname, conf.EnableRuntimeMetrics = false, false
	_, err := metrics.NewGlobal(conf, relay{to})
	return err
}

// relay passes metrics on from the library that raft counts with. Package compat, which raft imports, is
// an alias of either library; only the types of their labels differ.
type relay struct{ gometrics.MetricSink }

var _ metrics.MetricSink = relay{}

func (r relay) SetGaugeWithLabels(key []string, val float32, labels []metrics.Label) {
	r.MetricSink.SetGaugeWithLabels(key, val, converted(labels))
}

func (r relay) IncrCounterWithLabels(key []string, val float32, labels []metrics.Label) {
	r.MetricSink.IncrCounterWithLabels(key, val, converted(labels))
}

func (r relay) AddSampleWithLabels(key []string, val float32, labels []metrics.Label) {
	r.MetricSink.AddSampleWithLabels(key, val, converted(labels))
}

func converted(labels []metrics.Label) []gometrics.Label {
	if len(labels) == 0 {
		return nil
	}
	out := make([]gometrics.Label, len(labels))
	for i, l := range labels {
		out[i] = gometrics.Label(l)
	}
	return out
}
