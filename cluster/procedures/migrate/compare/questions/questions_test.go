package questions

import (
	"bytes"
	"compress/gzip"
	"encoding/binary"
	"fmt"
	"net/netip"
	"strings"
	"testing"

	dnstap "github.com/dnstap/golang-dnstap"
	framestream "github.com/farsightsec/golang-framestream"
	"github.com/miekg/dns"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"google.golang.org/protobuf/proto"

	"github.com/eider-dns/eider/cluster/procedures/migrate/compare"
	"github.com/eider-dns/eider/store/record"
)

// query encodes a query of a resolver with a client subnet, which must not be copied.
func query(t testing.TB, name string, change func(*dns.Msg)) []byte {
	t.Helper()
	m := new(dns.Msg).SetQuestion(name, dns.TypeMX)
	m.SetEdns0(4000, true)
	m.IsEdns0().Option = []dns.EDNS0{&dns.EDNS0_SUBNET{Code: dns.EDNS0SUBNET, Family: 1, SourceNetmask: 24, Address: []byte{192, 0, 2, 0}}}
	if change != nil {
		change(m)
	}
	p, err := m.Pack()
	require.NoError(t, err)

	return p
}

func udp(p []byte, port uint16) []byte {
	out := binary.BigEndian.AppendUint16([]byte{0x30, 0x39}, port)
	out = binary.BigEndian.AppendUint16(out, uint16(8+len(p)))
	return append(append(out, 0, 0), p...)
}

func tcp(port uint16, messages ...[]byte) []byte {
	out := append([]byte{0x30, 0x39}, byte(port>>8), byte(port), 0, 0, 0, 1, 0, 0, 0, 1, 8<<4, 0x18, 0, 0, 0, 0, 0, 0)
	out = append(out, make([]byte, 12)...) // options
	for _, m := range messages {
		out = append(binary.BigEndian.AppendUint16(out, uint16(len(m))), m...)
	}
	return out
}

func ipv4(proto byte, p []byte) []byte {
	out := binary.BigEndian.AppendUint16([]byte{0x45, 0}, uint16(20+len(p)))
	out = append(out, 0, 0, 0x40, 0, 64, proto, 0, 0, 192, 0, 2, 1, 192, 0, 2, 2)
	return append(out, p...)
}

func ipv6(proto byte, p []byte) []byte {
	a := netip.MustParseAddr("2001:db8::1").AsSlice()
	out := binary.BigEndian.AppendUint16([]byte{0x60, 0, 0, 0}, uint16(8+len(p)))
	out = append(append(append(out, protoOptions, 64), a...), a...)
	return append(append(out, proto, 0, 1, 4, 0, 0, 0, 0), p...)
}

func ethernet(kind uint16, p []byte) []byte {
	return append(binary.BigEndian.AppendUint16(make([]byte, 12), kind), p...)
}

// pcap returns a capture in the given byte order.
func pcap(order binary.ByteOrder, link uint32, packets ...[]byte) []byte {
	b := new(bytes.Buffer)
	write := func(v any) { _ = binary.Write(b, order, v) }
	write([]uint32{magicMicro, 4<<16 | 2, 0, 0, 262144, link})

	for _, p := range packets {
		write([]uint32{1, 2, uint32(len(p)), uint32(len(p))})
		b.Write(p)
	}
	return b.Bytes()
}

// pcapng returns a capture in the pcapng format.
func pcapng(order binary.ByteOrder, link uint16, packets ...[]byte) []byte {
	b := new(bytes.Buffer)
	block := func(kind uint32, body []byte) {
		size := uint32(12 + (len(body)+3)/4*4)
		_ = binary.Write(b, order, []uint32{kind, size})
		b.Write(body)
		b.Write(make([]byte, int(size)-12-len(body)))
		_ = binary.Write(b, order, size)
	}

	u32 := func(list ...uint32) (out []byte) {
		for _, n := range list {
			out = append(out, 0, 0, 0, 0)
			order.PutUint32(out[len(out)-4:], n)
		}
		return out
	}

	block(blockSection, u32(byteOrderMagic, 1, 0xffffffff, 0xffffffff))
	face := make([]byte, 8)
	order.PutUint16(face, link)
	block(blockInterface, face)
	block(5, u32(0, 0, 0)) // statistics
	for _, p := range packets {
		block(blockEnhanced, append(u32(0, 0, 0, uint32(len(p)), uint32(len(p))), p...))
	}

	return b.Bytes()
}

