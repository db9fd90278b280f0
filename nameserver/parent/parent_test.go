package parent

import (
	"errors"
	"net/netip"
	"strings"
	"testing"

	"github.com/miekg/dns"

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
	for _, tt := range []struct {
		rule    string
		servers []netip.AddrPort
		ds      int
		ttl     uint32
		err     string
	}{
		{"same records in a different order", []netip.AddrPort{server(t, dsA, dsB), server(t, dsB, dsA)}, 2, 900, ""},
		{"RFC 2308 5: negative response with the TTL of the SOA", []netip.AddrPort{server(t, noDS)}, 0, 60, ""},
		{"different records", []netip.AddrPort{server(t, dsA), server(t, dsB)}, 0, 0, "has one DS record"},
		{"only one server has a DS record", []netip.AddrPort{server(t, dsA), server(t, noDS)}, 0, 0, "has no DS record"},
		{"a configured server returns REFUSED", []netip.AddrPort{server(t, dsA), refuses}, 0, 0, "REFUSED"},
		{"response without authority", []netip.AddrPort{resolver}, 0, 0, "does not have the parent zone"},
		{"name server of the zone itself", []netip.AddrPort{server(t, child)}, 0, 0, "has only the zone itself"},
	} {
		t.Run(tt.rule, func(t *testing.T) {
			got, err := new(Asker).DS(t.Context(), record.MustName("z.example."), tt.servers)
			if tt.err != "" {
				if !errors.Is(err, ErrUnsure) || !strings.Contains(err.Error(), tt.err) {
					t.Errorf("got %v, want %q", err, tt.err)
				}
				return
			}
			if err != nil || len(got.DS) != tt.ds || got.TTL != tt.ttl {
				t.Errorf("got %+v, %v", got, err)
			}
		})
	}
}

// The parent zone is found with resolvers, even if the name directly above is an empty
// non-terminal, or a minority of its servers does not respond.
func TestParentLookup(t *testing.T) {
	var answers *netip.AddrPort
	one := server(t, dsA)
	answers = &one
	resolver := resolvertest.Serve(t, func(q dns.Question, m *dns.Msg) {
		add := func(text string) { m.Answer = append(m.Answer, resolvertest.RR(text)) }
		switch {
		case q.Qtype == dns.TypeNS && q.Name == "example.":
			add("example. 60 NS ns1.example.")
			add("example. 60 NS ns2.example.")
			add("example. 60 NS ns3.example.")
		case q.Qtype == dns.TypeA && q.Name != "ns3.example.":
			add(q.Name + " 60 A " + answers.Addr().String())
		}
	})
	a := Asker{Resolvers: []netip.AddrPort{resolver}, Port: answers.Port()}
	got, err := a.DS(t.Context(), record.MustName("z.example."), nil)
	if err != nil || got.Parent != record.MustName("example.") || len(got.DS) != 1 || len(got.Servers) != 3 || got.Servers[2].Err == nil {
		t.Errorf("got %+v, %v", got, err)
	}
	apex, names, err := a.Names(t.Context(), record.MustName("a.b.example."))
	if err != nil || apex != record.MustName("example.") || len(names) != 3 {
		t.Errorf("parent of an empty non-terminal: %v %v %v", apex, names, err)
	}
	if _, err := a.DS(t.Context(), record.MustName("z.other."), nil); err == nil || !strings.Contains(err.Error(), "parent=ADDRESS") {
		t.Errorf("unknown parent zone: %v", err)
	}
	if _, err := a.DS(t.Context(), record.MustName("."), nil); err == nil {
		t.Error("no error for the root zone")
	}
}

func TestAliasAboveTheZoneIsNotItsParent(t *testing.T) {
	resolving := resolvertest.Serve(t, func(q dns.Question, m *dns.Msg) {
		m.Answer = []dns.RR{resolvertest.RR("Example. NS nic.example.")}
		if q.Name == "dev.example." {
			m.Answer = []dns.RR{resolvertest.RR("dev.example. CNAME cdn.test."), resolvertest.RR("cdn.test. NS ns.cdn.test.")}
		}
	})

	asker := Asker{Resolvers: []netip.AddrPort{resolving}}
	got, names, err := asker.Names(t.Context(), record.MustName("lab.dev.example."))
	if err != nil || got.String() != "example." {
		t.Errorf("got %v with %v, %v; want example.", got, names, err)
	}
}
