package apply_test

import (
	"net/netip"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/eider-dns/eider/nameserver/lookup"
	"github.com/eider-dns/eider/nameserver/views"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/storetest"
)

const poolZone = `$ORIGIN z.test.
$TTL 60
@ SOA ns admin 1 3600 600 86400 60
@ NS ns
ns A 192.0.2.53
www POOL 192.0.2.1 192.0.2.2 check=tcp:443
lb ALIAS lb.example.
alias CNAME www
sub NS ns.sub
tree DNAME example.
`

// Records that conflict with a POOL or an ALIAS are refused, and the message contains a solution.
func TestConflictsWithAddressSources(t *testing.T) {
	for _, tt := range []struct {
		rule string
		ops  []record.Op
		says string
	}{
		{
			"an address next to a POOL", storetest.Add(t, "www.z.test. 60 A 192.0.2.9"),
			"eider record set www.z.test. POOL 192.0.2.1 192.0.2.2 check=tcp:443",
		},
		{"an address of another family", storetest.Add(t, "www.z.test. 60 AAAA 2001:db8::1"), "eider record remove www.z.test. POOL"},
		{"one of the generated addresses is removed", storetest.Remove(t, "www.z.test. 60 A 192.0.2.1"), "its POOL record generates them"},
		{
			"an address next to an unresolved ALIAS", storetest.Add(t, "lb.z.test. 60 A 192.0.2.9"),
			"eider record set lb.z.test. ALIAS lb.example.",
		},
		{"a CNAME beside it", storetest.Add(t, "lb.z.test. 60 CNAME a.example."), "its ALIAS record generates them"},
		{"a POOL beside a CNAME", storetest.Add(t, "alias.z.test. 60 POOL 192.0.2.9"), "eider record remove alias.z.test. CNAME"},
		{"an ALIAS beside a POOL", storetest.Add(t, "www.z.test. 60 ALIAS a.example."), "eider record remove www.z.test. POOL"},
		{"a second POOL", storetest.Add(t, "www.z.test. 60 POOL 192.0.2.9"), "eider record set www.z.test. POOL 192.0.2.9"},
		{"a name server with a POOL", storetest.Add(t, "z.test. 60 NS www.z.test."), "cannot use www.z.test. as a name server"},
		{"a POOL for a name server", storetest.Add(t, "ns.z.test. 60 POOL 192.0.2.9"), "it is a name server of z.test."},
		{"a POOL below a delegation", storetest.Add(t, "a.sub.z.test. 60 POOL 192.0.2.9"), "sub.z.test. is delegated"},
		{
			"primaries for a zone with a POOL",
			[]record.Op{zoneSet("z.test.", record.ZoneSecondary, `{"primaries":["192.0.2.1"]}`)},
			"the first transfer would remove its POOL",
		},
		{"an ALIAS below a DNAME", storetest.Add(t, "a.tree.z.test. 60 ALIAS a.example."), "the DNAME record of tree.z.test. hides it"},
	} {
		s := storetest.New(t)
		s.LoadText(poolZone)
		res := s.Apply(record.Change{Ops: tt.ops})[0]
		if res.Status != record.Refused || !strings.Contains(res.Reason, tt.says) {
			t.Errorf("%s: got %v %q, which does not say %q", tt.rule, res.Status, res.Reason, tt.says)
		}
	}
}

// Clients remove the addresses of a name in the change that adds its ALIAS. The name keeps them
// until the target is resolved.
func TestAliasReplacesAddresses(t *testing.T) {
	s := storetest.New(t)
	s.LoadText(poolZone)
	apex := name("z.test.")
	s.Must(storetest.Add(t, "z.test. 300 A 192.0.2.9", "z.test. 300 AAAA 2001:db8::9")...)
	gone := func(kind record.Type) record.Op {
		return record.Op{Kind: record.OpRemoveRRset, Zone: apex, Owner: apex, Type: kind}
	}
	alias := storetest.Add(t, "z.test. 60 ALIAS lb.example.")[0]
	s.Must(gone(record.TypeA), gone(record.TypeAAAA), alias)
	has := func() (n int) {
		v := s.View()
		defer v.Close()
		z, _ := v.FindZone(apex)
		for _, kind := range []record.Type{record.TypeA, record.TypeAAAA} {
			if set := v.Get(z.ID, apex.Key(), kind); set != nil {
				n += set.Count()
			}
		}
		return n
	}
	if n := has(); n != 2 {
		t.Errorf("the apex has %d addresses while its ALIAS is unresolved, want the previous 2", n)
	}
	s.Must(record.Observe("lb.example.", nil, &record.Observation{Addresses: []netip.Addr{netip.MustParseAddr("198.51.100.1")}}),
		record.Remake(apex, apex))
	if n := has(); n != 1 {
		t.Errorf("after resolving the ALIAS, the apex has %d addresses, want that of the target", n)
	}
}

