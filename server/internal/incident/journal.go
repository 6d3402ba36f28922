package incident

import (
	"cmp"
	"slices"

	"github.com/redfence/redfence/server/model"
)

// Each journal has its own bounds, so that a flood of one event doesn't push out another.
const (
	expireJournal = iota
	deleteJournal
	breakJournal
	overrunJournal
)

// journalEvents has the events of each journal. The first one is its name.
var journalEvents = [...][]string{{model.Expire}, {model.Delete}, {model.Break, model.Flush}, {model.Overrun}}

// spansMax bounds the spans of a journal. Each snapshot that skips entries adds one.
const spansMax = 100

// position is an entry's index, and its wall time in microseconds.
type position struct {
	Index uint64
	Wall  int64
}

// span is the part of the log after one entry, up to and including another.
type span struct{ After, To position }

// page is the part of a journal that is saved or sent to another node. Package gob encodes it by the names of its fields.
type page struct {
	Cluster string
	Records []*model.Incident // by index; a record never changes
	Spans   []span            // the entries that were observed, in order
	Dropped position          // records up to here may have been dropped
	More    bool              // a selection's Count has dropped some
}

type journal struct {
	page
	bytes       int
	dropped     uint64
	puts, saved uint64 // changes of records, and how many of them are on disk
	loadedUpTo  uint64 // index of the last entry that the saved journal covers
}

// cover notes that an entry was observed.
func (j *journal) cover(cluster string, s span) {
	if cluster != j.Cluster && cluster != "" {
		j.join(cluster)
	}
	if n := len(j.Spans); n == 0 || s.After.Index > j.Spans[n-1].To.Index {
		j.Spans = append(j.Spans[max(0, n+1-spansMax):], s)
	} else if last := &j.Spans[n-1]; s.To.Index > last.To.Index {
		last.To = s.To
	}
}

// join sets the cluster. After a recovery the records of the former one stay, but their indexes are those of another log.
func (j *journal) join(cluster string) {
	if j.Cluster != "" {
		for i, x := range j.Records {
			former := *x
			former.Index = 0
			j.Records[i] = &former
		}
		j.Spans, j.Dropped, j.loadedUpTo = nil, position{}, 0
	}
	j.Cluster = cluster
}

// put adds the record of the latest entry, or updates that of an overrun. It ignores the records that a replay of the log repeats.
func (j *journal) put(x *model.Incident) {
	if len(x.Name) > NameMax {
		j.dropped++
		return
	}
	if x.Event == model.Overrun {
		if i := j.find(x.Index, x.Token, x.Name); i >= 0 {
			j.update(i, x)
			return
		}
	}
	if x.Index <= j.loadedUpTo || len(j.Records) > 0 && x.Index < j.Records[len(j.Records)-1].Index {
		return
	}
	j.Records, j.bytes = append(j.Records, x), j.bytes+sizeOf(x)
	j.changed()
}

// changed counts a change, and drops the oldest records beyond the limits.
func (j *journal) changed() {
	j.puts++
	for len(j.Records) > RecordsMax || j.bytes > recordBytesMax {
		oldest := j.Records[0]
		j.Records[0], j.Records = nil, j.Records[1:]
		j.Dropped, j.bytes = positionOf(oldest), j.bytes-sizeOf(oldest)
		j.dropped++
	}
}

// find returns the place of an entry's record of a grant, or -1.
func (j *journal) find(index, token uint64, name string) int {
	i, _ := slices.BinarySearchFunc(j.Records, index, func(y *model.Incident, index uint64) int { return cmp.Compare(y.Index, index) })
	for ; i < len(j.Records) && j.Records[i].Index == index; i++ {
		if x := j.Records[i]; x.Token == token && x.Name == name {
			return i
		}
	}
	return -1
}

// update replaces the record at a place if x supersedes it.
func (j *journal) update(i int, x *model.Incident) {
	if old := j.Records[i]; supersedes(x, old) {
		j.Records[i], j.bytes = x, j.bytes+sizeOf(x)-sizeOf(old)
		j.changed()
	}
}

// supersedes reports whether x is a later version of the same incident.
func supersedes(x, old *model.Incident) bool {
	return x.Late > old.Late || x.Grants > old.Grants || x.Next != nil && old.Next == nil
}

func positionOf(x *model.Incident) position { return position{x.Index, x.Time.UnixMicro()} }

// sizeOf returns about how many bytes a record takes in a file.
func sizeOf(x *model.Incident) int {
	n := 80 + len(x.Name)
	for _, c := range [...]*model.Client{x.Holder, x.By, x.Next} {
		if c != nil {
			n += 12 + len(c.Name) + len(c.Addr) + len(c.Library) + len(c.Node) + len(c.User) + len(c.Origin.Encode()) + len(c.Origin.Program)
		}
	}
	return n
}

// pageOf returns a copy of a journal, and its number of changes.
func (r *Recorder) pageOf(i int) (page, uint64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	p := r.journals[i].page
	p.Records, p.Spans = slices.Clone(p.Records), slices.Clone(p.Spans)
	return p, r.journals[i].puts
}
