package nameserver

import (
	"encoding/hex"
	"net"
	"net/netip"
	"strconv"
	"testing"

	"github.com/miekg/dns"

	"github.com/eider-dns/eider/nameserver/countries"
	"github.com/eider-dns/eider/nameserver/message"
	"github.com/eider-dns/eider/nameserver/views"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/storetest"
)

// geoServer returns a server with views by address, country and continent.
func geoServer(tb testing.TB) *Server {
	tb.Helper()
	s := storetest.New(tb)
	s.LoadText("$ORIGIN example.org.\n$TTL 300\n@ SOA ns h 1 3600 600 86400 60\n@ NS ns\nns A 192.0.2.1\n" +
		"www A 192.0.2.1\nplain A 192.0.2.1\n")
	list := []record.ClientView{
		{Name: "office", Prefixes: cidrs("10.0.0.0/8", "203.0.113.128/25")},
		{Name: "dach", Countries: []string{"DE", "AT"}},
		{Name: "europe", Continents: []string{"EU"}},
	}
	for i, v := range list {
		s.Must(record.Op{
			Kind: record.OpSetting,
			Type: record.SettingView + record.Setting(i),
			Data: [][]byte{[]byte(`{"name":"` + v.Name + `"}`)},
		})
	}
	s.Must(storetest.Add(tb, "www.example.org.@office A 10.0.0.1", "www.example.org.@dach A 192.0.2.2",
		"www.example.org.@europe A 192.0.2.3",
		"inside.example.org.@office A 10.0.0.1", "deep.only.example.org.@europe A 192.0.2.3")...)
	var b countries.Builder
	for _, n := range []struct{ prefix, country, continent string }{
		{"10.0.0.0/8", "DE", "EU"},
		{"192.0.2.0/24", "US", "NA"},
		{"198.51.100.0/25", "FR", "EU"},
		{"198.51.100.128/25", "DE", "EU"},
		{"203.0.113.0/24", "AT", "EU"},
		{"2001:db8::/33", "DE", "EU"},
	} {
		if err := b.Add(netip.MustParsePrefix(n.prefix), countries.Location{Country: n.country, Continent: n.continent}); err != nil {
			tb.Fatal(err)
		}
	}
	m, err := countries.Read(b.Pack())
	if err != nil {
		tb.Fatal(err)
	}
	table := views.New(list, m)
	server, err := New(Options{View: func() View { return s.View() }, Views: func(View) *views.Table { return table }})
	if err != nil {
		tb.Fatal(err)
	}
	return server
}

func subnetQuery(tb testing.TB, qname, client string) []byte {
	tb.Helper()
	m := new(dns.Msg).SetQuestion(qname, dns.TypeA)
	m.SetEdns0(1232, false)
	if client != "" {
		p := netip.MustParsePrefix(client)
		family := uint16(1)
		if p.Addr().Is6() {
			family = 2
		}
		m.IsEdns0().Option = append(m.IsEdns0().Option,
			&dns.EDNS0_SUBNET{Code: dns.EDNS0SUBNET, Family: family, SourceNetmask: uint8(p.Bits()), Address: net.IP(p.Addr().AsSlice())})
	}
	packet, err := m.Pack()
	if err != nil {
		tb.Fatal(err)
	}
	return packet
}

func TestClientSubnet(t *testing.T) {
	s := geoServer(t)
	w := s.responder.newWorkerScratch()
	for _, tt := range []struct {
		rule, from, client, qname, want string
		scope                           int // -1: no client subnet option in the reply
	}{
		{"no option: the resolver's address", "198.51.100.1", "", "www.example.org.", "192.0.2.3", -1},
		{"a country takes precedence over its continent", "198.51.100.129", "", "www.example.org.", "192.0.2.2", -1},
		{"in no country with a view", "192.0.2.9", "", "www.example.org.", "192.0.2.1", -1},
		{"not in the GeoIP database", "233.252.0.1", "", "www.example.org.", "192.0.2.1", -1},
		{"a prefix takes precedence over countries", "203.0.113.200", "", "www.example.org.", "10.0.0.1", -1},

		{
			"RFC 7871 section 7.2.1: the client's address, and the scope of the answer", "192.0.2.9",
			"198.51.100.128/25", "www.example.org.", "192.0.2.2", 25,
		},
		{"the scope is at most the length sent by the resolver", "192.0.2.9", "198.51.100.0/24", "www.example.org.", "192.0.2.3", 24},
		{"the scope is the length of the database entry", "192.0.2.9", "2001:db8:1::/56", "www.example.org.", "192.0.2.2", 33},
		{"the default answer has a scope, too", "198.51.100.1", "192.0.2.0/24", "www.example.org.", "192.0.2.1", 6},
		{"section 12.1: 0 if all clients get the same answer", "192.0.2.9", "198.51.100.0/24", "plain.example.org.", "192.0.2.1", 0},
		{"0 if only views by address differ", "192.0.2.9", "198.51.100.0/24", "inside.example.org.", "", 0},
		{"a name that exists in another view has a scope", "192.0.2.9", "192.0.2.0/24", "only.example.org.", "", 6},
		{"section 7.1.2: a client that opts out", "198.51.100.129", "0.0.0.0/0", "www.example.org.", "192.0.2.2", 0},

		{"the option does not grant access to a view by address", "192.0.2.9", "10.0.0.0/24", "www.example.org.", "192.0.2.2", 8},
		{"the option does not leave a view by address", "10.0.0.1", "192.0.2.0/24", "www.example.org.", "10.0.0.1", 0},
	} {
		reply := new(dns.Msg)
		if err := reply.Unpack(s.responder.answer(w, subnetQuery(t, tt.qname, tt.client), netip.MustParseAddr(tt.from), UDP)); err != nil {
			t.Fatalf("%s: cannot unpack the reply: %v", tt.rule, err)
		}
		got := ""
		scope := -1
		if len(reply.Answer) > 0 {
			got = reply.Answer[0].(*dns.A).A.String()
		}
		for _, o := range reply.IsEdns0().Option {
			if e, ok := o.(*dns.EDNS0_SUBNET); ok {
				scope = int(e.SourceScope)
				sent := netip.MustParsePrefix(tt.client)
				if int(e.SourceNetmask) != sent.Bits() || !e.Address.Equal(net.IP(sent.Addr().AsSlice())) {
					t.Errorf("%s: the reply has client %v/%d", tt.rule, e.Address, e.SourceNetmask)
				}
			}
		}
		if got != tt.want || scope != tt.scope {
			t.Errorf("%s: got %q for /%d, want %q for /%d", tt.rule, got, scope, tt.want, tt.scope)
		}
	}
}

