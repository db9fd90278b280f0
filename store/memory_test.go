package store

import (
	"fmt"
	"math/rand/v2"
	"runtime"
	"strconv"
	"testing"

	"github.com/eider-dns/eider/store/record"
)

// perHost is the maximum heap size in bytes per host of benchZone (2.15 records, 1.55 names), at
// any of the following times. With a million hosts, a node must stay below 300 MB, including
// garbage. It was 208 after reading from a file and 233 with ten percent more names; 255 and 311
// with fixed pages of 4 KiB. Smaller buckets of names, aligned to cache lines, changed it to 221
// and 246.
const perHost = 255

// benchZone loads the zone of eider-bench with a number of hosts, in the order of its file, which
// is not sorted: an A record each, AAAA for every second, an alias below every fourth, and a
// delegation with glue next to every tenth.
func benchZone(tb testing.TB, s *Store, hosts int) {
	tb.Helper()
	id := record.LoadID{9}
	index := s.Applied()
	apex := record.MustName("bench.test.")
	ops := []record.Op{
		{Kind: record.OpLoadBegin, Owner: apex, Load: id},
		{Kind: record.OpLoadAdd, Owner: apex, Type: record.TypeSOA, Data: [][]byte{soaOf("bench.test.", 1)}, Load: id},
		{Kind: record.OpLoadAdd, Owner: apex, Type: record.TypeNS, Data: [][]byte{[]byte(record.MustName("ns.bench.test."))}, Load: id},
	}
	apply := func() {
		index++
		if res := s.Apply([]Entry{{Index: index, Changes: [][]byte{encode(tb, record.Change{Ops: ops})}}})[0][0]; res.Status != record.OK {
			tb.Fatalf("the change returned %+v, want OK", res)
		}
		ops = ops[:0]
	}
	add := func(owner string, t record.Type, data ...[]byte) {
		ops = append(ops, record.Op{Kind: record.OpLoadAdd, Owner: record.MustName(owner), Type: t, TTL: 3600, Data: data, Load: id})
	}
	for i := range hosts {
		h := benchHost(i)
		four := []byte{10, byte(i >> 16), byte(i >> 8), byte(i)}
		add(h+".bench.test.", record.TypeA, four)
		if i%2 == 0 {
			add(h+".bench.test.", record.TypeAAAA, append(make([]byte, 12), four...))
		}
		if i%4 == 1 {
			add("www."+h+".bench.test.", record.TypeCNAME, []byte(record.MustName(h+".bench.test.")))
		}
		if i%10 == 3 {
			cut := h + "-z.bench.test."
			add(cut, record.TypeNS, []byte(record.MustName("ns1."+cut)), []byte(record.MustName("ns2."+cut)))
			add("ns1."+cut, record.TypeA, four)
			add("ns2."+cut, record.TypeA, four)
		}
		if len(ops) >= 1000 {
			apply()
		}
	}
	ops = append(ops, record.Op{Kind: record.OpLoadCommit, Load: id})
	apply()
}

func benchHost(i int) string { return strconv.FormatUint(uint64(uint32(i)*2654435761), 36) }

// docs/project/performance.md contains the memory size per name. It must not increase after a load, after a
// restart, or after many small changes.
func TestUnracedMemoryOfAName(t *testing.T) {
	const hosts = 100_000
	s := open(t)
	before := heap()
	look := func(when string) {
		t.Helper()
		if err := s.Fold(LogPosition{}); err != nil { // otherwise the store also keeps the last checkpointed state
			t.Fatal(err)
		}
		s.background.Wait() // for the index of the load
		got := float64(heap()-before) / hosts
		t.Logf("%s: %.0f octets a host", when, got)
		if got > perHost {
			t.Errorf("%s: %.0f octets a host, more than %d", when, got, perHost)
		}
	}
	benchZone(t, s, hosts)
	look("loaded")
	if err := s.Fold(LogPosition{}); err != nil {
		t.Fatal(err)
	}
	reload(t, s)
	look("read from the file")
	rnd := rand.New(rand.NewPCG(1, 2))
	index := s.Applied()
	for range 4 {
		for i := range hosts / 40 {
			index++
			c := addA(fmt.Sprintf("c%d.%s.bench.test.", i, benchHost(rnd.IntN(hosts))), i)
			if res := s.Apply([]Entry{{Index: index, Changes: [][]byte{encode(t, c)}}})[0][0]; res.Status != record.OK {
				t.Fatalf("the change returned %+v, want OK", res)
			}
		}
		look(fmt.Sprintf("changed up to index %d", index))
	}
	runtime.KeepAlive(s)
}

// A large node collects garbage often, so the cost of one collection must be low.
func BenchmarkCollectGarbage(b *testing.B) {
	s := open(b)
	benchZone(b, s, 500_000)
	s.background.Wait()
	runtime.GC()
	for b.Loop() {
		runtime.GC()
	}
}
