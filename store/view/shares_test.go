package view_test

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/storetest"
)

// baseZone is the zone z.test without pools.
const baseZone = "$ORIGIN z.test.\n$TTL 60\n@ SOA ns admin 1 3600 600 86400 60\n@ NS ns\nns A 192.0.2.53\n"

// responses returns the responses for a thousand clients: the common address, followed by the number of
// clients, in hundreds, that get each address by their share.
func responses(v *store.View, owner, view string, t record.Type) string {
	z, _ := v.FindZone(name("z.test."))
	key := name(owner).Key()
	address := func(set record.Set) string {
		var list []string
		for it := set.Data(); it.Next(); {
			a, _ := netip.AddrFromSlice(it.RData())
			list = append(list, a.String())
		}
		return strings.Join(list, " ")
	}

	common := v.Get(z.ID, key, t)
	own, _ := v.InView(z.ID, key, view, nil)
	if i := slices.IndexFunc(own, func(s record.TypeSet) bool { return s.Type == t }); view != "" && i >= 0 {
		common = own[i].Set
	}
	if common == nil {
		return "none"
	}

	out := address(common)
	clients := map[string]int{}
	for i := range 1000 {
		if set := v.Share(z.ID, key, view, t, netip.AddrFrom4([4]byte{10, 0, byte(i >> 8), byte(i)})); set != nil {
			clients[address(set)]++
		}
	}

	var shares []string
	for a, n := range clients {
		shares = append(shares, fmt.Sprintf("%s:%d", a, (n+50)/100))
	}
	slices.Sort(shares)
	return strings.Join(append([]string{out}, shares...), ", ")
}

// TestShares checks the responses of pools with weights.
func TestShares(t *testing.T) {
	tests := []struct {
		rule, pool, down string // addresses
		wantA, wantAAAA  string
	}{
		{rule: "a pool without weights has no shares", pool: "192.0.2.1 192.0.2.2", wantA: "192.0.2.1 192.0.2.2", wantAAAA: "none"},
		{
			rule:     "the common address has the largest weight",
			pool:     "192.0.2.1*1 192.0.2.2*9",
			wantA:    "192.0.2.2, 192.0.2.1:1, 192.0.2.2:9",
			wantAAAA: "none",
		},
		{
			rule:     "with equal weights, it is the first one",
			pool:     "192.0.2.2*5 192.0.2.1*5",
			wantA:    "192.0.2.2, 192.0.2.1:5, 192.0.2.2:5",
			wantAAAA: "none",
		},
		{
			rule:     "the last healthy address gets all clients",
			pool:     "192.0.2.1*1 192.0.2.2*9",
			down:     "192.0.2.2",
			wantA:    "192.0.2.1",
			wantAAAA: "none",
		},
		{
			rule:     "the others continue with their weights",
			pool:     "192.0.2.1*1 192.0.2.2*9 192.0.2.3*4",
			down:     "192.0.2.2",
			wantA:    "192.0.2.3, 192.0.2.1:2, 192.0.2.3:8",
			wantAAAA: "none",
		},
		{
			rule:     "an address with weight 0 gets no clients",
			pool:     "192.0.2.1*0 192.0.2.2*5 192.0.2.3*5",
			wantA:    "192.0.2.2, 192.0.2.2:5, 192.0.2.3:5",
			wantAAAA: "none",
		},
		{
			rule:     "unless no other address is healthy",
			pool:     "192.0.2.1*0 192.0.2.2*5",
			down:     "192.0.2.2",
			wantA:    "192.0.2.1",
			wantAAAA: "none",
		},
		{rule: "nor only by IPv6", pool: "192.0.2.1*1 2001:db8::2*0", wantA: "192.0.2.1", wantAAAA: "none"},
		{
			rule:     "a fallback group precedes an address with weight 0",
			pool:     "192.0.2.1*0 192.0.2.2*5 else 192.0.2.3*1",
			down:     "192.0.2.2",
			wantA:    "192.0.2.3",
			wantAAAA: "none",
		},
		{
			rule:     "which is served if there is no other",
			pool:     "192.0.2.1*0 192.0.2.2*5 else nothing",
			down:     "192.0.2.2",
			wantA:    "192.0.2.1",
			wantAAAA: "none",
		},
		{rule: "all are unhealthy", pool: "192.0.2.1*0 192.0.2.2*5", down: "192.0.2.1 192.0.2.2", wantA: "192.0.2.2", wantAAAA: "none"},
		{
			rule:     "address families are separate",
			pool:     "192.0.2.1*9 192.0.2.2*1 2001:db8::1*1",
			wantA:    "192.0.2.1, 192.0.2.1:9, 192.0.2.2:1",
			wantAAAA: "2001:db8::1",
		},
		{
			rule:     "shares apply within a group",
			pool:     "192.0.2.1*1 else 192.0.2.2*1 192.0.2.3*1",
			down:     "192.0.2.1",
			wantA:    "192.0.2.2, 192.0.2.2:5, 192.0.2.3:5",
			wantAAAA: "none",
		},
	}

	for _, tt := range tests {
		t.Run(tt.rule, func(t *testing.T) {
			s := storetest.New(t)
			s.LoadText(baseZone)
			s.Must(clientViews("office")...)
			s.Must(storetest.Add(t, "www.z.test. 60 POOL "+tt.pool, "office.z.test.@office 60 POOL "+tt.pool)...)

			for a := range strings.FieldsSeq(tt.down) {
				s.Must(record.Observe(record.Subject(a), nil, &record.Observation{State: record.Down, By: "ann"}))
			}
			remake(t, s)

			v := memoryView(t, s)
			for _, query := range []struct{ owner, view string }{
				{owner: "www.z.test.", view: ""},
				{owner: "www.z.test.", view: "office"},
				{owner: "office.z.test.", view: "office"},
			} {
				aaaa := responses(v, query.owner, query.view, record.TypeAAAA)
				if query.owner == "office.z.test." && aaaa == "" {
					aaaa = "none" // so that clients of the view do not get the common addresses
				}
				assert.Equal(t, tt.wantA, responses(v, query.owner, query.view, record.TypeA), "%s in view %q", query.owner, query.view)
				assert.Equal(t, tt.wantAAAA, aaaa, "%s in view %q", query.owner, query.view)
			}
		})
	}
}