// RFC 7871 section 6: a malformed option gets FORMERR, if answers depend on it.
func TestMalformedClientSubnet(t *testing.T) {
	with := geoServer(t)
	without := clientViewServer(t, true)
	for _, tt := range []struct {
		rule, option string
		rcode        int
	}{
		{"valid", "00011800c63364", dns.RcodeSuccess},
		{"unknown address family", "0003080011", dns.RcodeSuccess},
		{"too short", "0001", dns.RcodeFormatError},
		{"too few bytes", "00011800c633", dns.RcodeFormatError},
		{"too many bytes", "00011800c6336400", dns.RcodeFormatError},
		{"bits set after the prefix", "00011700c63365", dns.RcodeFormatError},
		{"longer than an address", "00012100c633640000", dns.RcodeFormatError},
		{"a scope in a query", "00011818c63364", dns.RcodeFormatError},
	} {
		option, err := hex.DecodeString(tt.option)
		if err != nil {
			t.Fatal(err)
		}
		m := new(dns.Msg).SetQuestion("www.example.org.", dns.TypeA)
		m.SetEdns0(1232, false)
		m.IsEdns0().Option = append(m.IsEdns0().Option, &dns.EDNS0_LOCAL{Code: message.OptionSubnet, Data: option})
		packet, err := m.Pack()
		if err != nil {
			t.Fatal(err)
		}
		for _, s := range []*Server{with, without} {
			reply := new(dns.Msg)
			want := tt.rcode
			if s == without {
				m.Question[0].Name = "www1.example.org."
				want = dns.RcodeSuccess
				if packet, err = m.Pack(); err != nil {
					t.Fatal(err)
				}
			}
			w := s.responder.newWorkerScratch()
			err := reply.Unpack(s.responder.answer(w, packet, netip.MustParseAddr("192.0.2.9"), UDP))
			if err != nil || reply.Rcode != want {
				t.Errorf("%s: rcode %d, want %d (%v)", tt.rule, reply.Rcode, want, err)
			}
		}
	}
}

func TestClientSubnetDoesNotAllocate(t *testing.T) {
	s := geoServer(t)
	w := s.responder.newWorkerScratch()
	for _, qname := range []string{"www.example.org.", "plain.example.org.", "nothere.example.org."} {
		for _, client := range []string{"", "198.51.100.0/24", "2001:db8::/56"} {
			p := subnetQuery(t, qname, client)
			from := netip.MustParseAddr("192.0.2.9")
			if n := testing.AllocsPerRun(50, func() { s.responder.answer(w, p, from, UDP) }); n != 0 {
				t.Errorf("%s for %s: %v allocations, want none", qname, strconv.Quote(client), n)
			}
		}
	}
}

// Over UDP, the slow path answers with a scratch from the pool, which has served another client before.
func TestSignedReplyHasNoSubnetOfAnotherClient(t *testing.T) {
	s := geoServer(t)
	w := s.responder.newWorkerScratch()
	s.responder.answer(w, subnetQuery(t, "www.example.org.", "198.51.100.0/24"), netip.MustParseAddr("192.0.2.9"), TCP)

	m := new(dns.Msg).SetQuestion("www.example.org.", dns.TypeA)
	m.SetEdns0(1232, false)
	m.SetTsig("unknown.", dns.HmacSHA256, 300, 1)
	packet, _, err := dns.TsigGenerate(m, "c2VjcmV0", "", false)
	if err != nil {
		t.Fatal(err)
	}

	reply := new(dns.Msg)
	if err := s.slowPath.answer(w, packet, netip.MustParseAddrPort("203.0.113.1:1053"), UDP, reply.Unpack); err != nil {
		t.Fatal(err)
	}
	if opt := reply.IsEdns0(); opt == nil || len(opt.Option) > 0 {
		t.Errorf("the reply has the OPT record %v, want one without options", opt)
	}
}