// DNS UPDATE removes names, but not POOL and ALIAS records, which it does not support.
func TestUpdateKeepsAddressSources(t *testing.T) {
	s := storetest.New(t)
	s.LoadText(poolZone)
	gone := record.Op{Kind: record.OpRemoveName, Flags: record.OpUpdate, Owner: name("www.z.test.")}
	if res := s.Apply(record.Change{Ops: []record.Op{gone}})[0]; res.Status != record.Refused {
		t.Errorf("by an UPDATE: %+v", res)
	}
	gone.Flags = 0
	s.Must(gone)
	v := s.View()
	defer v.Close()
	z, _ := v.FindZone(name("z.test."))
	if len(slices.Collect(v.AddressSourcesAt(z, gone.Owner))) > 0 || v.Get(z.ID, gone.Owner.Key(), record.TypeA) != nil {
		t.Error("some records of the name remain")
	}
}

// An externally signed zone cannot have generated addresses, since these would have no signatures.
func TestNoAddressSourcesInExternallySignedZones(t *testing.T) {
	s := storetest.New(t)
	s.LoadText("$ORIGIN z.test.\n$TTL 60\n@ SOA ns admin 1 3600 600 86400 60\n" +
		"@ RRSIG SOA 13 2 60 20300101000000 20200101000000 1 z.test. AAAA\n@ NS ns\nns A 192.0.2.53\n")
	res := s.Apply(record.Change{Ops: storetest.Add(t, "www.z.test. 60 POOL 192.0.2.9")})[0]
	if res.Status != record.Refused || !strings.Contains(res.Reason, "signed elsewhere") {
		t.Errorf("got %+v", res)
	}
}

// Observations are set conditionally, and names follow them once their addresses are regenerated.
func TestObserveAndRemake(t *testing.T) {
	s := storetest.New(t)
	s.LoadText(poolZone)
	subject := record.Subject("192.0.2.1 tcp:443")
	down := &record.Observation{State: record.Down, Since: 7, By: "3 of 3 nodes"}
	before := serialOf(s)
	s.Must(record.Observe(subject, nil, down))
	if res := s.Apply(record.Change{Ops: []record.Op{record.Observe(subject, nil, down)}})[0]; res.Cause != record.CauseSetting {
		t.Errorf("with another condition: %+v", res)
	}
	if now := serialOf(s); now != before {
		t.Errorf("an observation changed the serial of the zone from %d to %d", before, now)
	}
	owners := func() (out []string) {
		v := s.View()
		defer v.Close()
		for m := range v.OutdatedSources() {
			out = append(out, m.Owner.String())
		}
		return out
	}
	if got := owners(); len(got) != 1 || got[0] != "www.z.test." {
		t.Fatalf("outdated names: %v", got)
	}
	res := s.Must(record.Remake(name("z.test."), name("www.z.test.")))
	if len(res.Zones) != 1 || res.Zones[0].Serial != before+1 || len(owners()) != 0 {
		t.Errorf("regenerated: %+v, outdated: %v", res, owners())
	}
	if res := s.Must(record.Remake(name("z.test."), name("www.z.test."))); res.Status != record.Unchanged {
		t.Errorf("once more: %+v", res)
	}
	s.Must(record.Observe("lb.example.", nil, &record.Observation{Addresses: []netip.Addr{netip.MustParseAddr("198.51.100.1")}}))
	s.Must(record.Remake(name("z.test."), name("lb.z.test.")))

	if err := s.Fold(store.LogPosition{}); err != nil {
		t.Fatal(err)
	}
	path := filepath.Join(t.TempDir(), "copy")
	snapshotTo(t, s.Store, path)
	cold, err := store.Open(path, store.Options{NoSync: true}) // not loaded yet: views read from the file
	if err != nil {
		t.Fatal(err)
	}
	defer cold.Close()
	v := cold.View()
	defer v.Close()
	z, _ := v.FindZone(name("z.test."))
	a := v.Get(z.ID, name("www.z.test.").Key(), record.TypeA)
	o, ok := v.Observation(subject)
	if !ok || o.By != down.By || a.Count() != 1 || v.Get(z.ID, name("www.z.test.").Key(), record.TypePool) != nil {
		t.Errorf("from the file: %+v, %v, %d addresses", o, ok, a.Count())
	}
	m := slices.Collect(v.AddressSourcesAt(z, name("lb.z.test.")))
	if len(m) != 1 || m[0].Type != record.TypeAlias || !v.HasCurrentAddresses(&m[0]) {
		t.Errorf("from the file the ALIAS is %+v", m)
	}
}

func serialOf(s *storetest.Store) uint32 {
	v := s.View()
	defer v.Close()
	z, _ := v.FindZone(name("z.test."))
	return z.Serial
}

// outcomeFor resolves a query from a client of a view, or of no view if it is empty.
func outcomeFor(v *store.View, view, qname string, t record.Type) lookup.Outcome {
	var r views.Reader
	r.Reset(v, view)
	var a lookup.Answer
	lookup.Resolve(&r, &lookup.Question{Name: []byte(record.MustName(qname)), Type: t}, &a)
	return a.Outcome
}

