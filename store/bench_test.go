package store

import (
	"encoding/binary"
	"fmt"
	"math/rand/v2"
	"path/filepath"
	"runtime"
	"slices"
	"sync"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/store/apply"
	"github.com/eider-dns/eider/store/internal/nameindex"
	"github.com/eider-dns/eider/store/record"
)

// fill loads a zone of n names with an A and an AAAA record each.
func fill(tb testing.TB, s *Store, n int) {
	tb.Helper()
	id := record.LoadID{9}
	ops := beginLoad(id, "example.org.")

	for i := range n {
		owner := record.MustName(fmt.Sprintf("host%07d.example.org.", i))
		suffix := []byte{byte(i >> 16), byte(i >> 8), byte(i)}
		ops = append(ops,
			record.LoadAddOp(id, owner, record.TypeA, 300, append([]byte{10}, suffix...)),
			record.LoadAddOp(id, owner, record.TypeAAAA, 300, append(make([]byte, 13), suffix...)))

		if len(ops) >= 1000 {
			applyAll(tb, s, record.Change{Ops: ops})
			ops = ops[:0]
		}
	}

	applyAll(tb, s, record.Change{Ops: append(ops, record.Op{Kind: record.OpLoadCommit, Load: id})})
}

var sizes = []int{10_000, 1_000_000}

func benchKeys(n int, missing bool) [][]byte {
	rnd := rand.New(rand.NewPCG(1, 2))
	keys := make([][]byte, 1<<16)
	for i := range keys {
		format := "host%07d.example.org."
		if missing {
			format = "nix%07d.example.org."
		}
		keys[i] = record.MustName(fmt.Sprintf(format, rnd.IntN(n))).Key()
	}

	return keys
}

func BenchmarkQuery(b *testing.B) {
	for _, n := range sizes {
		filled := sync.OnceValue(func() *View { // only if a query needs it
			s := open(b)
			fill(b, s, n)

			// As after a start: with packed pages.
			require.NoError(b, s.Checkpoint(LogPosition{}))
			reload(b, s)
			return s.View()
		})

		sets := make([]record.TypeSet, 0, 8)
		for _, missing := range []bool{false, true} {
			run := func(call string, fn func(v *View, zone uint32, key []byte)) {
				b.Run(fmt.Sprintf("call=%s/names=%d/missing=%v", call, n, missing), func(b *testing.B) {
					v := filled()
					keys := benchKeys(n, missing)
					ref, _ := v.Zone(keys[0])

					b.ReportAllocs()
					i := 0
					for b.Loop() {
						fn(v, ref.ID, keys[i&(len(keys)-1)])
						i++
					}
				})
			}

			run("Zone", func(v *View, _ uint32, key []byte) { v.Zone(key) })
			run("Get", func(v *View, zone uint32, key []byte) { v.Get(zone, key, record.TypeA) })
			run("Node", func(v *View, zone uint32, key []byte) { sets, _ = v.Node(zone, key, sets[:0]) })
		}
	}
}

// BenchmarkApply applies changes of one record each; batch is the number of changes per entry.
func BenchmarkApply(b *testing.B) {
	for _, n := range sizes {
		b.Run(fmt.Sprintf("names=%d", n), func(b *testing.B) { benchApply(b, n) })
	}
}

func benchApply(b *testing.B, n int) {
	s := open(b)
	fill(b, s, n)
	index := s.Applied()

	for _, batch := range []int{1, 64, 1024} {
		b.Run(fmt.Sprintf("batch=%d", batch), func(b *testing.B) {
			rnd := rand.New(rand.NewPCG(1, 2))
			entries := make([]Entry, 256)
			for i := range entries {
				for j := range batch {
					c := addA(fmt.Sprintf("host%07d.example.org.", rnd.IntN(n)), i*batch+j)
					c.Ops[0].Kind = record.OpReplaceRRset
					c.ID = record.RequestID{byte(i), byte(j), byte(j >> 8), byte(batch)}
					entries[i].Changes = append(entries[i].Changes, encode(b, c))
				}
			}

			b.ReportAllocs()
			i := 0
			changes := 0
			for b.Loop() {
				index++
				e := &entries[i&255]
				for j, c := range e.Changes { // a new request each time, also when the benchmark repeats with this store
					binary.LittleEndian.PutUint32(c[8:], uint32(index))
					binary.BigEndian.PutUint16(c[len(c)-2:], uint16(31*int(index)+j))
				}

				e.Index = index
				if res := s.Apply([]Entry{*e})[0][batch-1]; res.Status != record.OK {
					b.Fatalf("the change returned %+v, want OK", res)
				}
				i++
				changes += batch
			}

			b.ReportMetric(float64(changes)/b.Elapsed().Seconds(), "changes/s")
		})
	}
}

