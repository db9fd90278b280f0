package questions

import (
	"bytes"
	"compress/gzip"
	"encoding/binary"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strings"
	"testing"

	dnstap "github.com/dnstap/golang-dnstap"
	framestream "github.com/farsightsec/golang-framestream"
	"github.com/miekg/dns"
	"google.golang.org/protobuf/proto"

	"github.com/eider-dns/eider/nameserver/compare"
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
	if err != nil {
		t.Fatal(err)
	}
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
	if err != nil {
		t.Fatal(err)
	}
	for _, m := range messages {
		p, err := proto.Marshal(&dnstap.Dnstap{Type: dnstap.Dnstap_MESSAGE.Enum(), Message: m})
		if err != nil {
			t.Fatal(err)
		}
		if _, err := w.WriteFrame(p); err != nil {
			t.Fatal(err)
		}
	}
	if err := w.Close(); err != nil {
		t.Fatal(err)
	}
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
	one := query(t, "Www.example.org.", nil)
	plain := query(t, "b.example.org.", func(m *dns.Msg) { m.Extra, m.RecursionDesired, m.CheckingDisabled = nil, false, true })
	answer := query(t, "www.example.org.", func(m *dns.Msg) { m.Response = true })
	const said, saidPlain = "Www.example.org. MX +rd +dnssec 4000", "b.example.org. MX +cd"
	for _, tt := range []struct {
		rule    string
		in      []byte
		want    []string
		skipped map[string]uint64
	}{
		{
			"Ethernet, IPv4 and UDP; replies are ignored",
			pcap(binary.LittleEndian, linkEthernet, ethernet(etherIPv4, ipv4(protoUDP, udp(one, 53))),
				ethernet(0x0806, make([]byte, 28)), ethernet(etherIPv4, ipv4(protoUDP, udp(answer, 53)))),
			[]string{said},
			nil,
		},
		{"the other byte order", pcap(binary.BigEndian, linkRaw, ipv4(protoUDP, udp(one, 53))), []string{said}, nil},
		{
			"another port; multicast DNS is ignored",
			pcap(binary.LittleEndian, linkRaw, ipv4(protoUDP, udp(one, 5300)), ipv4(protoUDP, udp(plain, 5353))),
			[]string{said},
			nil,
		},
		{
			"VLAN, IPv6 with options, and TCP with two questions",
			pcap(binary.LittleEndian, linkEthernet,
				ethernet(etherVLAN, append([]byte{0, 7, 0x86, 0xdd}, ipv6(protoTCP, tcp(53, one, plain))...))),
			[]string{said, saidPlain},
			nil,
		},
		{
			"tcpdump -i any", pcap(binary.LittleEndian, linkCooked, append([]byte{15: 0, 14: 8}, ipv4(protoUDP, udp(one, 53))...)),
			[]string{said},
			nil,
		},
		{
			"tcpdump -i any, version 2",
			pcap(binary.LittleEndian, linkCooked2, append([]byte{0: 8, 19: 0}, ipv4(protoUDP, udp(one, 53))...)),
			[]string{said},
			nil,
		},
		{
			"an incomplete capture",
			pcap(binary.LittleEndian, linkRaw, ipv4(protoUDP, udp(one, 53)),
				ipv4(protoUDP, udp(one, 53)))[:24+16+len(ipv4(protoUDP, udp(one, 53)))+30],
			[]string{said},
			map[string]uint64{skipIncomplete: 1},
		},
		{"pcapng", pcapng(binary.LittleEndian, linkEthernet, ethernet(etherIPv4, ipv4(protoUDP, udp(one, 53)))), []string{said}, nil},
		{
			"compressed pcapng in the other byte order",
			zipped(pcapng(binary.BigEndian, linkEthernet, ethernet(etherIPv4, ipv4(protoUDP, udp(one, 53))))),
			[]string{said},
			nil,
		},
		{
			"UPDATE, CH and transfers",
			pcap(binary.LittleEndian, linkRaw,
				ipv4(protoUDP, udp(query(t, "example.org.", func(m *dns.Msg) { m.Opcode = dns.OpcodeUpdate }), 53)),
				ipv4(protoUDP, udp(query(t, "version.bind.", func(m *dns.Msg) { m.Question[0].Qclass = dns.ClassCHAOS }), 53)),
				ipv4(protoUDP, udp(query(t, "example.org.", func(m *dns.Msg) { m.Question[0].Qtype = dns.TypeIXFR }), 53))),
			nil,
			map[string]uint64{skipNotQuery: 1, skipOtherClass: 1, skipTransfer: 1},
		},
		{
			"dnstap: queries of clients, and a response without its query",
			dnstapFile(t,
				&dnstap.Message{Type: dnstap.Message_AUTH_QUERY.Enum(), QueryMessage: one},
				&dnstap.Message{Type: dnstap.Message_RESOLVER_QUERY.Enum(), QueryMessage: one},
				&dnstap.Message{
					Type:            dnstap.Message_AUTH_RESPONSE.Enum(),
					ResponseMessage: query(t, "c.example.org.", func(m *dns.Msg) { m.Response = true }),
				}),
			[]string{said, "c.example.org. MX +rd +dnssec 4000"},
			nil,
		},
		{
			"dnsperf", []byte("\ufeff; a comment\r\nwww.example.org A\r\n\n\\000\\.x.example.org. TYPE65280\nexample.org ANY"),
			[]string{"www.example.org. A +dnssec 1232", `\000\.x.example.org. TYPE65280 +dnssec 1232`, "example.org. ANY +dnssec 1232"},
			nil,
		},
		{
			"eider tail",
			[]byte("15:04:05.000  192.0.2.100  udp    www.example.org.             A       NOERROR      92\n" +
				"15:04:05.000  192.0.2.100  udp    id.server.             CH TXT       NOERROR      92\n" +
				"15:04:05.000  192.0.2.100  tcp    example.org.             UPDATE       NOERROR      92  3ms\n" +
				"; 3 queries, 0 of them not shown\n"),
			[]string{"www.example.org. A +dnssec 1232"},
			map[string]uint64{skipOtherClass: 1, skipNotQuery: 1},
		},
		{
			"eider tail --json",
			[]byte(`{"time":"2026-01-01T00:00:00Z","client":"192.0.2.1","transport":"udp",` +
				`"name":"a\\032b.example.org.","type":"AAAA","rcode":"NOERROR","size":1}` +
				"\n" + `{"summary":{"end":true}}`),
			[]string{`a\032b.example.org. AAAA +dnssec 1232`},
			map[string]uint64{skipNoQuestion: 1},
		},
		{
			"a query log of BIND",
			[]byte("01-Jan-2026 00:00:00.000 queries: info: client @0x7f 192.0.2.1#5353 (www.example.org): " +
				"query: www.example.org IN TXT +E(0)DC (192.0.2.2)\n" +
				"01-Jan-2026 client @0x7f 192.0.2.1#5353 (x): query: x IN A - (192.0.2.2)\n"),
			[]string{"www.example.org. TXT +rd +cd +dnssec 1232", "x. A"},
			nil,
		},
	} {
		var got []string
		skipped := new(Skipped)
		err := Read(bytes.NewReader(tt.in), skipped, func(q compare.Question) error {
			text := q.String()
			if q.EDNS {
				text += fmt.Sprint(" ", q.Size)
			}
			got = append(got, text)
			return nil
		})
		if err != nil || !slices.Equal(got, tt.want) || !maps.Equal(skipped.Counts(), tt.skipped) {
			t.Errorf("%s: got %q, left out %v, %v; want %q and %v", tt.rule, got, skipped.Counts(), err, tt.want, tt.skipped)
		}
	}
}

