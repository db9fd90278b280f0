package record

import (
	"bytes"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestSetRoundTrip(t *testing.T) {
	tests := []struct {
		rule string
		set  RRset
	}{
		{
			rule: "lower case owner",
			set:  RRset{Name: MustName("www.example.org"), Type: TypeA, TTL: 300, Data: [][]byte{{1, 2, 3, 4}, {2, 2, 3, 4}}},
		},
		{
			rule: "the owner's case is kept",
			set:  RRset{Name: MustName("WWW.Example.org"), Type: TypeA, TTL: MaxTTL, Data: [][]byte{{1, 2, 3, 4}}},
		},
		{
			rule: "records and signatures",
			set:  RRset{Name: MustName("x"), Type: TypeTXT, Data: [][]byte{{1, 'a'}}, Sigs: [][]byte{{0, 16}, {0, 16, 1}}},
		},
		{rule: "only signatures", set: RRset{Name: MustName("x"), Type: TypeTXT, TTL: 1, Sigs: [][]byte{{0, 16}}}},
		{rule: "empty rdata (RFC 3597 5)", set: RRset{Name: Root, Type: 65400, TTL: 1, Data: [][]byte{{}}}},
	}

	for _, tt := range tests {
		t.Run(tt.rule, func(t *testing.T) {
			set := tt.set.Append(nil)

			require.NoError(t, set.Check())
			assert.Equal(t, tt.set, set.RRset(tt.set.Name.Lower(), tt.set.Type))
			assert.Equal(t, tt.set.TTL, set.TTL())
			assert.Equal(t, len(tt.set.Data), set.Count())
			assert.Equal(t, len(tt.set.Sigs), set.SigCount())

			for n := range len(set) {
				assert.ErrorIs(t, set[:n].Check(), ErrSet, "truncated to %d bytes", n)
			}
			assert.ErrorIs(t, Set(append(bytes.Clone(set), 0)).Check(), ErrSet, "trailing byte")
		})
	}
}

func TestSetIsCanonical(t *testing.T) {
	// RFC 4034 6.3: sorted and without duplicates. The caller's slice is not modified.
	data := [][]byte{{2}, {1}, {2}, {1, 0}}
	r := RRset{Name: MustName("x"), Data: data}

	set := r.Append(nil)

	want := (&RRset{Name: MustName("x"), Data: [][]byte{{1}, {1, 0}, {2}}}).Append(nil)
	assert.Equal(t, want, set)
	assert.Equal(t, [][]byte{{2}, {1}, {2}, {1, 0}}, data, "the caller's records were modified")
}

func TestSetLeavesSortedDuplicatesOfTheCaller(t *testing.T) {
	duplicates := [][]byte{{1}, {1}, {2}}

	(&RRset{Name: MustName("x"), Data: duplicates}).Append(nil)

	assert.Equal(t, [][]byte{{1}, {1}, {2}}, duplicates, "the caller's records were modified")
}

func TestSetIterationDoesNotAllocate(t *testing.T) {
	set := (&RRset{Name: MustName("X.org"), Data: [][]byte{{1}, {2}}, Sigs: [][]byte{{3}}}).Append(nil)
	n := 0

	allocs := testing.AllocsPerRun(100, func() {
		for it := set.Data(); it.Next(); {
			n += len(it.RData())
		}
		for it := set.Sigs(); it.Next(); {
			n += len(it.RData())
		}
		n += len(set.First())
	})

	assert.Zero(t, allocs)
}

func FuzzSet(f *testing.F) {
	f.Add([]byte((&RRset{Name: MustName("X.org"), TTL: 5, Data: [][]byte{{1}, {2}}, Sigs: [][]byte{{3}}}).Append(nil)))
	f.Fuzz(func(t *testing.T, b []byte) {
		set := Set(b)
		if set.Check() != nil {
			return
		}

		r := set.RRset(Root, TypeA) // must not panic after Check
		require.Len(t, r.Data, set.Count())
		require.Len(t, r.Sigs, set.SigCount())
		require.NoError(t, r.Append(nil).Check())
	})
}

func TestCanonicalRData(t *testing.T) {
	lower := string(MustName("a.b"))
	upper := string(MustName("A.b"))
	tests := []struct {
		rule     string
		typ      Type
		in, want string // want empty: refused
	}{
		{rule: "RFC 4034 6.2: NS folds", typ: TypeNS, in: upper, want: lower},
		{rule: "RFC 4034 6.2: MX folds after the preference", typ: TypeMX, in: "\x00\x41" + upper, want: "\x00\x41" + lower},
		{
			rule: "RFC 4034 6.2: SOA folds both names and leaves the numbers",
			typ:  TypeSOA,
			in:   upper + upper + "ABCDEFGHIJKLMNOPQRST",
			want: lower + lower + "ABCDEFGHIJKLMNOPQRST",
		},
		{rule: "SRV folds after three numbers", typ: TypeSRV, in: "ABCDEF" + upper, want: "ABCDEF" + lower},
		{rule: "NAPTR folds after three strings", typ: TypeNAPTR, in: "ABCD\x01S\x00\x02XY" + upper, want: "ABCD\x01S\x00\x02XY" + lower},
		{
			rule: "RRSIG folds the signer",
			typ:  TypeRRSIG,
			in:   "ABCDEFGHIJKLMNOPQR" + upper + "SIG",
			want: "ABCDEFGHIJKLMNOPQR" + lower + "SIG",
		},
		{rule: "RFC 6840 5.1: NSEC does not fold", typ: TypeNSEC, in: upper + "\x00\x01\x40", want: upper + "\x00\x01\x40"},
		{rule: "RFC 9460: SVCB does not fold", typ: TypeSVCB, in: "\x00\x01" + upper, want: "\x00\x01" + upper},
		{rule: "TXT is unchanged", typ: TypeTXT, in: "\x01A", want: "\x01A"},
		{rule: "RFC 3597: an unknown type is opaque", typ: 65400, in: upper, want: upper},
		{rule: "A takes four octets", typ: TypeA, in: "abc", want: ""},
		{rule: "AAAA takes sixteen", typ: TypeAAAA, in: "abcd", want: ""},
		{rule: "NS without a name", typ: TypeNS, want: ""},
		{rule: "a truncated name", typ: TypeNS, in: "\x03ab", want: ""},
		{rule: "bytes after the name", typ: TypeNS, in: lower + "x", want: ""},
		{rule: "a truncated SOA", typ: TypeSOA, in: lower + lower + "ABC", want: ""},
		{rule: "NAPTR with a truncated string", typ: TypeNAPTR, in: "ABCD\x09S", want: ""},
		{rule: "a compression pointer", typ: TypeNS, in: "\xc0\x0c", want: ""},
		{rule: "over 65535 octets", typ: 65400, in: string(make([]byte, MaxRData+1)), want: ""},
	}

	for _, tt := range tests {
		t.Run(tt.rule, func(t *testing.T) {
			got := []byte(tt.in)
			err := CanonicalRData(tt.typ, got)

			if tt.want == "" {
				assert.ErrorIs(t, err, ErrRData)
				return
			}
			require.NoError(t, err)
			assert.Equal(t, tt.want, string(got))
		})
	}
}

// Canonical rdata is its own canonical form.
func FuzzCanonicalRData(f *testing.F) {
	f.Add(uint16(TypeMX), []byte("\x00\x05\x04Mail\x00"))
	f.Add(uint16(TypeNAPTR), []byte("ABCD\x01S\x00\x02XY\x01A\x00"))
	f.Fuzz(func(t *testing.T, typ uint16, data []byte) {
		once := bytes.Clone(data)
		if CanonicalRData(Type(typ), once) != nil {
			return
		}

		twice := bytes.Clone(once)
		require.NoError(t, CanonicalRData(Type(typ), twice))
		require.Equal(t, once, twice)
		require.Len(t, once, len(data))

		if off := TargetOffset(Type(typ)); off >= 0 {
			_, _, err := NameFromWire(once[off:])
			require.NoError(t, err)
		}

		off, count := CompressibleNames(Type(typ))
		for rest := once[off:]; count > 0; count-- {
			_, n, err := NameFromWire(rest)
			require.NoError(t, err)
			rest = rest[n:]
		}
	})
}

func TestSerialLess(t *testing.T) {
	tests := []struct {
		rule string
		a, b uint32
		want bool
	}{
		{rule: "RFC 1982 3.2: counting up", a: 1, b: 2, want: true},
		{rule: "RFC 1982 3.2: equal is not less", a: 2, b: 2, want: false},
		{rule: "RFC 1982 3.2: wraparound", a: 0xffffffff, b: 1, want: true},
		{rule: "RFC 1982 3.2: just less than half the range", a: 0, b: 1<<31 - 1, want: true},
		{rule: "RFC 1982 3.2: more than half the range is earlier", a: 0, b: 1<<31 + 1, want: false},
		{rule: "RFC 1982 3.2: exactly half is undefined, here not less", a: 0, b: 1 << 31, want: false},
	}

	for _, tt := range tests {
		t.Run(tt.rule, func(t *testing.T) {
			assert.Equal(t, tt.want, SerialLess(tt.a, tt.b))
		})
	}
}

func TestSOA(t *testing.T) {
	rdata := append([]byte("\x01a\x00\x01b\x00"), 0, 0, 0, 1, 0, 0, 0, 2, 0, 0, 0, 3, 0, 0, 0, 4, 0, 0, 0, 5)

	t.Run("the numbers are parsed", func(t *testing.T) {
		soa, ok := ParseSOA(rdata)
		require.True(t, ok)
		assert.Equal(t, SOA{Serial: 1, Refresh: 2, Retry: 3, Expire: 4, Minimum: 5}, soa)
	})

	t.Run("WithSerial returns a copy", func(t *testing.T) {
		soa, _ := ParseSOA(WithSerial(rdata, 99))
		assert.EqualValues(t, 99, soa.Serial)
		assert.EqualValues(t, 1, rdata[9], "the serial of the original")
	})

	t.Run("the names are required", func(t *testing.T) {
		_, ok := ParseSOA(rdata[6:])
		assert.False(t, ok)
	})
}

func TestTypes(t *testing.T) {
	tests := []struct {
		rule string
		typ  Type
		meta bool
	}{
		{rule: "RFC 6895 3.1: 0 is reserved", typ: 0, meta: true},
		{rule: "OPT", typ: TypeOPT, meta: true},
		{rule: "TSIG", typ: TypeTSIG, meta: true},
		{rule: "ANY", typ: TypeANY, meta: true},
		{rule: "128 is a meta-type", typ: 128, meta: true},
		{rule: "65535 is reserved", typ: 65535, meta: true},
		{rule: "A", typ: TypeA, meta: false},
		{rule: "127 is data", typ: 127, meta: false},
		{rule: "256 is data (URI)", typ: 256, meta: false},
		{rule: "private use is data", typ: 65280, meta: false},
	}

	for _, tt := range tests {
		t.Run(tt.rule, func(t *testing.T) {
			assert.Equal(t, tt.meta, tt.typ.Meta())

			back, ok := ParseType(tt.typ.String())
			require.True(t, ok)
			assert.Equal(t, tt.typ, back)
		})
	}
}

func TestInvalidTypesAreRefused(t *testing.T) {
	for _, bad := range []string{"", "TYPE", "TYPE65536", "TYPE-1", "NOPE"} {
		_, ok := ParseType(bad)
		assert.False(t, ok, "%q", bad)
	}
}
