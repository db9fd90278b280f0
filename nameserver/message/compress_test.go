package message

import (
	"bytes"
	"strings"
	"testing"

	"github.com/miekg/dns"
	"pgregory.net/rapid"

	"github.com/eider-dns/eider/store/record"
)

// A name is written once and then replaced by a pointer, unless its first occurrence was removed or
// is out of range.
func TestCompressionPointers(t *testing.T) {
	const wire, root = "\x03ns1\x07example\x03org\x00", "\x00"
	rows := []struct {
		rule  string
		name  string
		at    int // number of bytes before the first name
		erase bool
		again string
	}{
		{"the same memory", wire, 100, false, "\xc0\x64"},
		{"a removed name is not used", wire, 100, true, wire},
		{"a pointer has 14 bits", wire, maxPointer + 1, false, wire},
		{"the root is shorter than a pointer", root, 100, false, root},
	}
	for _, row := range rows {
		t.Run(row.rule, func(t *testing.T) {
			c := nameTable{hasQuestion: true}
			wire := []byte(row.name)
			b := c.append(make([]byte, row.at), wire)
			if got := string(b[row.at:]); got != row.name {
				t.Fatalf("first %q", got)
			}
			if row.erase {
				b = b[:row.at]
				c.truncate(row.at)
			}
			start := len(b)
			b = c.append(b, wire)
			if got := string(b[start:]); got != row.again {
				t.Errorf("again %q, want %q", got, row.again)
			}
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
		marked := begin
		plain := bytes.Clone(begin)
		var c, copied nameTable
		var starts []int
		var want [][]byte
		for range rapid.IntRange(1, 150).Draw(t, "names") {
			wire := rapid.SampledFrom(pool).Draw(t, "name")
			if rapid.IntRange(0, 9).Draw(t, "again") == 0 && len(starts) > 0 { // remove the last name again
				at := starts[len(starts)-1]
				starts = starts[:len(starts)-1]
				want = want[:len(want)-1]
				marked = marked[:at]
				plain = plain[:at]
				c.truncate(at)
				copied.truncate(at)
			}
			starts = append(starts, len(marked))
			want = append(want, wire)
			marked = c.append(marked, wire)
			plain = copied.append(plain, bytes.Clone(wire))
		}
		if !bytes.Equal(marked, plain) {
			t.Fatalf("from the same memory\n% x, from copies\n% x", marked, plain)
		}
		for i, at := range starts {
			name, end, err := dns.UnpackDomainName(marked, at)
			if err != nil || !strings.EqualFold(name, record.Name(want[i]).String()) || (i+1 < len(starts) && end != starts[i+1]) {
				t.Fatalf("at %d: %q, %v, want %v", at, name, err, record.Name(want[i]))
			}
		}
	})
}
