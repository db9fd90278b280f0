package store

import (
	"fmt"
	"math/rand/v2"
	"runtime"
	"strconv"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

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
	ops := beginLoad(id, "bench.test.")
	apply := func() {
		applyAll(tb, s, record.Change{Ops: ops})
		ops = ops[:0]
	}
	add := func(owner string, t record.Type, data ...[]byte) {
		ops = append(ops, record.LoadAddOp(id, record.MustName(owner), t, 3600, data...))
	}

	for i := range hosts {
		host := benchHost(i)
		address := []byte{10, byte(i >> 16), byte(i >> 8), byte(i)}
		add(host+".bench.test.", record.TypeA, address)
		if i%2 == 0 {
			add(host+".bench.test.", record.TypeAAAA, append(make([]byte, 12), address...))
		}
		if i%4 == 1 {
			add("www."+host+".bench.test.", record.TypeCNAME, []byte(record.MustName(host+".bench.test.")))
		}

		if i%10 == 3 {
			cut := host + "-z.bench.test."
			add(cut, record.TypeNS, []byte(record.MustName("ns1."+cut)), []byte(record.MustName("ns2."+cut)))
			add("ns1."+cut, record.TypeA, address)
			add("ns2."+cut, record.TypeA, address)
		}
		if len(ops) >= 1000 {
			apply()
		}
	}

	ops = append(ops, record.Op{Kind: record.OpLoadCommit, Load: id})
	apply()
}

func benchHost(i int) string { return strconv.FormatUint(uint64(uint32(i)*2654435761), 36) }

// docs/reference/limits.md contains the memory size per name. It must not increase after a load, after a
// restart, or after many small changes.
func TestMemoryOfAName(t *testing.T) {
	if testing.Short() {
		t.Skip("takes minutes with the race detector")
	}

	const hosts = 100_000
	s := open(t)
	before := heap()
	assertSize := func(when string) {
		t.Helper()
		// Otherwise the store also keeps the last checkpointed state.
		require.NoError(t, s.Checkpoint(LogPosition{}))
		s.background.Wait() // for the index of the load

		got := float64(heap()-before) / hosts
		t.Logf("%s: %.0f bytes per host", when, got)
		assert.LessOrEqual(t, got, float64(perHost), when)
	}

	benchZone(t, s, hosts)
	assertSize("loaded")

	require.NoError(t, s.Checkpoint(LogPosition{}))
	reload(t, s)
	assertSize("read from the file")

	rnd := rand.New(rand.NewPCG(1, 2))
	for range 4 {
		for i := range hosts / 40 {
			applyAll(t, s, addA(fmt.Sprintf("c%d.%s.bench.test.", i, benchHost(rnd.IntN(hosts))), i))
		}
		assertSize(fmt.Sprintf("changed up to index %d", s.Applied()))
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
