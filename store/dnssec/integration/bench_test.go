package dnssec_test

import (
	"fmt"
	"slices"
	"testing"

	"github.com/eider-dns/eider/store/dnssec"
	"github.com/eider-dns/eider/store/dnssec/validator"
	"github.com/eider-dns/eider/store/record"
)

// frozen is an immutable content with an index, which iterates as fast as the store.
type frozen struct {
	content
	keys [3][]string
}

func freeze(c content) frozen {
	f := frozen{content: c}
	for of := range f.keys {
		f.keys[of] = c.owners(dnssec.Owners(of))
	}
	return f
}

func (f frozen) After(of dnssec.Owners, key, buf []byte) []byte {
	i, found := slices.BinarySearch(f.keys[of], string(key))
	if found {
		i++
	}
	if i == len(f.keys[of]) {
		return nil
	}
	return append(buf[:0], f.keys[of][i]...)
}

func (f frozen) Before(of dnssec.Owners, key, buf []byte) []byte {
	i, _ := slices.BinarySearch(f.keys[of], string(key))
	if i == 0 {
		return nil
	}
	return append(buf[:0], f.keys[of][i-1]...)
}

// benchZone returns a signed zone with 10,000 names.
func benchZone(b *testing.B, z *dnssec.Zone) frozen {
	b.Helper()
	c := zoneOf(b, minimalZone)
	var touched []dnssec.Touched
	for i := range 10_000 {
		owner := record.MustName(fmt.Sprintf("h%05d.example.", i))
		c.put(owner, record.RRset{Type: record.TypeA, TTL: 60, Data: [][]byte{{10, 0, 0, 1}}})
		touched = append(touched, dnssec.Touched{Key: owner.Key(), Type: record.TypeA})
	}
	ops, err := z.Sign(freeze(c), touched, testTime, 100_000)
	if err != nil {
		b.Fatal(err)
	}
	c.apply(b, ops)
	return freeze(c)
}

// BenchmarkSignOneName signs a new name, which takes four signatures with NSEC.
func BenchmarkSignOneName(b *testing.B) {
	for _, denial := range []dnssec.Denial{dnssec.NSEC, dnssec.NSEC3} {
		b.Run(fmt.Sprintf("denial=%d", denial), func(b *testing.B) {
			z := testZone(b)
			z.Denial = denial
			c := benchZone(b, z)
			owner := record.MustName("h05000x.example.")
			c.put(owner, record.RRset{Type: record.TypeA, TTL: 60, Data: [][]byte{{10, 0, 0, 1}}})
			c = freeze(c.content)
			touched := []dnssec.Touched{{Key: owner.Key(), Type: record.TypeA}}
			b.ReportAllocs()
			signatures := 0
			for b.Loop() {
				ops, err := z.Sign(c, touched, testTime, 100)
				if err != nil {
					b.Fatal(err)
				}
				for _, op := range ops {
					if op.Kind == record.OpSign {
						signatures += len(op.Data)
					}
				}
			}
			b.ReportMetric(float64(signatures)/b.Elapsed().Seconds(), "signatures/s")
		})
	}
}

// BenchmarkDue walks over a zone without due signatures.
func BenchmarkDue(b *testing.B) {
	z := testZone(b)
	c := benchZone(b, z)
	b.ReportAllocs()
	for b.Loop() {
		for next := []byte(nil); ; {
			var touched []dnssec.Touched
			touched, next = z.Due(c, next, testTime, 100)
			if len(touched) > 0 {
				b.Fatalf("want nothing to be due, got %v", touched)
			}
			if next == nil {
				break
			}
		}
	}
	b.ReportMetric(float64(b.N)*10_000/b.Elapsed().Seconds(), "names/s")
}

func BenchmarkVerify(b *testing.B) {
	z := testZone(b)
	c := benchZone(b, z)
	signatures := 0
	for b.Loop() {
		good, problems := validator.Verify(c, apex, testTime, 1)
		signatures += good
		if len(problems) > 0 {
			b.Fatalf("want a valid zone, got the problems %v", problems)
		}
	}
	b.ReportMetric(float64(signatures)/b.Elapsed().Seconds(), "signatures/s")
}
