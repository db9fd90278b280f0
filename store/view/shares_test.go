package view_test

import (
	"fmt"
	"net/netip"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/storetest"
)

// gets returns the responses for a thousand clients: the common address, followed by the number of
// clients, in hundreds, that get each address by their share.
func gets(v *store.View, owner, view string, t record.Type) string {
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
	all := v.Get(z.ID, key, t)
	own, _ := v.InView(z.ID, key, view, nil)
	if i := slices.IndexFunc(own, func(s record.TypeSet) bool { return s.Type == t }); view != "" && i >= 0 {
		all = own[i].Set
	}
	if all == nil {
		return "none"
	}
	out := address(all)
	by := map[string]int{}
	for i := range 1000 {
		if set := v.Share(z.ID, key, view, t, netip.AddrFrom4([4]byte{10, 0, byte(i >> 8), byte(i)})); set != nil {
			by[address(set)]++
		}
	}
	var shares []string
	for a, n := range by {
		shares = append(shares, fmt.Sprintf("%s:%d", a, (n+50)/100))
	}
	slices.Sort(shares)
	return strings.Join(append([]string{out}, shares...), ", ")
}

// TestShares checks the responses of pools with weights.
func TestShares(t *testing.T) {
	for _, tt := range []struct {
		rule, pool, down string // addresses
		a, aaaa          string
	}{
		{"a pool without weights has no shares", "192.0.2.1 192.0.2.2", "", "192.0.2.1 192.0.2.2", "none"},
		{"the common address has the largest weight", "192.0.2.1*1 192.0.2.2*9", "", "192.0.2.2, 192.0.2.1:1, 192.0.2.2:9", "none"},
		{"with equal weights, it is the first one", "192.0.2.2*5 192.0.2.1*5", "", "192.0.2.2, 192.0.2.1:5, 192.0.2.2:5", "none"},
		{"the last healthy address gets all clients", "192.0.2.1*1 192.0.2.2*9", "192.0.2.2", "192.0.2.1", "none"},
		{
			"the others continue with their weights", "192.0.2.1*1 192.0.2.2*9 192.0.2.3*4", "192.0.2.2",
			"192.0.2.3, 192.0.2.1:2, 192.0.2.3:8", "none",
		},
		{
			"an address with weight 0 gets no clients", "192.0.2.1*0 192.0.2.2*5 192.0.2.3*5", "",
			"192.0.2.2, 192.0.2.2:5, 192.0.2.3:5", "none",
		},
		{"unless no other address is healthy", "192.0.2.1*0 192.0.2.2*5", "192.0.2.2", "192.0.2.1", "none"},
		{"nor only by IPv6", "192.0.2.1*1 2001:db8::2*0", "", "192.0.2.1", "none"},
		{
			"a fallback group precedes an address with weight 0", "192.0.2.1*0 192.0.2.2*5 else 192.0.2.3*1",
			"192.0.2.2", "192.0.2.3", "none",
		},
		{"which is served if there is no other", "192.0.2.1*0 192.0.2.2*5 else nothing", "192.0.2.2", "192.0.2.1", "none"},
		{"all are unhealthy", "192.0.2.1*0 192.0.2.2*5", "192.0.2.1 192.0.2.2", "192.0.2.2", "none"},
		{
			"address families are separate", "192.0.2.1*9 192.0.2.2*1 2001:db8::1*1", "",
			"192.0.2.1, 192.0.2.1:9, 192.0.2.2:1", "2001:db8::1",
		},
		{
			"shares apply within a group", "192.0.2.1*1 else 192.0.2.2*1 192.0.2.3*1", "192.0.2.1",
			"192.0.2.2, 192.0.2.2:5, 192.0.2.3:5", "none",
		},
	} {
		t.Run(tt.rule, func(t *testing.T) {
			s := storetest.New(t)
			s.LoadText("$ORIGIN z.test.\n$TTL 60\n@ SOA ns admin 1 3600 600 86400 60\n@ NS ns\nns A 192.0.2.53\n")
			s.Must(clientViews("office")...)
			s.Must(storetest.Add(t, "www.z.test. 60 POOL "+tt.pool, "office.z.test.@office 60 POOL "+tt.pool)...)
			for a := range strings.FieldsSeq(tt.down) {
				s.Must(record.Observe(record.Subject(a), nil, &record.Observation{State: record.Down, By: "ann"}))
			}
			remake(t, s)
			v := s.View()
			defer v.Close()
			for _, of := range []struct {
				owner, view string
			}{{"www.z.test.", ""}, {"www.z.test.", "office"}, {"office.z.test.", "office"}} {
				aaaa := gets(v, of.owner, of.view, record.TypeAAAA)
				if of.owner == "office.z.test." && aaaa == "" {
					aaaa = "none" // so that clients of the view do not get the common addresses
				}
				if a := gets(v, of.owner, of.view, record.TypeA); a != tt.a || aaaa != tt.aaaa {
					t.Errorf("%s in view %q: got %q and %q, want %q and %q", of.owner, of.view, a, aaaa, tt.a, tt.aaaa)
				}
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
		ops = append(ops, record.Remake(m.Zone.Apex, m.Owner))
	}
	v.Close()
	if len(ops) > 0 {
		s.Must(ops...)
	}
	v = s.View()
	defer v.Close()
	for m := range v.OutdatedSources() {
		t.Errorf("%v %v in view %q does not follow from its source", m.Owner, m.Type, m.View)
	}
}

// Right after a start, while the node reads from its file, clients get the same addresses.
func TestSharesBeforeLoad(t *testing.T) {
	s := storetest.New(t)
	s.LoadText("$ORIGIN z.test.\n$TTL 60\n@ SOA ns admin 1 3600 600 86400 60\n@ NS ns\nns A 192.0.2.53\nwww POOL 192.0.2.1*9 192.0.2.2*1\n")
	s.Must(clientViews("office")...)
	s.Must(storetest.Add(t, "www.z.test.@office 60 POOL 10.0.0.1*5 10.0.0.2*5")...)
	if err := s.Fold(store.LogPosition{}); err != nil {
		t.Fatal(err)
	}
	path := filepath.Join(t.TempDir(), "copy")
	snapshotTo(t, s.Store, path)
	cold, err := store.Open(path, store.Options{NoSync: true}) // not loaded yet
	if err != nil {
		t.Fatal(err)
	}
	defer cold.Close()
	v := cold.View()
	was := s.View()
	defer v.Close()
	defer was.Close()
	if v.Resident() || !v.HasShares() {
		t.Errorf("it reads from the file: %v, and reports shares: %v", !v.Resident(), v.HasShares())
	}
	for _, view := range []string{"", "office", "home"} {
		if got, want := gets(v, "www.z.test.", view, record.TypeA), gets(was, "www.z.test.", view, record.TypeA); got != want {
			t.Errorf("in view %q got %q, and from memory %q", view, got, want)
		}
	}
}

// Queries only check for shares while there is a pool with weights.
func TestHasShares(t *testing.T) {
	s := storetest.New(t)
	s.LoadText("$ORIGIN z.test.\n$TTL 60\n@ SOA ns admin 1 3600 600 86400 60\n@ NS ns\nns A 192.0.2.53\n")
	for _, tt := range []struct {
		op     []record.Op
		shares bool
	}{
		{storetest.Add(t, "www.z.test. 60 POOL 192.0.2.1*9 192.0.2.2*1"), true},
		{storetest.Remove(t, "www.z.test. POOL 192.0.2.1*9 192.0.2.2*1"), false},
		{storetest.Add(t, "www.z.test. 60 POOL 192.0.2.1*9 192.0.2.2*1"), true},
	} {
		s.Must(tt.op...)
		v := s.View()
		if v.HasShares() != tt.shares {
			t.Errorf("after %v: %v", tt.op, v.HasShares())
		}
		v.Close()
	}
}

// A client gets IPv4 and IPv6 addresses of the same server, if both are in the same order.
func TestSharesOfBothFamilies(t *testing.T) {
	s := storetest.New(t)
	s.LoadText("$ORIGIN z.test.\n$TTL 60\n@ SOA ns admin 1 3600 600 86400 60\n@ NS ns\nns A 192.0.2.53\n" +
		"www POOL 2001:db8::1*6 2001:db8::2*3 192.0.2.1*6 192.0.2.2*3 192.0.2.3*1 2001:db8::3*1\n")
	v := s.View()
	defer v.Close()
	z, _ := v.FindZone(name("z.test."))
	for i := range 1000 {
		from := netip.AddrFrom4([4]byte{10, 0, byte(i >> 8), byte(i)})
		a := v.Share(z.ID, name("www.z.test.").Key(), "", record.TypeA, from).First()
		aaaa := v.Share(z.ID, name("www.z.test.").Key(), "", record.TypeAAAA, from).First()
		if a[3] != aaaa[15] {
			t.Fatalf("%v gets %v and %v", from, a, aaaa)
		}
	}
}

// If a view has addresses of its own, its clients do not get a share of the common ones.
func TestSharesOfViews(t *testing.T) {
	s := storetest.New(t)
	s.LoadText("$ORIGIN z.test.\n$TTL 60\n@ SOA ns admin 1 3600 600 86400 60\n@ NS ns\nns A 192.0.2.53\n" +
		"www POOL 192.0.2.1*5 192.0.2.2*5\n*.w POOL 192.0.2.1*5 192.0.2.2*5\n")
	s.Must(clientViews("office", "home", "other")...)
	s.Must(storetest.Add(t, "www.z.test.@office 60 POOL 10.0.0.1*9 10.0.0.2*1", "www.z.test.@home 60 A 10.0.0.3")...)
	check := func(when string, want map[string]string) {
		t.Helper()
		v := s.View()
		defer v.Close()
		for view, want := range want {
			if got := gets(v, "www.z.test.", view, record.TypeA); got != want {
				t.Errorf("%s: in view %q got %q, want %q", when, view, got, want)
			}
		}
	}
	plain := "192.0.2.1, 192.0.2.1:5, 192.0.2.2:5"
	check("at first", map[string]string{"": plain, "other": plain, "home": "10.0.0.3", "office": "10.0.0.1, 10.0.0.1:9, 10.0.0.2:1"})
	s.Must(storetest.Remove(t, "www.z.test.@office 60 POOL 10.0.0.1*9 10.0.0.2*1")...)
	check("without that of the view", map[string]string{"": plain, "office": plain, "home": "10.0.0.3"})
	s.Must(record.Op{
		Kind:  record.OpReplaceRRset,
		Owner: name("www.z.test."),
		Type:  record.TypePool,
		TTL:   60,
		Data:  [][]byte{[]byte("192.0.2.1 192.0.2.2")},
	})
	check("without weights", map[string]string{"": "192.0.2.1 192.0.2.2", "office": "192.0.2.1 192.0.2.2", "home": "10.0.0.3"})
	s.Must(record.Op{
		Kind:  record.OpReplaceRRset,
		Owner: name("www.z.test."),
		Type:  record.TypePool,
		TTL:   60,
		Data:  [][]byte{[]byte("192.0.2.1*5 192.0.2.2*5")},
	})
	s.Must(record.Op{Kind: record.OpRemoveName, Owner: name("www.z.test.")})
	check("without the name", map[string]string{"": "none", "office": "none", "home": "none"})
}

// Adding or removing an address that only some clients get changes the serial of the zone, since
// each serial identifies one version with all its shares.
func TestSharesChangeSerial(t *testing.T) {
	s := storetest.New(t)
	s.LoadText("$ORIGIN z.test.\n$TTL 60\n@ SOA ns admin 1 3600 600 86400 60\n@ NS ns\nns A 192.0.2.53\n" +
		"www POOL 192.0.2.1*5 192.0.2.2*1 192.0.2.3*1\n")
	before := serialOf(s)
	s.Must(record.Observe("192.0.2.2", nil, &record.Observation{State: record.Down, By: "ann"}))
	remake(t, s)
	if now := serialOf(s); now != before+1 {
		t.Errorf("the serial went from %d to %d, want one more", before, now)
	}
}

// Weights need a feature level, since earlier releases may apply the same entries.
func TestWeightsNeedFeatureLevel(t *testing.T) {
	s := storetest.NewAt(t, record.Level4)
	s.LoadText("$ORIGIN z.test.\n$TTL 60\n@ SOA ns admin 1 3600 600 86400 60\n@ NS ns\nns A 192.0.2.53\n")
	c := record.Change{Ops: storetest.Add(t, "www.z.test. 60 POOL 192.0.2.1*5 192.0.2.2*1")}
	encoded, err := c.AppendBinary(nil)
	if err != nil {
		t.Fatal(err)
	}
	if level := record.Level(encoded); level != 5 {
		t.Errorf("it needs feature level %d, want 5", level)
	}
	res := s.Store.Apply([]store.Entry{{Index: s.Applied() + 1, Term: 1, Level: 4, Changes: [][]byte{encoded}}})[0][0]
	if res.Status != record.Refused || !strings.Contains(res.Reason, "POOL needs feature level 5") {
		t.Errorf("at level 4: %v %q", res.Status, res.Reason)
	}
}