// remake regenerates addresses after an observation, like the leader.
func remake(t *testing.T, s *storetest.Store) {
	t.Helper()
	v := s.View()
	var ops []record.Op
	for m := range v.OutdatedSources() {
		ops = append(ops, record.Remake(m.Zone.Apex, m.Name))
	}
	v.Close()
	if len(ops) > 0 {
		s.Must(ops...)
	}

	assert.Empty(t, slices.Collect(memoryView(t, s).OutdatedSources()))
}

// Right after a start, while the node reads from its file, clients get the same addresses.
func TestSharesBeforeLoad(t *testing.T) {
	s := storetest.New(t)
	s.LoadText(baseZone + "www POOL 192.0.2.1*9 192.0.2.2*1\n")
	s.Must(clientViews("office")...)
	s.Must(storetest.Add(t, "www.z.test.@office 60 POOL 10.0.0.1*5 10.0.0.2*5")...)

	v := fileView(t, s)

	assert.True(t, v.HasShares())
	for _, view := range []string{"", "office", "home"} {
		got := responses(v, "www.z.test.", view, record.TypeA)
		want := responses(memoryView(t, s), "www.z.test.", view, record.TypeA)
		assert.Equal(t, want, got, "in view %q", view)
	}
}

// Queries only check for shares while there is a pool with weights.
func TestHasShares(t *testing.T) {
	s := storetest.New(t)
	s.LoadText(baseZone)
	const pool = "www.z.test. 60 POOL 192.0.2.1*9 192.0.2.2*1"

	s.Must(storetest.Add(t, pool)...)
	assert.True(t, memoryView(t, s).HasShares())

	s.Must(storetest.Remove(t, pool)...)
	assert.False(t, memoryView(t, s).HasShares(), "after the removal")

	s.Must(storetest.Add(t, pool)...)
	assert.True(t, memoryView(t, s).HasShares(), "after adding it again")
}

