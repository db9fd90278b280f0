package record

import (
	"bytes"
	"cmp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// The longest label, and the longest name without its final dot.
var (
	label63 = strings.Repeat("a", 63)
	name253 = strings.Repeat("abcdefg.", 31) + "abcde"
)

func TestParseName(t *testing.T) {
	tests := []struct{ rule, in, want string }{
		{rule: "absolute", in: "www.example.org.", want: "www.example.org."},
		{rule: "without the final dot a name is absolute too", in: "www.example.org", want: "www.example.org."},
		{rule: "the root", in: ".", want: "."},
		{rule: "case is kept", in: "WwW.Example.ORG", want: "WwW.Example.ORG."},
		{rule: "RFC 1035 5.1: \\X", in: `a\.b.c`, want: `a\.b.c.`},
		{rule: "RFC 1035 5.1: \\DDD", in: `a\000\255.c`, want: `a\000\255.c.`},
		{rule: "RFC 1035 5.1: \\DDD of a letter is the letter", in: `\097.c`, want: `a.c.`},
		{rule: "RFC 1035 5.1: \\X of a letter is the letter", in: `\x.c`, want: `x.c.`},
		{rule: "RFC 4343 2.1: special characters are escaped", in: `\@\$\;\(\)\"\\.c`, want: `\@\$\;\(\)\"\\.c.`},
		{rule: "a label of 63 octets", in: label63 + ".c", want: label63 + ".c."},
		{rule: "a name of 255 octets", in: name253, want: name253 + "."},
		{rule: "RFC 4592 2.1.1: a wildcard is a name", in: "*.example.org", want: "*.example.org."},
		{rule: "an underscore and a leading hyphen are legal (RFC 2181 11)", in: "_dmarc.-x", want: "_dmarc.-x."},
	}

	for _, tt := range tests {
		t.Run(tt.rule, func(t *testing.T) {
			n, err := ParseName(tt.in)

			require.NoError(t, err)
			assert.Equal(t, tt.want, n.String())
			assert.True(t, n.Valid())
		})
	}
}

func TestInvalidNamesAreRefused(t *testing.T) {
	tests := []struct{ rule, in string }{
		{rule: "empty", in: ""},
		{rule: "an empty label in the middle", in: "a..b"},
		{rule: "an empty label first", in: ".a"},
		{rule: "two final dots", in: "a.."},
		{rule: "a label of 64 octets", in: label63 + "a.c"},
		{rule: "a name of 256 octets", in: name253 + "a"},
		{rule: "a truncated escape", in: `a\`},
		{rule: "two digits", in: `a\12`},
		{rule: "over 255", in: `a\256`},
		{rule: "a letter among the digits", in: `a\1x3`},
	}

	for _, tt := range tests {
		t.Run(tt.rule, func(t *testing.T) {
			_, err := ParseName(tt.in)

			assert.ErrorIs(t, err, ErrName)
		})
	}
}

func TestNameFromWire(t *testing.T) {
	tests := []struct {
		rule       string
		in         string
		wantLength int // in bytes; 0: refused
	}{
		{rule: "trailing data", in: "\x01a\x00\x05", wantLength: 3},
		{rule: "the root", in: "\x00", wantLength: 1},
		{rule: "truncated", in: "\x03ab", wantLength: 0},
		{rule: "no root label", in: "\x01a", wantLength: 0},
		{rule: "nothing", in: "", wantLength: 0},
		{rule: "RFC 1035 4.1.4: a pointer is refused", in: "\x01a\xc0\x00", wantLength: 0},
		{rule: "RFC 6891 5: an extended label is refused", in: "\x41a\x00", wantLength: 0},
		{rule: "255 octets", in: strings.Repeat("\x01a", 127) + "\x00", wantLength: 255},
		{rule: "257 octets", in: strings.Repeat("\x01a", 128) + "\x00", wantLength: 0},
	}

	for _, tt := range tests {
		t.Run(tt.rule, func(t *testing.T) {
			name, n, err := NameFromWire([]byte(tt.in))

			assert.Equal(t, tt.wantLength, n)
			assert.Equal(t, tt.wantLength > 0, err == nil)
			assert.Len(t, name, n)
		})
	}
}

func TestNamesAreEqualRegardlessOfCase(t *testing.T) {
	n := MustName("a.B.example.org")

	assert.True(t, n.Equal(MustName("A.b.EXAMPLE.org")), "RFC 4343")
	assert.False(t, n.Equal(MustName("b.b.example.org")))
}

func TestNameIsInItselfAndItsAncestors(t *testing.T) {
	n := MustName("a.B.example.org")

	assert.True(t, n.In(n))
	assert.True(t, n.In(MustName("Example.org")))
	assert.True(t, n.In(Root))
	assert.False(t, MustName("xexample.org").In(MustName("example.org")), "a suffix that splits a label")
	assert.False(t, MustName("example.org").In(n), "a descendant")
}

func TestWildcardHasAStarAsItsFirstLabel(t *testing.T) {
	assert.True(t, MustName("*.a").Wildcard())
	assert.False(t, MustName("*a.a").Wildcard())
	assert.False(t, MustName("a.*.a").Wildcard())
}

func TestZeroNameIsInvalid(t *testing.T) {
	assert.False(t, Name("").Valid())
}

func TestLabelsAndParent(t *testing.T) {
	n := MustName("a.B.example.org")

	assert.Equal(t, 4, n.Labels())
	assert.Zero(t, Root.Labels())
	assert.Equal(t, MustName("B.example.org"), n.Parent())
	assert.Equal(t, Root, Root.Parent())
}

// RFC 4034 6.1, with its example, in canonical order.
func TestKeyOrderIsCanonical(t *testing.T) {
	order := []string{
		".", "example.", "a.example.", "yljkjljk.a.example.", "Z.a.example.", "zABC.a.EXAMPLE.", "z.example.",
		`\001.z.example.`, "*.z.example.", `\200.z.example.`, "examplf.",
	}

	for i := range order {
		for j := range order {
			a := MustName(order[i]).Key()
			b := MustName(order[j]).Key()
			assert.Equal(t, cmp.Compare(i, j), bytes.Compare(a, b), "%s and %s", order[i], order[j])
		}
	}
}

func TestKeyHasReversedLabelsInLowerCase(t *testing.T) {
	key := MustName("A.example.org").Key()

	assert.Equal(t, "org\x00example\x00a\x00", string(key))
	assert.Equal(t, 3, KeyLabels(key))
	assert.Zero(t, KeyLabels(nil))
}

func TestParentKey(t *testing.T) {
	assert.Equal(t, "org\x00example\x00", string(ParentKey(MustName("a.example.org").Key())))
	assert.Empty(t, ParentKey(MustName("org").Key()))
	assert.Empty(t, ParentKey(nil))
}

func TestKeyEscapesItsSeparator(t *testing.T) {
	escaped := MustName(`\000\001\002.x`).Key()
	assert.Equal(t, "x\x00\x01\x01\x01\x02\x02\x00", string(escaped))
	assert.Equal(t, 2, KeyLabels(escaped))

	longest := Name(strings.Repeat("\x01\x00", 127) + "\x00")
	assert.LessOrEqual(t, len(longest.Key()), MaxKey)
}

func TestInvalidKeysAreRefused(t *testing.T) {
	for _, bad := range []string{
		"a", "\x00", "a\x00\x00", "\x01", "\x01\x00", "\x01\x03\x00", strings.Repeat("a", 64) + "\x00", strings.Repeat("a\x00", 128),
	} {
		_, err := NameFromKey([]byte(bad))
		assert.Error(t, err, "key %q", bad)
	}
}

func TestRRsetsSortBetweenTheirNameAndItsDescendants(t *testing.T) {
	key := MustName("A.example.org").Key()
	lastRRset := AppendTypeKey(slices.Clone(key), 65535)
	firstDescendant := MustName(`\000.a.example.org`).Key()

	assert.Less(t, string(key), string(lastRRset))
	assert.Less(t, string(lastRRset), string(firstDescendant))
}

func TestAppendKeyDoesNotAllocate(t *testing.T) {
	n := MustName("www.example.org")
	buf := make([]byte, 0, MaxKey)
	assert.Zero(t, testing.AllocsPerRun(100, func() { buf = n.AppendKey(buf[:0]) }))
}

// Names survive a round trip through presentation format and keys, and keys sort in canonical
// order.
func FuzzName(f *testing.F) {
	f.Add("www.example.org.", "*.example.org")
	f.Add(`a\.b\000\255.c`, ".")
	f.Fuzz(func(t *testing.T, a, b string) {
		n, err := ParseName(a)
		if err != nil {
			require.ErrorIs(t, err, ErrName)
			return
		}

		again, err := ParseName(n.String())
		require.NoError(t, err)
		require.Equal(t, n, again)

		wire, l, err := NameFromWire([]byte(n))
		require.NoError(t, err)
		require.Equal(t, n, wire)
		require.Len(t, n, l)

		back, err := NameFromKey(n.Key())
		require.NoError(t, err)
		require.Equal(t, n.Lower(), back)

		m, err := ParseName(b)
		if err != nil {
			return
		}
		require.Equal(t, compareNames(n, m), bytes.Compare(n.Key(), m.Key()))
		require.Equal(t, n.In(m), bytes.HasPrefix(n.Key(), m.Key()))
	})
}

// compareNames is a literal implementation of RFC 4034 section 6.1.
func compareNames(a, b Name) int {
	split := func(n Name) (labels []string) {
		for n = n.Lower(); n != Root; n = n.Parent() {
			labels = append(labels, string(n[1:1+int(n[0])]))
		}
		slices.Reverse(labels)
		return labels
	}
	return slices.Compare(split(a), split(b))
}

// A decoded key encodes to the same key.
func FuzzKey(f *testing.F) {
	f.Add([]byte("org\x00example\x00"))
	f.Add([]byte("x\x00\x01\x01\x01\x02\x02\x00"))
	f.Fuzz(func(t *testing.T, key []byte) {
		n, err := NameFromKey(key)
		if err != nil {
			return
		}
		require.True(t, n.Valid(), "key %q", key)

		if n == n.Lower() {
			require.Equal(t, string(key), string(n.Key()))
		}
	})
}
