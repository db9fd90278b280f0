package zonefile

import (
	"bytes"
	"io"
	"slices"
	"strings"
	"testing"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"github.com/eider-dns/eider/store/record"
)

// readBack formats a record and parses it as part of a zone file.
func readBack(rr RR) (RR, error) { return readInZone(FormatRR(rr)) }

func readInZone(text string) (RR, error) {
	var got RR
	text = "$ORIGIN .\n. 5 SOA . . 1 2 3 4 5\n" + text + "\n"
	_, err := Read(strings.NewReader(text), Options{Form: RFC1035, Lenient: true}, func(rr RR) error { got = rr; return nil })
	return got, err
}

// Every type that miekg/dns can format has an example, and is written without the generic form of
// RFC 3597.
func TestEveryTypeRoundTrips(t *testing.T) {
	for v := range dns.TypeToRR {
		typ := record.Type(v)
		if typ.Meta() || typ == typeNULL {
			continue // no presentation format
		}

		t.Run(TypeString(typ), func(t *testing.T) {
			text, ok := examples[typ]
			require.True(t, ok, "the type has no example")

			read := readInZone // lenient
			if typ == record.TypeSOA {
				read = func(text string) (RR, error) { return ParseRR(text, LineOptions{}) }
			}
			rr, err := read("Owner.example. 60 IN " + TypeString(typ) + " " + text)
			require.NoError(t, err)
			if v == dns.TypeNXT { // miekg/dns parses it as NSEC, which has a different bitmap
				return
			}

			assert.NotContains(t, FormatRR(rr), `\#`)
			generic := "Owner.example. 60 IN " + TypeString(typ) + " " + string(appendGeneric(nil, rr.Data))
			for _, line := range []string{FormatRR(rr), generic} {
				again, err := read(line)
				require.NoError(t, err, line)
				assertSameRR(t, rr, again)
			}

			// miekg/dns must parse the text to the same bytes.
			lib, err := dns.NewRR(strings.ReplaceAll(FormatRR(rr), "\t", " "))
			require.NoError(t, err)
			require.NotNil(t, lib)

			msg := make([]byte, 1024)
			n, err := dns.PackRR(lib, msg, 0, nil, false)
			require.NoError(t, err)
			rdataStart := len(rr.Name) + 10
			assert.Equal(t, string(rr.Data), string(msg[rdataStart:n]))
		})
	}
}

func genName(t *rapid.T, label string) record.Name {
	var wire []byte
	for range rapid.IntRange(0, 4).Draw(t, label+" labels") {
		l := rapid.SliceOfN(rapid.Byte(), 1, rapid.SampledFrom([]int{1, 5, 63}).Draw(t, "most")).Draw(t, label)
		if len(wire)+len(l)+2 > record.MaxName {
			break
		}
		wire = append(append(wire, byte(len(l))), l...)
	}

	return record.Name(append(wire, 0))
}

// Any owner and rdata survive formatting and parsing.
func TestFormatRoundTrip(t *testing.T) {
	var types []record.Type
	for v := range dns.TypeToRR {
		if typ := record.Type(v); !typ.Meta() {
			types = append(types, typ)
		}
	}

	types = append(types, 731, 65280)
	slices.Sort(types)
	rapid.Check(t, func(t *rapid.T) {
		rr := RR{
			Name: genName(t, "owner"),
			Type: rapid.SampledFrom(types).Draw(t, "type"),
			TTL:  rapid.Uint32Range(0, record.MaxTTL).Draw(t, "ttl"),
		}

		name := []byte(genName(t, "name"))
		switch rr.Type {
		case record.TypeNS, record.TypeCNAME, record.TypePTR, record.TypeDNAME, record.TypeNSEC:
			rr.Data = name
		case record.TypeMX, record.TypeSVCB, record.TypeHTTPS, record.TypeKX, 18, 21, 107:
			rr.Data = append(rapid.SliceOfN(rapid.Byte(), 2, 2).Draw(t, "preference"), name...)
		case record.TypeSRV:
			rr.Data = append(rapid.SliceOfN(rapid.Byte(), 6, 6).Draw(t, "numbers"), name...)
		case record.TypeRRSIG:
			rr.Data = append(append(rapid.SliceOfN(rapid.Byte(), 18, 18).Draw(t, "numbers"), name...),
				rapid.SliceOf(rapid.Byte()).Draw(t, "signature")...)

		case record.TypeA:
			rr.Data = rapid.SliceOfN(rapid.Byte(), 4, 4).Draw(t, "address")
		case record.TypeAAAA:
			rr.Data = rapid.SliceOfN(rapid.Byte(), 16, 16).Draw(t, "address")

		case record.TypeTXT:
			for range rapid.IntRange(1, 3).Draw(t, "strings") {
				s := rapid.SliceOfN(rapid.Byte(), 0, 255).Draw(t, "string")
				rr.Data = append(append(rr.Data, byte(len(s))), s...)
			}

		default:
			rr.Data = rapid.SliceOf(rapid.Byte()).Draw(t, "rdata")
		}

		if record.CheckRData(rr.Type, rr.Data) != nil {
			t.Skip("invalid rdata")
		}

		target, err := ParseTarget(FormatRR(rr))
		require.NoError(t, err)
		assertTargetSelects(t, rr, target)
		if rr.Type == record.TypeSOA {
			return
		}

		again, err := readBack(rr)
		require.NoError(t, err)
		assertSameRR(t, rr, again)
	})
}