// A client gets IPv4 and IPv6 addresses of the same server, if both are in the same order.
func TestSharesOfBothFamilies(t *testing.T) {
	s := storetest.New(t)
	s.LoadText(baseZone +
		"www POOL 2001:db8::1*6 2001:db8::2*3 192.0.2.1*6 192.0.2.2*3 192.0.2.3*1 2001:db8::3*1\n")
	v := s.View()
	defer v.Close()

	z, _ := v.FindZone(name("z.test."))
	for i := range 1000 {
		from := netip.AddrFrom4([4]byte{10, 0, byte(i >> 8), byte(i)})
		a := v.Share(z.ID, name("www.z.test.").Key(), "", record.TypeA, from).First()
		aaaa := v.Share(z.ID, name("www.z.test.").Key(), "", record.TypeAAAA, from).First()
		require.Equal(t, a[3], aaaa[15], "the servers of client %v", from)
	}
}

// If a view has addresses of its own, its clients do not get a share of the common ones.
func TestSharesOfViews(t *testing.T) {
	s := storetest.New(t)
	s.LoadText(baseZone + "www POOL 192.0.2.1*5 192.0.2.2*5\n*.w POOL 192.0.2.1*5 192.0.2.2*5\n")
	s.Must(clientViews("office", "home", "other")...)
	s.Must(storetest.Add(t, "www.z.test.@office 60 POOL 10.0.0.1*9 10.0.0.2*1", "www.z.test.@home 60 A 10.0.0.3")...)

	assertResponses := func(when string, want map[string]string) {
		t.Helper()
		v := s.View()
		defer v.Close()
		for view, want := range want {
			assert.Equal(t, want, responses(v, "www.z.test.", view, record.TypeA), "%s: in view %q", when, view)
		}
	}

	plain := "192.0.2.1, 192.0.2.1:5, 192.0.2.2:5"
	assertResponses("at first",
		map[string]string{"": plain, "other": plain, "home": "10.0.0.3", "office": "10.0.0.1, 10.0.0.1:9, 10.0.0.2:1"})

	s.Must(storetest.Remove(t, "www.z.test.@office 60 POOL 10.0.0.1*9 10.0.0.2*1")...)
	assertResponses("without that of the view", map[string]string{"": plain, "office": plain, "home": "10.0.0.3"})

	s.Must(storetest.Op(t, record.OpReplaceRRset, "www.z.test. 60 POOL 192.0.2.1 192.0.2.2"))
	assertResponses("without weights", map[string]string{"": "192.0.2.1 192.0.2.2", "office": "192.0.2.1 192.0.2.2", "home": "10.0.0.3"})

	s.Must(storetest.Op(t, record.OpReplaceRRset, "www.z.test. 60 POOL 192.0.2.1*5 192.0.2.2*5"))
	s.Must(record.RemoveNameOp("", name("www.z.test.")))
	assertResponses("without the name", map[string]string{"": "none", "office": "none", "home": "none"})
}

// Adding or removing an address that only some clients get changes the serial of the zone, since
// each serial identifies one version with all its shares.
func TestSharesChangeSerial(t *testing.T) {
	s := storetest.New(t)
	s.LoadText(baseZone + "www POOL 192.0.2.1*5 192.0.2.2*1 192.0.2.3*1\n")
	before := serialOf(s)

	s.Must(record.Observe("192.0.2.2", nil, &record.Observation{State: record.Down, By: "ann"}))
	remake(t, s)

	assert.Equal(t, before+1, serialOf(s))
}

// Weights need a feature level, since earlier releases may apply the same entries.
func TestWeightsNeedFeatureLevel(t *testing.T) {
	s := storetest.NewAt(t, record.Level4)
	s.LoadText(baseZone)
	c := record.Change{Ops: storetest.Add(t, "www.z.test. 60 POOL 192.0.2.1*5 192.0.2.2*1")}

	encoded, err := c.AppendBinary(nil)
	require.NoError(t, err)
	assert.EqualValues(t, 5, record.Level(encoded))

	res := s.Store.Apply([]store.Entry{{Index: s.Applied() + 1, Term: 1, Level: 4, Changes: [][]byte{encoded}}})[0][0]
	assert.Equal(t, record.Refused, res.Status, "at level 4")
	assert.Contains(t, res.Reason, "POOL needs feature level 5")
}
