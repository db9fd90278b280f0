package message

import (
	"bytes"
	"strings"
	"testing"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"github.com/eider-dns/eider/store/record"
)

// A name is written once and then replaced by a pointer, unless its first occurrence was removed or
// is out of range.
func TestCompressionPointers(t *testing.T) {
	const wire, root = "\x03ns1\x07example\x03org\x00", "\x00"
	tests := []struct {
		rule       string
		name       string
		at         int // number of bytes before the first name
		erase      bool
		wantSecond string
	}{
		{rule: "the same memory", name: wire, at: 100, wantSecond: "\xc0\x64"},
		{rule: "a removed name is not used", name: wire, at: 100, erase: true, wantSecond: wire},
		{rule: "a pointer has 14 bits", name: wire, at: maxPointer + 1, wantSecond: wire},
		{rule: "the root is shorter than a pointer", name: root, at: 100, wantSecond: root},
	}

	for _, tt := range tests {
		t.Run(tt.rule, func(t *testing.T) {
			c := nameTable{hasQuestion: true}
			wire := []byte(tt.name)
			b := c.append(make([]byte, tt.at), wire)
			require.Equal(t, tt.name, string(b[tt.at:]))
			if tt.erase {
				b = b[:tt.at]
				c.truncate(tt.at)
			}

			start := len(b)
			b = c.append(b, wire)

			assert.Equal(t, tt.wantSecond, string(b[start:]))
		})
	}
}

// The compressed names do not depend on the memory addresses of the input, can be decoded, and only
// point backwards.
func TestCompressionDoesNotDependOnMemory(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		label := rapid.SampledFrom([]string{
			"a", "A", "ns1", "NS1", "host-a", "host-b", "example", "Example", "a-label-of-more-than-16-octets",
			"a-label-of-more-than-17-octets",
		})

		pool := rapid.SliceOfN(rapid.Custom(func(t *rapid.T) []byte {
			return []byte(record.MustName(strings.Join(rapid.SliceOfN(label, 0, 5).Draw(t, "labels"), ".") + "."))
		}), 1, 40).Draw(t, "pool")
		question := rapid.SampledFrom(pool).Draw(t, "question")

		begin := append(make([]byte, HeaderSize), question...)
		fromShared := begin
		fromCopies := bytes.Clone(begin)
		var c, copied nameTable
		var starts []int
		var want [][]byte

		for range rapid.IntRange(1, 150).Draw(t, "names") {
			wire := rapid.SampledFrom(pool).Draw(t, "name")
			if rapid.IntRange(0, 9).Draw(t, "again") == 0 && len(starts) > 0 { // remove the last name again
				at := starts[len(starts)-1]
				starts = starts[:len(starts)-1]
				want = want[:len(want)-1]
				fromShared = fromShared[:at]
				fromCopies = fromCopies[:at]
				c.truncate(at)
				copied.truncate(at)
			}

			starts = append(starts, len(fromShared))
			want = append(want, wire)
			fromShared = c.append(fromShared, wire)
			fromCopies = copied.append(fromCopies, bytes.Clone(wire))
		}
		require.Equal(t, fromCopies, fromShared)

		for i, at := range starts {
			name, end, err := dns.UnpackDomainName(fromShared, at)
			require.NoError(t, err, "at %d", at)
			require.Equal(t, strings.ToLower(record.Name(want[i]).String()), strings.ToLower(name), "at %d", at)
			if i+1 < len(starts) {
				require.Equal(t, starts[i+1], end, "at %d", at)
			}
		}
	})
}

// Each of these names is one label longer than the previous one, so it could point to it.
func TestChainsOfPointersAreLimited(t *testing.T) {
	c := nameTable{hasQuestion: true}
	b := make([]byte, HeaderSize)

	longest := 0
	for name := "example.org."; len(name) < 60; name = "a." + name {
		wire := []byte(record.MustName(name))
		for range 2 { // the repetition points to the whole name
			start := len(b)
			b = c.append(b, wire)

			chain, isEqual := EqualAt(b, start, wire)
			require.True(t, isEqual, name)
			longest = max(longest, chain)
		}
	}

	assert.Equal(t, maxChain, longest)
}
