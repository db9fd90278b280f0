package addresses_test

import (
	"net/netip"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/storetest"
)

// servedAddresses returns the IPv4 and IPv6 addresses of a name, separated by spaces.
func servedAddresses(v *store.View, z record.Zone, owner record.Name) string {
	var list []string
	for _, kind := range []record.Type{record.TypeA, record.TypeAAAA} {
		if set := v.Get(z.ID, owner.Key(), kind); set != nil {
			for it := set.Data(); it.Next(); {
				a, _ := netip.AddrFromSlice(it.RData())
				list = append(list, a.String())
			}
		}
	}
	return strings.Join(list, " ")
}

// TestPoolWithoutHealthyAddress checks the addresses served while no address of a POOL is healthy.
// Below feature level 6, the result must be that of earlier releases, whose nodes may apply the
// same entries.
func TestPoolWithoutHealthyAddress(t *testing.T) {
	tests := []struct {
		rule, pool, down, drained string
		want, wantAtLevel5        string
	}{
		{
			rule:         "all fail: those of the first group",
			pool:         "192.0.2.1 192.0.2.2 check=tcp:443",
			down:         "192.0.2.1 192.0.2.2",
			want:         "192.0.2.1 192.0.2.2",
			wantAtLevel5: "192.0.2.1 192.0.2.2",
		},
		{
			rule:         "all fail: a maintenance page in the last group",
			pool:         "192.0.2.1 192.0.2.2 else 192.0.2.3 check=http:/",
			down:         "192.0.2.1 192.0.2.2 192.0.2.3",
			want:         "192.0.2.3",
			wantAtLevel5: "192.0.2.1 192.0.2.2",
		},
		{
			rule:         "it is the last of several groups",
			pool:         "192.0.2.1 else 192.0.2.2 else 192.0.2.3 check=http:/",
			down:         "192.0.2.1 192.0.2.2 192.0.2.3",
			want:         "192.0.2.3",
			wantAtLevel5: "192.0.2.1",
		},
		{
			rule:         "it is for both families",
			pool:         "192.0.2.1 2001:db8::1 else 192.0.2.3 check=http:/",
			down:         "192.0.2.1 2001:db8::1 192.0.2.3",
			want:         "192.0.2.3",
			wantAtLevel5: "192.0.2.1 2001:db8::1",
		},
		{
			rule:         "all fail: nothing",
			pool:         "192.0.2.1 else 192.0.2.2 else nothing check=tcp:443",
			down:         "192.0.2.1 192.0.2.2",
			want:         "",
			wantAtLevel5: "",
		},
		{
			rule:         "a drained address while another one is healthy",
			pool:         "192.0.2.1 192.0.2.2 check=tcp:443",
			drained:      "192.0.2.1",
			want:         "192.0.2.2",
			wantAtLevel5: "192.0.2.2",
		},
		{
			rule:         "the last healthy address is drained",
			pool:         "192.0.2.1 192.0.2.2 check=tcp:443",
			down:         "192.0.2.2",
			drained:      "192.0.2.1",
			want:         "192.0.2.1",
			wantAtLevel5: "192.0.2.2",
		},
		{
			rule:         "and then stopped",
			pool:         "192.0.2.1 192.0.2.2 check=tcp:443",
			down:         "192.0.2.1 192.0.2.2",
			drained:      "192.0.2.1",
			want:         "192.0.2.2",
			wantAtLevel5: "192.0.2.2",
		},
		{
			rule:         "it is drained while the last group fails",
			pool:         "192.0.2.1 else 192.0.2.2 check=tcp:443",
			down:         "192.0.2.2",
			drained:      "192.0.2.1",
			want:         "192.0.2.1",
			wantAtLevel5: "192.0.2.2",
		},
		{
			rule:         "it has weight 0",
			pool:         "192.0.2.1*0 192.0.2.2*9 check=tcp:443",
			down:         "192.0.2.2",
			drained:      "192.0.2.1",
			want:         "192.0.2.1",
			wantAtLevel5: "192.0.2.2",
		},
		{
			rule:         "all are drained",
			pool:         "192.0.2.1 192.0.2.2",
			drained:      "192.0.2.1 192.0.2.2",
			want:         "192.0.2.1 192.0.2.2",
			wantAtLevel5: "192.0.2.1 192.0.2.2",
		},
	}

	for _, tt := range tests {
		t.Run(tt.rule, func(t *testing.T) {
			for level, want := range map[uint16]string{5: tt.wantAtLevel5, 6: tt.want} {
				s := storetest.NewAt(t, level)
				s.LoadText(poolZone)
				pool, err := record.ParsePool(tt.pool)
				require.NoError(t, err)

				observe := func(list string, state record.State, c *record.Check) {
					for a := range strings.FieldsSeq(list) {
						s.Must(record.Observe(record.SubjectOf(netip.MustParseAddr(a), c), nil, &record.Observation{State: state}))
					}
				}

				observe(tt.down, record.Down, &pool.Check)
				observe(tt.drained, record.Drained, nil)

				s.Must(storetest.Add(t, "app.z.test. 60 POOL "+tt.pool)...)

				v := s.View()
				z, _ := v.FindZone(name("z.test."))
				assert.Equal(t, want, servedAddresses(v, z, name("app.z.test.")), "at level %d", level)
				for m := range v.AddressSourcesAt(z, name("app.z.test.")) {
					assert.True(t, v.HasCurrentAddresses(&m), "at level %d: the view expects other addresses", level)
				}
				v.Close()
			}
		})
	}
}