func TestReadErrors(t *testing.T) {
	for _, tt := range []struct{ rule, in, want string }{
		{"an empty file", "", "empty"},
		{"a missing type", "www.example.org A\nwww.example.org", "line 2"},
		{"an invalid type", "www.example.org QUATSCH", `unknown type "QUATSCH"`},
		{"an invalid name", "a..b A", "line 1"},
		{"a zone file", "$TTL 300\n@ IN SOA a b 1 2 3 4 5", "--zone-file"},
		{"an unsupported link type", string(pcap(binary.LittleEndian, 127)), "link type 127"},
	} {
		err := Read(strings.NewReader(tt.in), new(Skipped), func(compare.Question) error { return nil })
		if err == nil || !strings.Contains(err.Error(), tt.want) {
			t.Errorf("%s: got %v, want %q in it", tt.rule, err, tt.want)
		}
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
	for _, rr := range []struct {
		owner string
		t     uint16
	}{{"example.org.", 6}, {"example.org.", 46}, {"*.w.example.org.", 16}, {"a.b.c.example.org.", 1}} {
		if err := z.Record(apex, record.MustName(rr.owner), rr.t); err != nil {
			t.Fatal(err)
		}
	}
	for _, want := range []string{
		"example.org. SOA", "example.org. LOC", "eider-compare.example.org. A",
		"*.w.example.org. TXT", "eider-compare.w.example.org. TXT", "w.example.org. A",
		"a.b.c.example.org. A", "a.b.c.example.org. LOC", "b.c.example.org. A", "c.example.org. A", "eider-compare.c.example.org. A",
	} {
		if !got[want] {
			t.Errorf("missing question %s; got %v", want, slices.Sorted(maps.Keys(got)))
		}
	}
	if got["example.org. RRSIG"] || got["org. A"] {
		t.Errorf("unexpected questions: %v", slices.Sorted(maps.Keys(got)))
	}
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
			if !q.Name.Valid() {
				t.Fatalf("invalid name %x", string(q.Name))
			}
			return nil
		})
	})
}
