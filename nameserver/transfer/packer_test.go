package transfer

import (
	"encoding/binary"
	"fmt"
	"slices"
	"testing"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"github.com/eider-dns/eider/nameserver/message"
	"github.com/eider-dns/eider/store/record"
)

// packedRecords decodes the records that a packer has written.
func packedRecords(t require.TestingT, p *packer) []dns.RR {
	msg := slices.Clone(p.b)
	binary.BigEndian.PutUint16(msg[6:], p.count)

	m := new(dns.Msg)
	require.NoError(t, m.Unpack(msg))
	return m.Answer
}

// Messages contain the same records and the same case of names as the input.
func TestPackerKeepsNames(t *testing.T) {
	labels := rapid.SampledFrom([][]string{
		{"a", "b", "org", "longer-than-most"},
		{"a", "A", "org", "Longer-than-most"},
		{"a", "\\001a", "\\001a\\000", "x\\001a"},
	})

	name := func(t *rapid.T, label *rapid.Generator[string]) string {
		text := "."
		for i := range rapid.IntRange(0, 3).Draw(t, "labels") {
			text = label.Draw(t, "label") + "." + text
			if i == 0 {
				text = text[:len(text)-1]
			}
		}
		return text
	}

	rapid.Check(t, func(t *rapid.T) {
		p := newPacker()
		for range rapid.IntRange(1, 3).Draw(t, "messages") {
			p.begin(make([]byte, headerSize), nil)
			var want []string
			label := rapid.SampledFrom(labels.Draw(t, "set"))
			limit := rapid.SampledFrom([]int{60, 400, messageSize, maxMessage}).Draw(t, "limit")

			for range rapid.IntRange(1, 40).Draw(t, "records") {
				owner := name(t, label)
				target := name(t, label)
				kind := record.TypeNS
				rdata := []byte(record.MustName(target))
				if rapid.IntRange(0, 9).Draw(t, "kind") == 0 { // a long record; pointers may not reach names after it
					kind = record.TypeA
					rdata = []byte{192, 0, 2, 1}
					if limit == maxMessage {
						kind = 65280
						rdata = make([]byte, 9000)
					}
				}

				if !p.add([]byte(record.MustName(owner)), kind, 300, rdata, limit) {
					continue
				}
				rr := dns.RR(&dns.NS{Ns: target})

				switch kind {
				case record.TypeA:
					rr = &dns.A{A: rdata}
				case 65280:
					rr = &dns.RFC3597{Rdata: fmt.Sprintf("%x", rdata)}
				}

				*rr.Header() = dns.RR_Header{Name: owner, Rrtype: uint16(kind), Class: dns.ClassINET, Ttl: 300}
				want = append(want, rr.String())
			}

			var got []string
			for _, rr := range packedRecords(t, p) {
				got = append(got, rr.String())
			}
			require.Equal(t, want, got)
			require.LessOrEqual(t, len(p.b), limit)
		}
	})
}

// There are labels that don't change the hash of a name when they are prepended. An attacker who
// can add a record can compute such a label.
func TestPackerTakesLabelsThatKeepTheHash(t *testing.T) {
	const half, inverse = 4, 0x359c449b // of hashPrime
	behind := hashLabel(hashSeed, []byte("\x01q"))
	each := func(fn func(letters [half]byte)) {
		for i := range 26 * 26 * 26 * 26 {
			fn([half]byte{'a' + byte(i%26), 'a' + byte(i/26%26), 'a' + byte(i/26/26%26), 'a' + byte(i/26/26/26)})
		}
	}

	firsts := make(map[uint32][half]byte)
	start := hashLabel(behind, []byte{2 * half})
	each(func(letters [half]byte) { firsts[hashLabel(start, letters[:])] = letters })
	label := ""

	each(func(letters [half]byte) {
		h := behind
		for i := half - 1; i >= 0; i-- {
			h = h*inverse ^ uint32(letters[i])
		}
		if first, ok := firsts[h]; ok {
			label = string(first[:]) + string(letters[:])
		}
	})
	require.NotEmpty(t, label, "no matching label found")
	require.Equal(t, behind, hashLabel(behind, append([]byte{2 * half}, label...)))

	target := label + "." + label + ".q."
	p := newPacker()
	p.begin(make([]byte, headerSize), nil)

	fits := p.add([]byte(record.MustName("example.")), record.TypeNS, 300, []byte(record.MustName(target)), messageSize)

	require.True(t, fits)
	assert.Equal(t, target, packedRecords(t, p)[0].(*dns.NS).Ns)
}

// Each of these names is one label longer than the previous one, so it could point to it.
func TestPackerLimitsChainsOfPointers(t *testing.T) {
	const limit, apex = 8, "example.org."
	tests := map[string]func(name string) (owner, target string){
		"in owners":                    func(name string) (string, string) { return name, apex },
		"in RDATA":                     func(name string) (string, string) { return apex, name },
		"in RDATA below a deep owner":  func(name string) (string, string) { return name, "b." + name },
		"in RDATA outside of the zone": func(name string) (string, string) { return apex, name + "net." },
	}

	for rule, names := range tests {
		t.Run(rule, func(t *testing.T) {
			p := newPacker()
			p.begin(make([]byte, headerSize), nil)

			longest := 0
			for name := apex; len(name) < 100; name = "a." + name {
				owner, target := names(name)
				for range 2 { // the repetition points to the whole name
					start := len(p.b)
					require.True(t, p.add([]byte(record.MustName(owner)), record.TypeNS, 300, []byte(record.MustName(target)), messageSize))

					_, ownerEnd, err := dns.UnpackDomainName(p.b, start)
					require.NoError(t, err)
					for at, want := range map[int]string{start: owner, ownerEnd + recordHeaderSize: target} {
						chain, isEqual := message.EqualAt(p.b, at, []byte(record.MustName(want)))
						require.True(t, isEqual, want)
						longest = max(longest, chain)
					}
				}
			}

			assert.Equal(t, limit, longest)
		})
	}
}