// A name with a POOL or an ALIAS exists even without addresses, so no wildcard matches it.
func TestNameWithoutAddressExists(t *testing.T) {
	const zone = "$ORIGIN z.test.\n$TTL 60\n@ SOA ns admin 1 3600 600 86400 60\n@ NS ns\nns A 192.0.2.53\n* A 192.0.2.9\n"
	down := record.Observe("192.0.2.1", nil, &record.Observation{State: record.Down, By: "ann"})
	up := record.Observe("192.0.2.1", &record.Observation{State: record.Down, By: "ann"}, nil)
	apex := name("z.test.")
	www := name("www.z.test.")
	view := record.Op{Kind: record.OpSetting, Type: record.SettingView, Data: [][]byte{[]byte(`{"name":"office"}`)}}
	const pool = "www.z.test. 60 POOL 192.0.2.1 else nothing"
	for _, tt := range []struct {
		rule    string
		changes [][]record.Op
		view    string
		was, is lookup.Outcome // below level 6 and from it on
	}{
		{
			"an ALIAS with an unresolved target",
			[][]record.Op{storetest.Add(t, "www.z.test. 60 ALIAS lb.example.")},
			"", lookup.Success, lookup.NoData,
		},
		{"a POOL with unhealthy addresses", [][]record.Op{{down}, storetest.Add(t, pool)}, "", lookup.Success, lookup.NoData},
		{
			"a POOL whose addresses became unhealthy",
			[][]record.Op{storetest.Add(t, pool), {down, record.Remake(apex, www)}},
			"", lookup.Success, lookup.NoData,
		},
		{
			"a POOL whose addresses are healthy again",
			[][]record.Op{{down}, storetest.Add(t, pool), {up, record.Remake(apex, www)}},
			"", lookup.Success, lookup.Success,
		},
		{"a removed POOL", [][]record.Op{{down}, storetest.Add(t, pool), storetest.Remove(t, pool)}, "", lookup.Success, lookup.Success},
		{
			"a removed name with a POOL",
			[][]record.Op{{down}, storetest.Add(t, pool), {{Kind: record.OpRemoveName, Owner: www}}},
			"", lookup.Success, lookup.Success,
		},
		{
			"a POOL in a view, for clients of the view",
			[][]record.Op{{down, view}, storetest.Add(t, "www.z.test.@office 60 POOL 192.0.2.1 else nothing")},
			"office", lookup.NoData, lookup.NoData,
		},
		{
			"a POOL in a view, for other clients",
			[][]record.Op{{down, view}, storetest.Add(t, "www.z.test.@office 60 POOL 192.0.2.1 else nothing")},
			"", lookup.Success, lookup.Success,
		},
	} {
		for level, want := range map[uint16]lookup.Outcome{5: tt.was, 6: tt.is} {
			s := storetest.NewAt(t, level)
			s.LoadText(zone)
			for _, ops := range tt.changes {
				s.Must(ops...)
			}
			v := s.View()
			if got := outcomeFor(v, tt.view, "www.z.test.", record.TypeA); got != want {
				t.Errorf("%s, level %d: got %v, want %v", tt.rule, level, got, want)
			}
			if want == lookup.NoData && level == 6 { // a secondary gets the same
				var sets []record.RRset
				v.EachInView(zoneID(v, apex), tt.view, func(key []byte, t record.Type, set record.Set) bool {
					owner, _ := record.NameFromKey(key)
					sets = append(sets, set.RRset(owner, t))
					return true
				})
				secondary := storetest.New(t)
				secondary.LoadZones(sets)
				w := secondary.View()
				if got := outcomeFor(w, "", "www.z.test.", record.TypeA); got != want {
					t.Errorf("%s, at a secondary: got %v, want %v", tt.rule, got, want)
				}
				w.Close()
			}
			for m := range v.OutdatedSources() {
				t.Errorf("%s, level %d: the %v of %v is not applied", tt.rule, level, m.Type, m.Owner)
			}
			v.Close()
		}
	}
}

func zoneID(v *store.View, apex record.Name) uint32 {
	z, _ := v.FindZone(apex)
	return z.ID
}

// An exported zone file has the record of type NoAddress and the POOL or ALIAS it belongs to.
// Loading the file restores the same zone.
func TestLoadOfNameWithoutAddress(t *testing.T) {
	for _, marker := range []string{"", "www TYPE65300 \\# 1 00\n", "www A 192.0.2.7\n"} {
		for _, first := range []bool{false, true} {
			s := storetest.New(t)
			lines := []string{marker, "www ALIAS lb.example.\n"}
			if first {
				lines[0], lines[1] = lines[1], lines[0]
			}
			s.LoadText("$ORIGIN z.test.\n$TTL 60\n@ SOA ns admin 1 3600 600 86400 60\n@ NS ns\nns A 192.0.2.53\n" + strings.Join(lines, ""))
			v := s.View()
			id := zoneID(v, name("z.test."))
			key := name("www.z.test.").Key()
			address, none := v.Get(id, key, record.TypeA) != nil, v.Get(id, key, record.TypeNoAddress) != nil
			if address == none || address != strings.Contains(marker, " A ") {
				t.Errorf("%q, ALIAS first: %v: an address: %v, the record for none: %v", marker, first, address, none)
			}
			v.Close()
		}
	}
}
