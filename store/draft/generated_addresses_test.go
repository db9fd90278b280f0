package draft_test

import (
	"fmt"
	"net/netip"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/store/draft"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/storetest"
)

// commitRecords replaces the records of the zone, by a diff or by a load of the whole zone.
func commitRecords(t *testing.T, s *storetest.Store, whole bool, text string) record.Result {
	t.Helper()
	v := s.View()
	defer v.Close()

	d, ok := draft.On(v, content(t, "$TTL 60\n"+fmt.Sprintf(head, 1)+text), 0)
	require.True(t, ok, "no zone")
	if whole {
		d.Diff = nil
	}

	res, _, err := d.Commit(t.Context(), proposer{s})
	require.NoError(t, err)
	require.NotEqual(t, record.Refused, res.Status, "%q: %s", text, res.Reason)
	return res
}

// A diff and a load have the same effect: a POOL or an ALIAS adds and removes its generated
// addresses, and other addresses that a file lists for the name are ignored.
func TestGeneratedAddressesFollowTheirSource(t *testing.T) {
	lb := record.SubjectOfTarget(record.MustName("lb.test"))
	forms := []struct{ text, addresses string }{
		{text: "", addresses: ""},
		{text: "w A 192.0.2.9\n", addresses: "192.0.2.9"},
		{text: "w A 192.0.2.1\nw AAAA 2001:db8::1\n", addresses: "192.0.2.1 2001:db8::1"},
		{text: "w CNAME a.test.\n", addresses: ""},
		{text: "w POOL 192.0.2.1 192.0.2.2\n", addresses: "192.0.2.1 192.0.2.2"},
		{text: "w A 192.0.2.1\nw A 192.0.2.9\n;$ w POOL 192.0.2.1 2001:db8::1\n", addresses: "192.0.2.1 2001:db8::1"},
		{text: "w A 192.0.2.9\n;$ w ALIAS lb.test.\n", addresses: "198.51.100.1"},
		{text: "w TXT \"x\"\nw ALIAS lb.test.\n", addresses: "198.51.100.1"},
	}

	for name, whole := range map[string]bool{"diff": false, "load": true} {
		t.Run(name, func(t *testing.T) {
			s := storetest.New(t)
			s.Must(record.Observe(lb, nil, &record.Observation{Addresses: []netip.Addr{netip.MustParseAddr("198.51.100.1")}}))
			s.LoadText(fmt.Sprintf(head, 1))

			for _, prev := range forms {
				for _, next := range forms {
					commitRecords(t, s, whole, prev.text)
					assert.Equal(t, prev.addresses, addressesOf(s, "w.zone.test"), "%q", prev.text)

					commitRecords(t, s, whole, next.text)
					assert.Equal(t, next.addresses, addressesOf(s, "w.zone.test"), "from %q to %q", prev.text, next.text)
				}
			}
		})
	}
}

// A name keeps its addresses while its ALIAS is unresolved.
func TestUnresolvedAliasKeepsAddresses(t *testing.T) {
	s := storetest.New(t)
	s.LoadText("$TTL 60\n" + fmt.Sprintf(head, 1) + "@ A 192.0.2.9\n")

	res := commitRecords(t, s, false, "@ ALIAS lb.test.\n")
	require.Equal(t, record.OK, res.Status, res.Reason)
	assert.Equal(t, "192.0.2.9", addressesOf(s, "zone.test"))

	s.LoadText("$TTL 60\n" + fmt.Sprintf(head, 2) + "@ A 192.0.2.8\n;$ @ ALIAS other.test.\n")
	assert.Equal(t, "192.0.2.8", addressesOf(s, "zone.test"))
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