func dnstapFile(t testing.TB, messages ...*dnstap.Message) []byte {
	t.Helper()
	b := new(bytes.Buffer)
	w, err := framestream.NewWriter(b, &framestream.WriterOptions{ContentTypes: [][]byte{dnstap.FSContentType}})
	require.NoError(t, err)

	for _, m := range messages {
		p, err := proto.Marshal(&dnstap.Dnstap{Type: dnstap.Dnstap_MESSAGE.Enum(), Message: m})
		require.NoError(t, err)
		_, err = w.WriteFrame(p)
		require.NoError(t, err)
	}
	require.NoError(t, w.Close())
	return b.Bytes()
}

func zipped(p []byte) []byte {
	b := new(bytes.Buffer)
	w := gzip.NewWriter(b)
	_, _ = w.Write(p)
	_ = w.Close()
	return b.Bytes()
}

func TestRead(t *testing.T) {
	withEDNS := query(t, "Www.example.org.", nil)
	plain := query(t, "b.example.org.", func(m *dns.Msg) {
		m.Extra = nil
		m.RecursionDesired = false
		m.CheckingDisabled = true
	})

	answer := query(t, "www.example.org.", func(m *dns.Msg) { m.Response = true })
	const wantEDNS, wantPlain = "Www.example.org. MX +rd +dnssec 4000", "b.example.org. MX +cd"
	tests := []struct {
		name    string
		input   []byte
		want    []string
		skipped map[string]uint64
	}{
		{
			name: "Ethernet, IPv4 and UDP; replies are ignored",
			input: pcap(binary.LittleEndian, linkEthernet, ethernet(etherIPv4, ipv4(protoUDP, udp(withEDNS, 53))),
				ethernet(0x0806, make([]byte, 28)), ethernet(etherIPv4, ipv4(protoUDP, udp(answer, 53)))),
			want:    []string{wantEDNS},
			skipped: nil,
		},
		{name: "the other byte order", input: pcap(binary.BigEndian, linkRaw, ipv4(protoUDP, udp(withEDNS, 53))), want: []string{wantEDNS}},
		{
			name:    "another port; multicast DNS is ignored",
			input:   pcap(binary.LittleEndian, linkRaw, ipv4(protoUDP, udp(withEDNS, 5300)), ipv4(protoUDP, udp(plain, 5353))),
			want:    []string{wantEDNS},
			skipped: nil,
		},
		{
			name: "VLAN, IPv6 with options, and TCP with two questions",
			input: pcap(binary.LittleEndian, linkEthernet,
				ethernet(etherVLAN, append([]byte{0, 7, 0x86, 0xdd}, ipv6(protoTCP, tcp(53, withEDNS, plain))...))),
			want:    []string{wantEDNS, wantPlain},
			skipped: nil,
		},
		{
			name:    "tcpdump -i any",
			input:   pcap(binary.LittleEndian, linkCooked, append([]byte{15: 0, 14: 8}, ipv4(protoUDP, udp(withEDNS, 53))...)),
			want:    []string{wantEDNS},
			skipped: nil,
		},
		{
			name:    "tcpdump -i any, version 2",
			input:   pcap(binary.LittleEndian, linkCooked2, append([]byte{0: 8, 19: 0}, ipv4(protoUDP, udp(withEDNS, 53))...)),
			want:    []string{wantEDNS},
			skipped: nil,
		},
		{
			name: "an incomplete capture",
			input: pcap(binary.LittleEndian, linkRaw, ipv4(protoUDP, udp(withEDNS, 53)),
				ipv4(protoUDP, udp(withEDNS, 53)))[:24+16+len(ipv4(protoUDP, udp(withEDNS, 53)))+30],
			want:    []string{wantEDNS},
			skipped: map[string]uint64{skipIncomplete: 1},
		},
		{
			name:  "pcapng",
			input: pcapng(binary.LittleEndian, linkEthernet, ethernet(etherIPv4, ipv4(protoUDP, udp(withEDNS, 53)))),
			want:  []string{wantEDNS},
		},
		{
			name:    "compressed pcapng in the other byte order",
			input:   zipped(pcapng(binary.BigEndian, linkEthernet, ethernet(etherIPv4, ipv4(protoUDP, udp(withEDNS, 53))))),
			want:    []string{wantEDNS},
			skipped: nil,
		},
		{
			name: "UPDATE, CH and transfers",
			input: pcap(binary.LittleEndian, linkRaw,
				ipv4(protoUDP, udp(query(t, "example.org.", func(m *dns.Msg) { m.Opcode = dns.OpcodeUpdate }), 53)),
				ipv4(protoUDP, udp(query(t, "version.bind.", func(m *dns.Msg) { m.Question[0].Qclass = dns.ClassCHAOS }), 53)),
				ipv4(protoUDP, udp(query(t, "example.org.", func(m *dns.Msg) { m.Question[0].Qtype = dns.TypeIXFR }), 53))),
			want:    nil,
			skipped: map[string]uint64{skipNotQuery: 1, skipOtherClass: 1, skipTransfer: 1},
		},
		{
			name: "dnstap: queries of clients, and a response without its query",
			input: dnstapFile(t,
				&dnstap.Message{Type: dnstap.Message_AUTH_QUERY.Enum(), QueryMessage: withEDNS},
				&dnstap.Message{Type: dnstap.Message_RESOLVER_QUERY.Enum(), QueryMessage: withEDNS},
				&dnstap.Message{
					Type:            dnstap.Message_AUTH_RESPONSE.Enum(),
					ResponseMessage: query(t, "c.example.org.", func(m *dns.Msg) { m.Response = true }),
				}),
			want:    []string{wantEDNS, "c.example.org. MX +rd +dnssec 4000"},
			skipped: nil,
		},
		{
			name: "dnsperf", input: []byte("\ufeff; a comment\r\nwww.example.org A\r\n\n\\000\\.x.example.org. TYPE65280\nexample.org ANY"),
			want: []string{
				"www.example.org. A +dnssec 1232", `\000\.x.example.org. TYPE65280 +dnssec 1232`, "example.org. ANY +dnssec 1232",
			},
			skipped: nil,
		},
		{
			name: "eider tail",
			input: []byte("15:04:05.000  192.0.2.100  udp    www.example.org.             A       NOERROR      92\n" +
				"15:04:05.000  192.0.2.100  udp    id.server.             CH TXT       NOERROR      92\n" +
				"15:04:05.000  192.0.2.100  tcp    example.org.             UPDATE       NOERROR      92  3ms\n" +
				"; 3 queries, 0 of them not shown\n"),
			want:    []string{"www.example.org. A +dnssec 1232"},
			skipped: map[string]uint64{skipOtherClass: 1, skipNotQuery: 1},
		},
		{
			name: "eider tail --json",
			input: []byte(`{"time":"2026-01-01T00:00:00Z","client":"192.0.2.1","transport":"udp",` +
				`"name":"a\\032b.example.org.","type":"AAAA","rcode":"NOERROR","size":1}` +
				"\n" + `{"summary":{"end":true}}`),
			want:    []string{`a\032b.example.org. AAAA +dnssec 1232`},
			skipped: map[string]uint64{skipNoQuestion: 1},
		},
		{
			name: "a query log of BIND",
			input: []byte("01-Jan-2026 00:00:00.000 queries: info: client @0x7f 192.0.2.1#5353 (www.example.org): " +
				"query: www.example.org IN TXT +E(0)DC (192.0.2.2)\n" +
				"01-Jan-2026 client @0x7f 192.0.2.1#5353 (x): query: x IN A - (192.0.2.2)\n"),
			want:    []string{"www.example.org. TXT +rd +cd +dnssec 1232", "x. A"},
			skipped: nil,
		},
	}

	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			var got []string
			skipped := new(Skipped)

			err := Read(bytes.NewReader(tt.input), skipped, func(q compare.Question) error {
				text := q.String()
				if q.EDNS {
					text += fmt.Sprint(" ", q.Size)
				}
				got = append(got, text)
				return nil
			})

			require.NoError(t, err)
			assert.Equal(t, tt.want, got)
			assert.Equal(t, tt.skipped, skipped.Counts())
		})
	}
}

