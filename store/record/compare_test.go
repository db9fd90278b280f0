package record

import (
	"bytes"
	"cmp"
	"slices"
	"testing"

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

// Records compare like their canonical forms, regardless of case (RFC 4034 section 6.3).
func TestCompareRDataMatchesCanonicalForms(t *testing.T) {
	types := []Type{TypeTXT, 65400}
	for typ, layout := range layouts {
		if layout != nil {
			types = append(types, Type(typ))
		}
	}
	slices.Sort(types)
	rapid.Check(t, func(t *rapid.T) {
		typ := rapid.SampledFrom(types).Draw(t, "type")
		list := make([][]byte, 3)
		for i := range list {
			list[i] = drawRData(t, typ, "rdata")
			if err := CheckRData(typ, list[i]); err != nil {
				t.Fatalf("the generated %v record %q is invalid: %v", typ, list[i], err)
			}
		}
		canonical := func(d []byte) []byte {
			c := bytes.Clone(d)
			if err := CanonicalRData(typ, c); err != nil {
				t.Fatal(err)
			}
			return c
		}
		a := list[0]
		b := list[1]
		if got, want := sign(CompareRData(typ, a, b)), bytes.Compare(canonical(a), canonical(b)); got != want {
			t.Fatalf("%v %q and %q: got %d, want %d", typ, a, b, got, want)
		}
		if got, want := EqualRData(typ, a, b), bytes.Equal(canonical(a), canonical(b)); got != want {
			t.Fatalf("EqualRData(%v, %q, %q) = %v", typ, a, b, got)
		}
		if got := Canonical(typ, a); !bytes.Equal(got, canonical(a)) {
			t.Fatalf("%v %q: canonical %q", typ, a, got)
		}
		before := slices.Clone(list)
		got := SortRData(typ, list)
		want := make([][]byte, len(list))
		for i := range list {
			want[i] = canonical(list[i])
		}
		slices.SortFunc(want, bytes.Compare)
		want = slices.CompactFunc(want, bytes.Equal)
		if !slices.EqualFunc(got, want, func(a, b []byte) bool { return bytes.Equal(canonical(a), b) }) {
			t.Fatalf("%v: sorted %q, want %q", typ, got, want)
		}
		for _, d := range got { // the first of equal records remains
			if i := slices.IndexFunc(before, func(o []byte) bool { return EqualRData(typ, o, d) }); !bytes.Equal(before[i], d) {
				t.Fatalf("%v: %q remains of %q", typ, d, before)
			}
		}
		if !slices.EqualFunc(before, list, bytes.Equal) {
			t.Fatalf("%v: the input was modified", typ)
		}
	})
}

func sign(n int) int { return cmp.Compare(n, 0) }

// CompareRData must not panic on any input, such as a Set from a damaged file.
func FuzzCompareRData(f *testing.F) {
	f.Add(uint16(TypeMX), []byte("\x00\x05\x04Mail\x00"), []byte("\x00\x05\x04mail\x00"))
	f.Add(uint16(TypeNAPTR), []byte("ABCD\x01S\x00\x02XY\x01A\x00"), []byte("ABCD\x01S\x00\x02XY\x01"))
	f.Fuzz(func(t *testing.T, typ uint16, a, b []byte) {
		if x, y := sign(CompareRData(Type(typ), a, b)), sign(CompareRData(Type(typ), b, a)); x != -y {
			t.Fatalf("%d %q and %q: %d, reversed %d", typ, a, b, x, y)
		}
	})
}

func TestCompareRDataDoesNotAllocate(t *testing.T) {
	a := []byte("\x00\x05" + string(MustName("Mail.example.org")))
	b := []byte("\x00\x05" + string(MustName("mail.example.org")))
	if n := testing.AllocsPerRun(100, func() {
		if CompareRData(TypeMX, a, b) != 0 {
			t.Error("not the same")
		}
	}); n != 0 {
		t.Errorf("%v allocations", n)
	}
}
