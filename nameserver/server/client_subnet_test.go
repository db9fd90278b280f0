package server

import (
	"encoding/hex"
	"net"
	"net/netip"
	"testing"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/nameserver/message"
	"github.com/eider-dns/eider/nameserver/views"
	"github.com/eider-dns/eider/nameserver/views/geoip"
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

	var b geoip.Builder
	for _, n := range []struct{ prefix, country, continent string }{
		{prefix: "10.0.0.0/8", country: "DE", continent: "EU"},
		{prefix: "192.0.2.0/24", country: "US", continent: "NA"},
		{prefix: "198.51.100.0/25", country: "FR", continent: "EU"},
		{prefix: "198.51.100.128/25", country: "DE", continent: "EU"},
		{prefix: "203.0.113.0/24", country: "AT", continent: "EU"},
		{prefix: "2001:db8::/33", country: "DE", continent: "EU"},
	} {
		err := b.Add(netip.MustParsePrefix(n.prefix), geoip.Location{Country: n.country, Continent: n.continent})
		require.NoError(tb, err)
	}

	m, err := geoip.Read(b.Pack())
	require.NoError(tb, err)
	table := views.New(list, m)
	server, err := New(Options{View: func() View { return s.View() }, ClientViews: func(View) *views.Table { return table }})
	require.NoError(tb, err)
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

	return packed(tb, m)
}

func TestClientSubnet(t *testing.T) {
	s := geoServer(t)
	w := s.responder.newWorkerScratch()
	tests := []struct {
		rule, from, client, qname, want string
		scope                           int // -1: no client subnet option in the reply
	}{
		{rule: "no option: the resolver's address", from: "198.51.100.1", qname: "www.example.org.", want: "192.0.2.3", scope: -1},
		{
			rule:  "a country takes precedence over its continent",
			from:  "198.51.100.129",
			qname: "www.example.org.",
			want:  "192.0.2.2",
			scope: -1,
		},
		{rule: "in no country with a view", from: "192.0.2.9", qname: "www.example.org.", want: "192.0.2.1", scope: -1},
		{rule: "not in the GeoIP database", from: "233.252.0.1", qname: "www.example.org.", want: "192.0.2.1", scope: -1},
		{rule: "a prefix takes precedence over countries", from: "203.0.113.200", qname: "www.example.org.", want: "10.0.0.1", scope: -1},

		{
			rule:   "RFC 7871 section 7.2.1: the client's address, and the scope of the answer",
			from:   "192.0.2.9",
			client: "198.51.100.128/25",
			qname:  "www.example.org.",
			want:   "192.0.2.2",
			scope:  25,
		},
		{
			rule:   "the scope is at most the length sent by the resolver",
			from:   "192.0.2.9",
			client: "198.51.100.0/24",
			qname:  "www.example.org.",
			want:   "192.0.2.3",
			scope:  24,
		},
		{
			rule:   "the scope is the length of the database entry",
			from:   "192.0.2.9",
			client: "2001:db8:1::/56",
			qname:  "www.example.org.",
			want:   "192.0.2.2",
			scope:  33,
		},
		{
			rule:   "the default answer has a scope, too",
			from:   "198.51.100.1",
			client: "192.0.2.0/24",
			qname:  "www.example.org.",
			want:   "192.0.2.1",
			scope:  6,
		},
		{
			rule:   "section 12.1: 0 if all clients get the same answer",
			from:   "192.0.2.9",
			client: "198.51.100.0/24",
			qname:  "plain.example.org.",
			want:   "192.0.2.1",
			scope:  0,
		},
		{
			rule:   "0 if only views by address differ",
			from:   "192.0.2.9",
			client: "198.51.100.0/24",
			qname:  "inside.example.org.",
			want:   "",
			scope:  0,
		},
		{
			rule:   "a name that exists in another view has a scope",
			from:   "192.0.2.9",
			client: "192.0.2.0/24",
			qname:  "only.example.org.",
			want:   "",
			scope:  6,
		},
		{
			rule:   "section 7.1.2: a client that opts out",
			from:   "198.51.100.129",
			client: "0.0.0.0/0",
			qname:  "www.example.org.",
			want:   "192.0.2.2",
			scope:  0,
		},

		{
			rule:   "the option does not grant access to a view by address",
			from:   "192.0.2.9",
			client: "10.0.0.0/24",
			qname:  "www.example.org.",
			want:   "192.0.2.2",
			scope:  8,
		},
		{
			rule:   "the option does not leave a view by address",
			from:   "10.0.0.1",
			client: "192.0.2.0/24",
			qname:  "www.example.org.",
			want:   "10.0.0.1",
			scope:  0,
		},
	}

	for _, tt := range tests {
		t.Run(tt.rule, func(t *testing.T) {
			reply := unpacked(t, s.responder.answer(w, subnetQuery(t, tt.qname, tt.client), netip.MustParseAddr(tt.from), UDP))

			assert.Equal(t, tt.want, answerData(reply))

			subnet := optionOf[*dns.EDNS0_SUBNET](reply)
			if tt.client == "" {
				assert.Nil(t, subnet)
				return
			}

			sent := netip.MustParsePrefix(tt.client)
			require.NotNil(t, subnet)
			assert.Equal(t, sent.Addr().String(), subnet.Address.String())
			assert.Equal(t, sent.Bits(), int(subnet.SourceNetmask))
			assert.Equal(t, tt.scope, int(subnet.SourceScope))
		})
	}
}

