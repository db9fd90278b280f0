package parent

import (
	"net/netip"
	"testing"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/nameserver/resolver/resolvertest"
	"github.com/eider-dns/eider/store/record"
)

const (
	dsA   = "z.example. 300 IN DS 1 13 2 00"
	dsB   = "z.example. 900 IN DS 2 13 2 01"
	noDS  = "example. 3600 IN SOA ns1.example. h.example. 1 1 1 1 60"
	child = "z.example. 3600 IN SOA ns1.z.example. h.example. 1 1 1 1 60"
)

// server starts a name server of the parent zone with these records.
func server(t *testing.T, rrs ...string) netip.AddrPort {
	return resolvertest.Serve(t, func(_ dns.Question, m *dns.Msg) {
		m.Authoritative = true
		for _, text := range rrs {
			rr := resolvertest.RR(text)
			if _, ok := rr.(*dns.SOA); ok {
				m.Ns = append(m.Ns, rr)
			} else {
				m.Answer = append(m.Answer, rr)
			}
		}
	})
}

func TestConfiguredServers(t *testing.T) {
	refuses := resolvertest.Serve(t, func(_ dns.Question, m *dns.Msg) { m.Rcode = dns.RcodeRefused })
	resolver := resolvertest.Serve(t, func(_ dns.Question, m *dns.Msg) { m.RecursionAvailable = true })
	tests := []struct {
		rule    string
		servers []netip.AddrPort
		ds      int
		ttl     uint32
		err     string
	}{
		{rule: "same records in a different order", servers: []netip.AddrPort{server(t, dsA, dsB), server(t, dsB, dsA)}, ds: 2, ttl: 900},
		{rule: "RFC 2308 5: negative response with the TTL of the SOA", servers: []netip.AddrPort{server(t, noDS)}, ds: 0, ttl: 60},
		{rule: "different records", servers: []netip.AddrPort{server(t, dsA), server(t, dsB)}, ds: 0, ttl: 0, err: "has one DS record"},
		{
			rule:    "only one server has a DS record",
			servers: []netip.AddrPort{server(t, dsA), server(t, noDS)},
			ds:      0,
			ttl:     0,
			err:     "has no DS record",
		},
		{rule: "a configured server returns REFUSED", servers: []netip.AddrPort{server(t, dsA), refuses}, ds: 0, ttl: 0, err: "REFUSED"},
		{rule: "response without authority", servers: []netip.AddrPort{resolver}, ds: 0, ttl: 0, err: "does not have the parent zone"},
		{
			rule:    "name server of the zone itself",
			servers: []netip.AddrPort{server(t, child)},
			ds:      0,
			ttl:     0,
			err:     "has only the zone itself",
		},
	}

	for _, tt := range tests {
		t.Run(tt.rule, func(t *testing.T) {
			got, err := new(Asker).DS(t.Context(), record.MustName("z.example."), tt.servers)
			if tt.err != "" {
				assert.ErrorIs(t, err, ErrUnsure)
				assert.ErrorContains(t, err, tt.err)
				return
			}

			require.NoError(t, err)
			assert.Len(t, got.DS, tt.ds)
			assert.Equal(t, tt.ttl, got.TTL)
		})
	}
}

// The parent zone is found with resolvers, even if the name directly above is an empty
// non-terminal, or a minority of its servers does not respond.
func TestParentLookup(t *testing.T) {
	parentServer := server(t, dsA)
	resolver := resolvertest.Serve(t, func(q dns.Question, m *dns.Msg) {
		add := func(text string) { m.Answer = append(m.Answer, resolvertest.RR(text)) }
		switch {
		case q.Qtype == dns.TypeNS && q.Name == "example.":
			add("example. 60 NS ns1.example.")
			add("example. 60 NS ns2.example.")
			add("example. 60 NS ns3.example.")
		case q.Qtype == dns.TypeA && q.Name != "ns3.example.":
			add(q.Name + " 60 A " + parentServer.Addr().String())
		}
	})

	a := Asker{Resolvers: []netip.AddrPort{resolver}, Port: parentServer.Port()}

	t.Run("one of three servers has no address", func(t *testing.T) {
		got, err := a.DS(t.Context(), record.MustName("z.example."), nil)

		require.NoError(t, err)
		assert.Equal(t, record.MustName("example."), got.Parent)
		assert.Len(t, got.DS, 1)
		require.Len(t, got.Servers, 3)
		assert.Error(t, got.Servers[2].Err)
	})

	t.Run("the name above is an empty non-terminal", func(t *testing.T) {
		apex, names, err := a.Names(t.Context(), record.MustName("a.b.example."))

		require.NoError(t, err)
		assert.Equal(t, record.MustName("example."), apex)
		assert.Len(t, names, 3)
	})

	t.Run("the parent zone is unknown", func(t *testing.T) {
		_, err := a.DS(t.Context(), record.MustName("z.other."), nil)
		assert.ErrorContains(t, err, "parent=ADDRESS")
	})

	t.Run("the root has no parent", func(t *testing.T) {
		_, err := a.DS(t.Context(), record.MustName("."), nil)
		assert.Error(t, err)
	})
}

func TestAliasAboveTheZoneIsNotItsParent(t *testing.T) {
	resolving := resolvertest.Serve(t, func(q dns.Question, m *dns.Msg) {
		m.Answer = []dns.RR{resolvertest.RR("Example. NS nic.example.")}
		if q.Name == "dev.example." {
			m.Answer = []dns.RR{resolvertest.RR("dev.example. CNAME cdn.test."), resolvertest.RR("cdn.test. NS ns.cdn.test.")}
		}
	})

	asker := Asker{Resolvers: []netip.AddrPort{resolving}}
	got, _, err := asker.Names(t.Context(), record.MustName("lab.dev.example."))

	require.NoError(t, err)
	assert.Equal(t, "example.", got.String())
}