func TestReadErrors(t *testing.T) {
	tests := []struct{ name, input, want string }{
		{name: "an empty file", input: "", want: "empty"},
		{name: "a missing type", input: "www.example.org A\nwww.example.org", want: "line 2"},
		{name: "an invalid type", input: "www.example.org QUATSCH", want: `unknown type "QUATSCH"`},
		{name: "an invalid name", input: "a..b A", want: "line 1"},
		{name: "a zone file", input: "$TTL 300\n@ IN SOA a b 1 2 3 4 5", want: "--zone-file"},
		{name: "an unsupported link type", input: string(pcap(binary.LittleEndian, 127)), want: "link type 127"},
	}

	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			err := Read(strings.NewReader(tt.input), new(Skipped), func(compare.Question) error { return nil })

			assert.ErrorContains(t, err, tt.want)
		})
	}
}

// The questions include existing names, missing names and empty non-terminals.
func TestZone(t *testing.T) {
	got := map[string]bool{}
	z := Zone{Put: func(q compare.Question) error {
		got[q.Name.String()+" "+compare.TypeName(q.Type)] = true
		return nil
	}}

	apex := record.MustName("example.org.")
	require.NoError(t, z.Record(apex, apex, dns.TypeSOA))
	require.NoError(t, z.Record(apex, apex, dns.TypeRRSIG))
	require.NoError(t, z.Record(apex, record.MustName("*.w.example.org."), dns.TypeTXT))
	require.NoError(t, z.Record(apex, record.MustName("a.b.c.example.org."), dns.TypeA))

	for _, want := range []string{
		"example.org. SOA", "example.org. LOC", "eider-compare.example.org. A",
		"*.w.example.org. TXT", "eider-compare.w.example.org. TXT", "w.example.org. A",
		"a.b.c.example.org. A", "a.b.c.example.org. LOC", "b.c.example.org. A", "c.example.org. A", "eider-compare.c.example.org. A",
	} {
		assert.Contains(t, got, want)
	}

	assert.NotContains(t, got, "example.org. RRSIG")
	assert.NotContains(t, got, "org. A")
}

// Reading arbitrary input terminates and only returns valid questions.
func FuzzRead(f *testing.F) {
	one := query(f, "www.example.org.", nil)
	f.Add(pcap(binary.LittleEndian, linkEthernet, ethernet(etherIPv4, ipv4(protoUDP, udp(one, 53)))))
	f.Add(pcapng(binary.BigEndian, linkRaw, ipv6(protoTCP, tcp(53, one))))
	f.Add(dnstapFile(f, &dnstap.Message{Type: dnstap.Message_AUTH_QUERY.Enum(), QueryMessage: one}))
	f.Add([]byte("www.example.org A\n{\"name\":\"x\"}\n"))

	f.Fuzz(func(t *testing.T, data []byte) {
		_ = Read(bytes.NewReader(data), new(Skipped), func(q compare.Question) error {
			require.True(t, q.Name.Valid(), "invalid name %x", string(q.Name))
			return nil
		})
	})
}
