package draft_test

import (
	"fmt"
	"net/netip"
	"strings"
	"testing"

	"github.com/eider-dns/eider/store/draft"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/storetest"
)

// A diff and a load have the same effect: a POOL or an ALIAS adds and removes its generated
// addresses, and other addresses that a file lists for the name are ignored.
func TestGeneratedAddressesFollowTheirSource(t *testing.T) {
	lb := record.SubjectOfTarget(record.MustName("lb.test"))
	forms := []struct{ text, addresses string }{
		{"", ""},
		{"w A 192.0.2.9\n", "192.0.2.9"},
		{"w A 192.0.2.1\nw AAAA 2001:db8::1\n", "192.0.2.1 2001:db8::1"},
		{"w CNAME a.test.\n", ""},
		{"w POOL 192.0.2.1 192.0.2.2\n", "192.0.2.1 192.0.2.2"},
		{"w A 192.0.2.1\nw A 192.0.2.9\n;$ w POOL 192.0.2.1 2001:db8::1\n", "192.0.2.1 2001:db8::1"},
		{"w A 192.0.2.9\n;$ w ALIAS lb.test.\n", "198.51.100.1"},
		{"w TXT \"x\"\nw ALIAS lb.test.\n", "198.51.100.1"},
	}
	for _, whole := range []bool{false, true} {
		s := storetest.New(t)
		s.Must(record.Observe(lb, nil, &record.Observation{Addresses: []netip.Addr{netip.MustParseAddr("198.51.100.1")}}))
		s.LoadText(fmt.Sprintf(head, 1))
		for _, prev := range forms {
			for _, next := range forms {
				for _, form := range []struct{ text, addresses string }{prev, next} {
					v := s.View()
					next := content(t, "$TTL 60\n"+fmt.Sprintf(head, 1)+form.text)
					d, ok := draft.On(v, next, 0)
					if !ok {
						t.Fatal("no zone")
					}
					if whole {
						d.Diff = nil
					}
					res, _, err := d.Commit(t.Context(), proposer{s})
					v.Close()
					if err != nil || res.Status == record.Refused {
						t.Fatalf("whole %v: from %q to %q: %v %s, %v", whole, prev.text, form.text, res.Status, res.Reason, err)
					}
					if got := addressesOf(s, "w.zone.test"); got != form.addresses {
						t.Errorf("whole %v: from %q to %q: got %q, want %q", whole, prev.text, form.text, got, form.addresses)
					}
				}
			}
		}
	}
}

// A name keeps its addresses while its ALIAS is unresolved.
func TestUnresolvedAliasKeepsAddresses(t *testing.T) {
	s := storetest.New(t)
	s.LoadText("$TTL 60\n" + fmt.Sprintf(head, 1) + "@ A 192.0.2.9\n")
	v := s.View()
	defer v.Close()
	d, _ := draft.On(v, content(t, "$TTL 60\n"+fmt.Sprintf(head, 1)+"@ ALIAS lb.test.\n"), 0)
	if res, _, err := d.Commit(t.Context(), proposer{s}); err != nil || res.Status != record.OK {
		t.Fatalf("the change returned %+v, %v; want OK", res, err)
	}
	if got := addressesOf(s, "zone.test"); got != "192.0.2.9" {
		t.Errorf("the apex has the addresses %q", got)
	}
	s.LoadText("$TTL 60\n" + fmt.Sprintf(head, 2) + "@ A 192.0.2.8\n;$ @ ALIAS other.test.\n")
	if got := addressesOf(s, "zone.test"); got != "192.0.2.8" {
		t.Errorf("after a load with its own addresses the apex has %q", got)
	}
}

func addressesOf(s *storetest.Store, owner string) string {
	v := s.View()
	defer v.Close()
	z, _ := record.ZoneAt(v, apex)
	var list []string
	for _, t := range []record.Type{record.TypeA, record.TypeAAAA} {
		for _, d := range draft.RRsetIn(v, z.ID, record.MustName(owner), t).Data {
			a, _ := netip.AddrFromSlice(d)
			list = append(list, a.String())
		}
	}
	return strings.Join(list, " ")
}