// RFC 7871 section 6: a malformed option gets FORMERR, if answers depend on it.
func TestMalformedClientSubnet(t *testing.T) {
	withGeoViews := geoServer(t)
	withAddressViews := clientViewServer(t, true)
	tests := []struct {
		rule, option string
		rcode        int
	}{
		{rule: "valid", option: "00011800c63364", rcode: dns.RcodeSuccess},
		{rule: "unknown address family", option: "0003080011", rcode: dns.RcodeSuccess},
		{rule: "too short", option: "0001", rcode: dns.RcodeFormatError},
		{rule: "too few bytes", option: "00011800c633", rcode: dns.RcodeFormatError},
		{rule: "too many bytes", option: "00011800c6336400", rcode: dns.RcodeFormatError},
		{rule: "bits set after the prefix", option: "00011700c63365", rcode: dns.RcodeFormatError},
		{rule: "longer than an address", option: "00012100c633640000", rcode: dns.RcodeFormatError},
		{rule: "a scope in a query", option: "00011818c63364", rcode: dns.RcodeFormatError},
	}

	for _, tt := range tests {
		t.Run(tt.rule, func(t *testing.T) {
			option, err := hex.DecodeString(tt.option)
			require.NoError(t, err)
			subnet := &dns.EDNS0_LOCAL{Code: message.OptionSubnet, Data: option}

			checked := askFrom(t, withGeoViews, ednsQuery("www.example.org.", dns.TypeA, subnet), "192.0.2.9", UDP)
			ignored := askFrom(t, withAddressViews, ednsQuery("www1.example.org.", dns.TypeA, subnet), "192.0.2.9", UDP)

			assert.Equal(t, tt.rcode, checked.Rcode)
			assert.Equal(t, dns.RcodeSuccess, ignored.Rcode)
		})
	}
}

func TestClientSubnetDoesNotAllocate(t *testing.T) {
	s := geoServer(t)
	w := s.responder.newWorkerScratch()

	for _, qname := range []string{"www.example.org.", "plain.example.org.", "nothere.example.org."} {
		for _, client := range []string{"", "198.51.100.0/24", "2001:db8::/56"} {
			assert.Zero(t, allocationsPerAnswer(s, w, subnetQuery(t, qname, client), "192.0.2.9", UDP), "%s for %q", qname, client)
		}
	}
}

// Over UDP, the slow path answers with a scratch from the pool, which has served another client before.
func TestSignedReplyHasNoSubnetOfAnotherClient(t *testing.T) {
	s := geoServer(t)
	w := s.responder.newWorkerScratch()
	s.responder.answer(w, subnetQuery(t, "www.example.org.", "198.51.100.0/24"), netip.MustParseAddr("192.0.2.9"), TCP)

	m := ednsQuery("www.example.org.", dns.TypeA)
	m.SetTsig("unknown.", dns.HmacSHA256, 300, 1)
	packet, _, err := dns.TsigGenerate(m, "c2VjcmV0", "", false)
	require.NoError(t, err)

	reply := new(dns.Msg)
	require.NoError(t, s.slowPath.answer(w, packet, netip.MustParseAddrPort("203.0.113.1:1053"), UDP, reply.Unpack))

	opt := reply.IsEdns0()
	require.NotNil(t, opt)
	assert.Empty(t, opt.Option)
}
