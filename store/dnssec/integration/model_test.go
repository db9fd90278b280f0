package dnssec_test

import (
	"bytes"
	"maps"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"github.com/eider-dns/eider/store/dnssec"
	"github.com/eider-dns/eider/store/record"
)

// edit makes random changes to a zone and returns the touched RRsets, like the state machine.
func edit(t *rapid.T, c content, n int) []dnssec.Touched {
	labels := rapid.SampledFrom([]string{"a", "b", "*", "d", "\\000", "A"})
	rdata := map[record.Type][][]byte{
		record.TypeA: {{192, 0, 2, 1}, {192, 0, 2, 2}}, record.TypeTXT: {{1, 'x'}, {1, 'y'}},
		record.TypeNS: {[]byte(record.MustName("Ns.example.net.")), []byte(record.MustName("ns2.example.net."))},
		record.TypeDS: {append([]byte{0, 1, 13, 2}, make([]byte, 32)...)}, record.TypeDNAME: {[]byte(record.MustName("Example.net."))},
		1234: {{}, {1, 2, 3}},
	}

	seen := map[string]dnssec.Touched{}
	for range n {
		name := apex
		for range rapid.IntRange(0, 3).Draw(t, "depth") {
			name = record.MustName(labels.Draw(t, "label") + "." + name.String())
		}

		kind := rapid.SampledFrom(slices.Sorted(maps.Keys(rdata))).Draw(t, "type")
		set := c.rrset(name, kind)
		if len(set.Data) > 0 && rapid.Bool().Draw(t, "remove") {
			if name == apex && kind == record.TypeNS {
				continue
			}
			set.Data = nil
		} else {
			set.Data = rapid.Permutation(rdata[kind]).Draw(t, "data")[:rapid.IntRange(1, len(rdata[kind])).Draw(t, "records")]
			set.TTL = uint32(rapid.IntRange(0, 3).Draw(t, "ttl"))
			if rapid.Bool().Draw(t, "without signatures") {
				set.Sigs = nil
			}
		}

		c.put(name, set)
		key := name.Key()
		seen[string(record.AppendTypeKey(key, kind))] = dnssec.Touched{Key: name.Key(), Type: kind}
	}

	soa := c.rrset(apex, record.TypeSOA)
	numbers, _ := record.ParseSOA(soa.Data[0])
	soa.Data = [][]byte{record.WithSerial(soa.Data[0], numbers.Serial+1)}
	c.put(apex, soa)

	var touched []dnssec.Touched
	for _, key := range slices.Sorted(maps.Keys(seen)) {
		touched = append(touched, seen[key])
	}

	return touched
}

// signAllDue signs RRsets until none is due, and returns their number.
func signAllDue(t testing.TB, z *dnssec.Zone, c content, now int64) (signed int) {
	t.Helper()
	for round, next := 0, []byte(nil); ; round++ {
		var touched []dnssec.Touched
		touched, next = z.Due(c, next, now, 3)
		if len(touched) > 0 {
			signed += len(touched)
			ops, err := z.Sign(c, touched, now, 1000)
			require.NoError(t, err)
			c.apply(t, ops)
		}

		if next == nil {
			return signed
		}
		require.LessOrEqual(t, round, 10_000, "the walk does not terminate")
	}
}

// unsignedCopy returns a copy of c after Unsign.
func unsignedCopy(t testing.TB, z *dnssec.Zone, c content) content {
	t.Helper()
	out := c.clone()
	for next := []byte(nil); ; {
		var ops []record.Op
		ops, next = z.Unsign(out, next, 5)
		out.apply(t, ops)
		if next == nil {
			break
		}
	}

	for key, sets := range out {
		for kind, set := range sets {
			require.Zero(t, set.SigCount(), "signatures remain at %q", key)
			require.NotContains(t, []record.Type{record.TypeNSEC, record.TypeNSEC3, record.TypeDNSKEY}, kind, "at %q", key)
		}
	}

	return out
}

func equal(a, b content) bool {
	return maps.EqualFunc(a, b, func(a, b map[record.Type]record.Set) bool {
		return maps.EqualFunc(a, b, func(a, b record.Set) bool { return bytes.Equal(a, b) })
	})
}

const minimalZone = `
example. 300 SOA ns.example.net. admin.example. 1 1800 900 604800 60
example. 3600 NS ns.example.net.
`

const testTime = 1_800_000_000 * 1e9

// Signing a zone change by change yields the same bytes as signing it from scratch.
func TestIncrementalSigningEqualsFullSigning(t *testing.T) {
	z := testZone(t)
	tests := map[string][]dnssec.Denial{
		"NSEC":           {dnssec.NSEC},
		"NSEC3":          {dnssec.NSEC3},
		"opt-out":        {dnssec.OptOut},
		"NSEC and NSEC3": {dnssec.NSEC, dnssec.NSEC3},
	}

	for name, denial := range tests {
		t.Run(name, func(t *testing.T) {
			z := *z
			z.Denial = denial[0]
			z.Besides = denial[1:]
			checkIncrementalSigning(t, &z)
		})
	}
}

func checkIncrementalSigning(t *testing.T, z *dnssec.Zone) {
	rapid.Check(t, func(rt *rapid.T) {
		c := zoneOf(t, minimalZone)
		edit(rt, c, rapid.IntRange(0, 12).Draw(rt, "size"))
		signAllDue(t, z, c, testTime)

		for range rapid.IntRange(1, 4).Draw(rt, "changes") {
			touched := edit(rt, c, rapid.IntRange(1, 4).Draw(rt, "edits"))
			ops, err := z.Sign(c, touched, testTime, 1000)
			require.NoError(rt, err)
			c.apply(t, ops)

			due, _ := z.Due(c, nil, testTime, 1000)
			require.Empty(rt, due, "due after Sign")
		}

		fromScratch := unsignedCopy(t, z, c)
		signAllDue(t, z, fromScratch, testTime)
		require.Equal(rt, outline(fromScratch), outline(c))
		require.True(rt, equal(fromScratch, c), "the records or signatures differ")
	})
}
