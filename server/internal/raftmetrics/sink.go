package raftmetrics

import (
	"strings"
	"sync"

	gometrics "github.com/hashicorp/go-metrics"
	"github.com/prometheus/client_golang/prometheus"
)

// sink keeps the last value of each gauge, the sum of each counter, and the number and the sum, in
// milliseconds, of each timer. A commit updates some twenty of them. The sink that go-metrics has for
// Prometheus also keeps quantiles, which would take an eighth of a follower's CPU time.
type sink struct {
	mu     sync.Mutex
	series map[string]*series // by name and label values
}

type series struct {
	desc   *prometheus.Desc
	labels []string
	kind   prometheus.ValueType
	value  float64
	count  uint64 // of a timer, else 0
}

var (
	_ gometrics.MetricSink = (*sink)(nil)
	_ prometheus.Collector = (*sink)(nil)
)

// NewSink returns a sink whose metrics are in the registry. It returns an error if the registry has one already.
func NewSink(registry prometheus.Registerer) (gometrics.MetricSink, error) {
	s := &sink{series: map[string]*series{}}
	return s, registry.Register(s)
}

// find returns the series of a name and its labels, and makes it if need be. The caller holds the lock.
func (s *sink) find(key []string, labels []gometrics.Label, kind prometheus.ValueType) *series {
	var room [128]byte
	id := room[:0]
	for _, part := range key {
		id = append(append(id, '_'), part...)
	}
	for i := range labels {
		id = append(append(id, ' '), labels[i].Value...)
	}
	found := s.series[string(id)]
	if found == nil {
		found = &series{kind: kind}
		var names []string
		for _, l := range labels {
			names, found.labels = append(names, l.Name), append(found.labels, l.Value)
		}
		name := "redfence_" + strings.Join(key, "_")
		found.desc = prometheus.NewDesc(name, "A number of the raft library.", names, nil)
		s.series[string(id)] = found
	}
	return found
}

func (s *sink) SetGaugeWithLabels(key []string, val float32, labels []gometrics.Label) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.find(key, labels, prometheus.GaugeValue).value = float64(val)
}

func (s *sink) IncrCounterWithLabels(key []string, val float32, labels []gometrics.Label) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.find(key, labels, prometheus.CounterValue).value += float64(val)
}

func (s *sink) AddSampleWithLabels(key []string, val float32, labels []gometrics.Label) {
	s.mu.Lock()
	defer s.mu.Unlock()
	found := s.find(key, labels, prometheus.UntypedValue)
	found.value += float64(val)
	found.count++
}

func (s *sink) SetGauge(key []string, val float32)    { s.SetGaugeWithLabels(key, val, nil) }
func (s *sink) IncrCounter(key []string, val float32) { s.IncrCounterWithLabels(key, val, nil) }
func (s *sink) AddSample(key []string, val float32)   { s.AddSampleWithLabels(key, val, nil) }

// EmitKey does nothing: Prometheus has no form for single events.
func (s *sink) EmitKey([]string, float32) {}

// Describe sends nothing: raft names its metrics as it goes.
func (s *sink) Describe(chan<- *prometheus.Desc) {}

// Collect sends all metrics to the registry.
func (s *sink) Collect(out chan<- prometheus.Metric) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, x := range s.series {
		if x.count > 0 {
			out <- prometheus.MustNewConstSummary(x.desc, x.count, x.value, nil, x.labels...)
		} else {
			out <- prometheus.MustNewConstMetric(x.desc, x.kind, x.value, x.labels...)
		}
	}
}
