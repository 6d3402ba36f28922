package fsm

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"testing"

	"github.com/redfence/redfence/fsm/script"
)

const benchRelease = `if redis.call("get",KEYS[1]) == ARGV[1] then return redis.call("del",KEYS[1]) else return 0 end`

// BenchmarkLockCycle is a lock taken by SET NX PX and released by the script
// that most libraries send, 64 of each in an entry, by as many clients. What is timed is Apply alone.
func BenchmarkLockCycle(b *testing.B) {
	const batch = 64
	m := newMachine(b, 3)
	m.doArgs([]string{"script", "load", benchRelease})
	entry := func(args func(i int) []string) []byte {
		m.number++
		x := Batch{Producer: m.origin, Sequence: m.number, Acked: m.number - 1}
		for i := range batch {
			x.Clients = append(x.Clients, Client{Addr: fmt.Sprintf("127.0.0.1:%d", 50000+i), Library: "go-redis(,go1.26.0)/9.23.0", Node: "n1"})
			x.Commands = append(x.Commands, Command{Client: uint32(i), Args: args(i)})
		}
		return AppendEntry(nil, &Entry{Kind: Batches, Stamp: Stamp{Term: 1, Now: m.now}, Batches: []Batch{x}})
	}
	sha := script.SHA1(benchRelease)
	b.ReportAllocs()
	for b.Loop() {
		b.StopTimer()
		take := entry(func(i int) []string { return []string{"set", fmt.Sprintf("lock:%d", i), "token", "nx", "px", "10000"} })
		release := entry(func(i int) []string { return []string{"evalsha", sha, "1", fmt.Sprintf("lock:%d", i), "token"} })
		b.StartTimer()
		for _, data := range [][]byte{take, release} {
			m.index++
			if _, err := m.state.Apply(m.index, 1, data); err != nil {
				b.Fatal(err)
			}
		}
	}
	if m.state.Keys(SharedSpace) != 0 {
		b.Fatal("locks are left")
	}
	b.ReportMetric(float64(b.Elapsed().Nanoseconds())/float64(b.N*batch), "ns/cycle")
}

// crowded is a machine that holds a million locks, and takes as many more as asked for.
func crowded(b *testing.B) (m *machine, take func(locks int)) {
	m = newMachine(b, 3)
	random := rand.New(rand.NewPCG(1, 2))
	take = func(locks int) {
		m.number++
		m.index++
		m.now += 5000
		x := Batch{Producer: m.origin, Sequence: m.number, Acked: m.number - 1, Clients: []Client{{Name: "bench"}}}
		for range locks {
			x.Commands = append(x.Commands, Command{Args: []string{"set", fmt.Sprintf("key:%012d", random.Uint64()%1e12), "token", "nx", "px", "10000000"}})
		}
		data := AppendEntry(nil, &Entry{Kind: Batches, Stamp: Stamp{Term: 1, Now: m.now}, Batches: []Batch{x}})
		b.StartTimer()
		_, err := m.state.Apply(m.index, 1, data)
		b.StopTimer()
		if err != nil {
			b.Fatal(err)
		}
	}
	for range 1000 {
		take(1000)
	}
	b.ResetTimer()
	return m, take
}

// BenchmarkNewNames is SET NX PX on names that are all new, beside a million held ones.
func BenchmarkNewNames(b *testing.B) {
	const batch = 512
	_, take := crowded(b)
	b.ReportAllocs()
	for range b.N {
		take(batch)
	}
	b.ReportMetric(float64(b.Elapsed().Nanoseconds())/float64(b.N*batch), "ns/set")
}

// BenchmarkSnapshot writes and reads a million locks.
func BenchmarkSnapshot(b *testing.B) {
	m, _ := crowded(b)
	var file bytes.Buffer
	b.Run("write", func(b *testing.B) {
		for b.Loop() {
			file.Reset()
			if _, err := m.state.Snapshot().WriteTo(&file); err != nil {
				b.Fatal(err)
			}
		}
	})
	b.Run("read", func(b *testing.B) {
		for b.Loop() {
			if _, err := Restore(bytes.NewReader(file.Bytes())); err != nil {
				b.Fatal(err)
			}
		}
	})
}
