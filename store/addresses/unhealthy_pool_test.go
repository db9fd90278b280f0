package addresses_test

import (
	"net/netip"
	"slices"
	"strings"
	"testing"

	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/storetest"
)

// TestPoolWithoutHealthyAddress checks the addresses served while no address of a POOL is healthy.
// Below feature level 6, the result must be that of earlier releases, whose nodes may apply the
// same entries.
func TestPoolWithoutHealthyAddress(t *testing.T) {
	for _, tt := range []struct {
		rule, pool, down, drained string
		want, before              string // from feature level 6 on, and below it
	}{
		{
			"all fail: those of the first group", "192.0.2.1 192.0.2.2 check=tcp:443", "192.0.2.1 192.0.2.2", "",
			"192.0.2.1 192.0.2.2", "192.0.2.1 192.0.2.2",
		},
		{
			"all fail: a maintenance page in the last group", "192.0.2.1 192.0.2.2 else 192.0.2.3 check=http:/",
			"192.0.2.1 192.0.2.2 192.0.2.3", "", "192.0.2.3", "192.0.2.1 192.0.2.2",
		},
		{
			"it is the last of several groups", "192.0.2.1 else 192.0.2.2 else 192.0.2.3 check=http:/",
			"192.0.2.1 192.0.2.2 192.0.2.3", "", "192.0.2.3", "192.0.2.1",
		},
		{
			"it is for both families", "192.0.2.1 2001:db8::1 else 192.0.2.3 check=http:/",
			"192.0.2.1 2001:db8::1 192.0.2.3", "", "192.0.2.3", "192.0.2.1 2001:db8::1",
		},
		{"all fail: nothing", "192.0.2.1 else 192.0.2.2 else nothing check=tcp:443", "192.0.2.1 192.0.2.2", "", "", ""},
		{"a drained address while another one is healthy", "192.0.2.1 192.0.2.2 check=tcp:443", "", "192.0.2.1", "192.0.2.2", "192.0.2.2"},
		{"the last healthy address is drained", "192.0.2.1 192.0.2.2 check=tcp:443", "192.0.2.2", "192.0.2.1", "192.0.2.1", "192.0.2.2"},
		{"and then stopped", "192.0.2.1 192.0.2.2 check=tcp:443", "192.0.2.1 192.0.2.2", "192.0.2.1", "192.0.2.2", "192.0.2.2"},
		{
			"it is drained while the last group fails", "192.0.2.1 else 192.0.2.2 check=tcp:443", "192.0.2.2",
			"192.0.2.1", "192.0.2.1", "192.0.2.2",
		},
		{"it has weight 0", "192.0.2.1*0 192.0.2.2*9 check=tcp:443", "192.0.2.2", "192.0.2.1", "192.0.2.1", "192.0.2.2"},
		{"all are drained", "192.0.2.1 192.0.2.2", "", "192.0.2.1 192.0.2.2", "192.0.2.1 192.0.2.2", "192.0.2.1 192.0.2.2"},
	} {
		for level, want := range map[uint16]string{5: tt.before, 6: tt.want} {
			s := storetest.NewAt(t, level)
			s.LoadText(poolZone)
			pool, err := record.ParsePool(tt.pool)
			if err != nil {
				t.Fatal(err)
			}
			observe := func(list string, state record.State, c *record.Check) {
				for a := range strings.FieldsSeq(list) {
					s.Must(record.Observe(record.SubjectOf(netip.MustParseAddr(a), c), nil, &record.Observation{State: state}))
				}
			}
			observe(tt.down, record.Down, &pool.Check)
			observe(tt.drained, record.Drained, nil)
			s.Must(storetest.Add(t, "app.z.test. 60 POOL "+tt.pool)...)
			var got []string
			v := s.View()
			z, _ := v.FindZone(name("z.test."))
			for _, kind := range []record.Type{record.TypeA, record.TypeAAAA} {
				if set := v.Get(z.ID, name("app.z.test.").Key(), kind); set != nil {
					for it := set.Data(); it.Next(); {
						a, _ := netip.AddrFromSlice(it.RData())
						got = append(got, a.String())
					}
				}
			}
			for m := range v.AddressSourcesAt(z, name("app.z.test.")) {
				if !v.HasCurrentAddresses(&m) {
					t.Errorf("%s, at level %d: the view expects other addresses", tt.rule, level)
				}
			}
			v.Close()
			if !slices.Equal(got, strings.Fields(want)) {
				t.Errorf("%s, at level %d: %v, want %s", tt.rule, level, got, want)
			}
		}
	}
}
