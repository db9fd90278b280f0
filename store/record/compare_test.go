package record

import (
	"bytes"
	"cmp"
	"slices"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"
)

// drawRData draws valid rdata. Its names use few letters in both cases, so that many are equal.
func drawRData(t *rapid.T, typ Type, what string) []byte {
	octets := func(low, high int) []byte {
		return rapid.SliceOfN(rapid.SampledFrom([]byte{0, 1, 'A', 'a', 'B', 'b', '[', 0xff}), low, high).Draw(t, what)
	}

	var out []byte
	for _, f := range typ.layout() {
		switch f {
		case fieldName, fieldNameCase:
			for range rapid.IntRange(0, 2).Draw(t, what+" labels") {
				label := octets(1, 2)
				out = append(append(out, byte(len(label))), label...)
			}
			out = append(out, 0)

		case fieldString:
			s := octets(0, 2)
			out = append(append(out, byte(len(s))), s...)
		case fieldRest:
			out = append(out, octets(0, 2)...)
		default:
			n := int(f - fieldOctets)
			out = append(out, bytes.Repeat(octets(1, 1), n)...)
		}
	}

	if typ.layout() == nil {
		out = octets(1, 3)
	}
	return out
}

// drawRecords draws a type, and valid rdata of n records.
func drawRecords(t *rapid.T, n int) (Type, [][]byte) {
	types := []Type{TypeTXT, 65400}
	for typ, layout := range layouts {
		if layout != nil {
			types = append(types, Type(typ))
		}
	}

	typ := rapid.SampledFrom(types).Draw(t, "type")
	list := make([][]byte, n)
	for i := range list {
		list[i] = drawRData(t, typ, "rdata")
		require.NoError(t, CheckRData(typ, list[i]))
	}
	return typ, list
}

func canonicalCopy(t *rapid.T, typ Type, d []byte) []byte {
	c := bytes.Clone(d)
	require.NoError(t, CanonicalRData(typ, c))
	return c
}

// Records compare like their canonical forms, regardless of case (RFC 4034 section 6.3).
func TestCompareRDataMatchesCanonicalForms(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		typ, list := drawRecords(t, 2)
		a := list[0]
		b := list[1]
		canonicalA := canonicalCopy(t, typ, a)
		canonicalB := canonicalCopy(t, typ, b)

		require.Equal(t, bytes.Compare(canonicalA, canonicalB), sign(CompareRData(typ, a, b)))
		require.Equal(t, bytes.Equal(canonicalA, canonicalB), EqualRData(typ, a, b))
		require.Equal(t, string(canonicalA), string(Canonical(typ, a)))
	})
}

func TestSortRDataKeepsTheFirstOfEqualRecords(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		typ, list := drawRecords(t, 3)
		before := slices.Clone(list)

		compare := func(a, b []byte) int { return bytes.Compare(canonicalCopy(t, typ, a), canonicalCopy(t, typ, b)) }
		want := slices.SortedStableFunc(slices.Values(list), compare)
		want = slices.CompactFunc(want, func(a, b []byte) bool { return compare(a, b) == 0 })

		got := SortRData(typ, list)

		require.Equal(t, want, got)
		require.Equal(t, before, list, "the caller's records were modified")
	})
}

func sign(n int) int { return cmp.Compare(n, 0) }

// CompareRData must not panic on any input, such as a Set from a damaged file.
func FuzzCompareRData(f *testing.F) {
	f.Add(uint16(TypeMX), []byte("\x00\x05\x04Mail\x00"), []byte("\x00\x05\x04mail\x00"))
	f.Add(uint16(TypeNAPTR), []byte("ABCD\x01S\x00\x02XY\x01A\x00"), []byte("ABCD\x01S\x00\x02XY\x01"))
	f.Fuzz(func(t *testing.T, typ uint16, a, b []byte) {
		require.Equal(t, -sign(CompareRData(Type(typ), b, a)), sign(CompareRData(Type(typ), a, b)), "%d %q and %q", typ, a, b)
	})
}

func TestCompareRDataDoesNotAllocate(t *testing.T) {
	a := []byte("\x00\x05" + string(MustName("Mail.example.org")))
	b := []byte("\x00\x05" + string(MustName("mail.example.org")))

	var order int
	allocs := testing.AllocsPerRun(100, func() { order = CompareRData(TypeMX, a, b) })

	assert.Zero(t, order)
	assert.Zero(t, allocs)
}