// BenchmarkApplyUpdate applies changes that add one or more names, like DNS UPDATE, in entries of
// several changes. The journal of the zone is full. With "claims", a record of another zone has an
// owner, which should make no difference.
func BenchmarkApplyUpdate(b *testing.B) {
	tests := []struct {
		changes, ops int
		suffix       string
	}{
		{changes: 8, ops: 1},
		{changes: 64, ops: 1},
		{changes: 12, ops: 100},
		{changes: 64, ops: 1, suffix: "/level6"},
		{changes: 64, ops: 1, suffix: "/claims"},
	}

	for _, size := range tests {
		b.Run(fmt.Sprintf("changes=%d/ops=%d%s", size.changes, size.ops, size.suffix), func(b *testing.B) {
			s := open(b)
			fill(b, s, 10_000)
			if size.suffix != "" {
				other := record.MustName("other.test.")
				c := addA("www.other.test.", 1)
				c.Ops = slices.Insert(c.Ops, 0,
					record.CreateZoneOp(other, 0, [][]byte{soaOf("other.test.", 1), []byte(other)}))
				if size.suffix == "/claims" {
					c.SetWriter(record.Writer{ID: "git"})
				}
				res := s.Apply([]Entry{{Index: s.Applied() + 1, Level: record.OwnerLevel, Changes: [][]byte{encode(b, c)}}})[0][0]
				require.Equal(b, record.OK, res.Status)
			}

			index := s.Applied()
			next := 0
			entry := func() Entry {
				index++
				e := Entry{Index: index, Time: int64(index)}
				for range size.changes {
					next++
					c := record.Change{
						ID: record.RequestID{byte(next), byte(next >> 8), byte(next >> 16), byte(next >> 24)},
						By: "update from 127.0.0.1",
					}

					for k := range size.ops {
						op := addA(fmt.Sprintf("u%d-%d.example.org.", next, k), next).Ops[0]
						op.Flags = record.OpUpdate
						c.Ops = append(c.Ops, op)
					}

					e.Changes = append(e.Changes, encode(b, c))
				}

				return e
			}

			for next < MaxZoneDiffs {
				s.Apply([]Entry{entry()})
			}

			b.ReportAllocs()
			changes := 0
			for b.Loop() {
				b.StopTimer()
				e := entry()
				b.StartTimer()
				if res := s.Apply([]Entry{e})[0][0]; res.Status != record.OK {
					b.Fatalf("the change returned %+v, want OK", res)
				}
				changes += size.changes
			}

			b.ReportMetric(float64(b.Elapsed().Nanoseconds())/float64(changes*size.ops), "ns/record")
		})
	}
}

func BenchmarkLoad(b *testing.B) {
	for _, n := range sizes {
		b.Run(fmt.Sprintf("rrsets=%d", 2*n), func(b *testing.B) {
			s := open(b)
			fill(b, s, n)
			require.NoError(b, s.Checkpoint(LogPosition{}))

			b.ReportAllocs()
			for b.Loop() {
				t, _, err := s.file.Load(b.Context(), nil)
				if err != nil {
					b.Fatal(err)
				}
				new(apply.Machine).Restore(t)
				if t.Entries < s.backgroundMinKeys {
					nameindex.Of(t.Root)
				}
			}
		})
	}
}

func BenchmarkCheckpoint(b *testing.B) {
	for _, n := range []int{1000, 10_000, 100_000} {
		b.Run(fmt.Sprintf("names=1000000/changed=%d", n), func(b *testing.B) {
			s, err := Open(filepath.Join(b.TempDir(), "store.db"), Options{})
			require.NoError(b, err)
			defer s.Close()

			require.NoError(b, s.Load(b.Context()))
			fill(b, s, 1_000_000)
			require.NoError(b, s.Checkpoint(LogPosition{}))

			rnd := rand.New(rand.NewPCG(1, 2))
			round := 0
			for b.Loop() {
				b.StopTimer()
				round++
				e := Entry{Index: s.Applied() + 1}
				for i := range n {
					e.Changes = append(e.Changes, encode(b, addA(fmt.Sprintf("host%07d.example.org.", rnd.IntN(1_000_000)), round<<17|i)))
				}
				s.Apply([]Entry{e})
				b.StartTimer()
				if err := s.Checkpoint(LogPosition{}); err != nil {
					b.Fatal(err)
				}
			}
		})
	}
}

// BenchmarkViewMemory reports the heap size of a zone per RRset.
func BenchmarkViewMemory(b *testing.B) {
	for _, packed := range []bool{false, true} {
		b.Run(fmt.Sprintf("names=1000000/packed=%v", packed), func(b *testing.B) {
			for b.Loop() {
				s := open(b)
				before := heap()
				fill(b, s, 1_000_000)
				if packed {
					require.NoError(b, s.Checkpoint(LogPosition{}))
					reload(b, s)
				}

				b.ReportMetric(float64(heap()-before)/2_000_000, "bytes/rrset")
				runtime.KeepAlive(s)
			}
		})
	}
}

func heap() uint64 {
	var m runtime.MemStats
	runtime.GC()
	runtime.GC() // the second collection frees what pools hold
	runtime.ReadMemStats(&m)
	return m.HeapAlloc
}

func BenchmarkIndexTree(b *testing.B) {
	b.Run("names=1000000", func(b *testing.B) {
		s := open(b)
		fill(b, s, 1_000_000)
		root := s.state().Root
		b.ReportAllocs()
		for b.Loop() {
			nameindex.Of(root)
		}
	})
}

// reload replaces the state in memory with that of the file.
func reload(tb testing.TB, s *Store) {
	t, at, err := s.file.Load(tb.Context(), nil)
	require.NoError(tb, err)
	s.install(t, at)
}