// groupRRsets groups records into RRsets with their signatures, in order of appearance.
func groupRRsets(rrs []RR) []record.RRset {
	var out []record.RRset
	find := func(owner record.Name, typ record.Type, ttl uint32) *record.RRset {
		for i := range out {
			if out[i].Name.Equal(owner) && out[i].Type == typ {
				return &out[i]
			}
		}

		out = append(out, record.RRset{Name: owner, Type: typ, TTL: ttl})
		return &out[len(out)-1]
	}

	for _, rr := range rrs {
		if rr.Type == record.TypeRRSIG {
			r := find(rr.Name, record.Covered(rr.Data), rr.TTL)
			r.Sigs = append(r.Sigs, rr.Data)
			continue
		}
		r := find(rr.Name, rr.Type, rr.TTL)
		r.Data = append(r.Data, rr.Data)
	}

	return out
}

// A dump loads back to the same zone.
func TestFormatZone(t *testing.T) {
	signed := "$ORIGIN a.\n" + soa + `@ NS ns.b.
www A 192.0.2.1
www RRSIG A 8 2 60 20300101000000 20260101000000 12345 a. AAECAw==
www NSEC a. A RRSIG NSEC
#odd A 192.0.2.2
Case TYPE65280 \# 2 0102
alone RRSIG A 8 2 60 20300101000000 20260101000000 12345 a. AAECAw==
`

	example, err := readAll("../examples/example.org.zone")
	require.NoError(t, err)
	var rrs []RR
	_, err = Read(strings.NewReader(signed), Options{}, func(rr RR) error { rrs = append(rrs, rr); return nil })
	require.NoError(t, err)

	for _, zone := range [][]RR{rrs, example} {
		var dump bytes.Buffer
		require.NoError(t, Format(&dump, zone[0].Name, slices.Values(groupRRsets(zone))))

		var again []RR
		sum, err := Read(bytes.NewReader(dump.Bytes()), Options{}, func(rr RR) error { again = append(again, rr); return nil })
		require.NoError(t, err)
		require.Equal(t, RFC1035, sum.Form)

		var second bytes.Buffer
		err = Format(&second, again[0].Name, slices.Values(groupRRsets(again)))
		require.NoError(t, err)
		assert.Equal(t, dump.String(), second.String())
		assert.Len(t, again, len(zone))
	}
}

func TestFormatNeedsTheSOAFirst(t *testing.T) {
	apex := record.MustName("a.")
	address := record.RRset{Name: apex, Type: record.TypeA, Data: [][]byte{{192, 0, 2, 1}}}

	assert.Error(t, Format(io.Discard, apex, slices.Values([]record.RRset{})), "no records")
	assert.Error(t, Format(io.Discard, apex, slices.Values([]record.RRset{address})), "another RRset first")
}

func TestFormatZoneText(t *testing.T) {
	host := record.MustName("Host.a.")
	sig, err := ParseRR("host.a RRSIG A 8 2 60 20300101000000 20260101000000 12345 a. AAECAw==", LineOptions{})
	require.NoError(t, err)
	apex := record.MustName("a.")
	var out strings.Builder

	err = Format(&out, apex, slices.Values([]record.RRset{
		{Name: apex, Type: record.TypeSOA, TTL: 60, Data: [][]byte{DefaultSOA(apex, "", "")}},
		{Name: host, Type: record.TypeA, TTL: 5, Data: [][]byte{{192, 0, 2, 1}, {192, 0, 2, 2}}, Sigs: [][]byte{sig.Data}},
	}))

	want := `; zone a., serial 1
$ORIGIN a.
; a mark counts only at the end of the line of its record
a.	60	IN	SOA	ns1.a. hostmaster.a. 1 7200 900 1209600 300
Host.a.	5	IN	A	192.0.2.1
Host.a.	5	IN	A	192.0.2.2
Host.a.	5	IN	RRSIG	A 8 2 60 20300101000000 20260101000000 12345 a. AAECAw==
`

	require.NoError(t, err)
	assert.Equal(t, want, out.String())
}

func readAll(path string) (rrs []RR, err error) {
	_, err = ReadFile(path, Options{}, func(rr RR) error { rrs = append(rrs, rr); return nil })
	return rrs, err
}
