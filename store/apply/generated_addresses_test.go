package apply_test

import (
	"net/netip"
	"path/filepath"
	"slices"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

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
	tests := []struct {
		rule       string
		ops        []record.Op
		wantReason string
	}{
		{
			rule:       "an address next to a POOL",
			ops:        storetest.Add(t, "www.z.test. 60 A 192.0.2.9"),
			wantReason: "eider record set www.z.test. POOL 192.0.2.1 192.0.2.2 check=tcp:443",
		},
		{
			rule:       "an address of another family",
			ops:        storetest.Add(t, "www.z.test. 60 AAAA 2001:db8::1"),
			wantReason: "its POOL record generates them",
		},
		{
			rule:       "one of the generated addresses is removed",
			ops:        storetest.Remove(t, "www.z.test. 60 A 192.0.2.1"),
			wantReason: "its POOL record generates them",
		},
		{
			rule:       "an address next to an unresolved ALIAS",
			ops:        storetest.Add(t, "lb.z.test. 60 A 192.0.2.9"),
			wantReason: "eider record set lb.z.test. ALIAS lb.example.",
		},
		{rule: "a CNAME beside it", ops: storetest.Add(t, "lb.z.test. 60 CNAME a.example."), wantReason: "its ALIAS record generates them"},
		{
			rule:       "a POOL beside a CNAME",
			ops:        storetest.Add(t, "alias.z.test. 60 POOL 192.0.2.9"),
			wantReason: "the name has a CNAME record",
		},
		{
			rule:       "an ALIAS beside a POOL",
			ops:        storetest.Add(t, "www.z.test. 60 ALIAS a.example."),
			wantReason: "its POOL record generates its addresses",
		},
		{
			rule:       "a second POOL",
			ops:        storetest.Add(t, "www.z.test. 60 POOL 192.0.2.9"),
			wantReason: "eider record set www.z.test. POOL 192.0.2.9",
		},
		{
			rule:       "a name server with a POOL",
			ops:        storetest.Add(t, "z.test. 60 NS www.z.test."),
			wantReason: "cannot use www.z.test. as a name server",
		},
		{
			rule:       "a POOL for a name server",
			ops:        storetest.Add(t, "ns.z.test. 60 POOL 192.0.2.9"),
			wantReason: "it is a name server of z.test.",
		},
		{
			rule:       "a POOL below a delegation",
			ops:        storetest.Add(t, "a.sub.z.test. 60 POOL 192.0.2.9"),
			wantReason: "sub.z.test. is delegated",
		},
		{
			rule:       "primaries for a zone with a POOL",
			ops:        []record.Op{zoneSet("z.test.", record.ZoneSecondary, `{"primaries":["192.0.2.1"]}`)},
			wantReason: "the first transfer would remove its POOL",
		},
		{
			rule:       "an ALIAS below a DNAME",
			ops:        storetest.Add(t, "a.tree.z.test. 60 ALIAS a.example."),
			wantReason: "the DNAME record of tree.z.test. hides it",
		},
	}

	for _, tt := range tests {
		t.Run(tt.rule, func(t *testing.T) {
			s := storetest.New(t)
			s.LoadText(poolZone)

			res := applyChange(s, tt.ops...)

			assert.Equal(t, record.Refused, res.Status)
			assert.Contains(t, res.Reason, tt.wantReason)
		})
	}
}

// Clients remove the addresses of a name in the change that adds its ALIAS. The name keeps them
// until the target is resolved.
func TestAliasReplacesAddresses(t *testing.T) {
	s := storetest.New(t)
	s.LoadText(poolZone)
	apex := name("z.test.")
	s.Must(storetest.Add(t, "z.test. 300 A 192.0.2.9", "z.test. 300 AAAA 2001:db8::9")...)

	countAddresses := func() (n int) {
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

	s.Must(
		record.RemoveRRsetOp(apex, apex, record.TypeA),
		record.RemoveRRsetOp(apex, apex, record.TypeAAAA),
		storetest.Op(t, record.OpAdd, "z.test. 60 ALIAS lb.example."),
	)
	assert.Equal(t, 2, countAddresses(), "while its ALIAS is unresolved")

	s.Must(record.Observe("lb.example.", nil, &record.Observation{Addresses: []netip.Addr{netip.MustParseAddr("198.51.100.1")}}),
		record.Remake(apex, apex))
	assert.Equal(t, 1, countAddresses(), "after resolving the ALIAS")
}

// DNS UPDATE removes names, but not POOL and ALIAS records, which it does not support.
func TestUpdateKeepsAddressSources(t *testing.T) {
	s := storetest.New(t)
	s.LoadText(poolZone)

	res := applyChange(s, record.RemoveNameOp("", name("www.z.test.")).WithFlags(record.OpUpdate))

	assert.Equal(t, record.Refused, res.Status)
}

func TestRemovingANameRemovesItsAddressSources(t *testing.T) {
	s := storetest.New(t)
	s.LoadText(poolZone)
	www := name("www.z.test.")

	s.Must(record.RemoveNameOp("", www))

	v := s.View()
	defer v.Close()
	z, _ := v.FindZone(name("z.test."))
	assert.Empty(t, slices.Collect(v.AddressSourcesAt(z, www)), "some records of the name remain")
	assert.Nil(t, v.Get(z.ID, www.Key(), record.TypeA))
}

// An externally signed zone cannot have generated addresses, since these would have no signatures.
func TestNoAddressSourcesInExternallySignedZones(t *testing.T) {
	s := storetest.New(t)
	s.LoadText("$ORIGIN z.test.\n$TTL 60\n@ SOA ns admin 1 3600 600 86400 60\n" +
		"@ RRSIG SOA 13 2 60 20300101000000 20200101000000 1 z.test. AAAA\n@ NS ns\nns A 192.0.2.53\n")

	res := applyChange(s, storetest.Add(t, "www.z.test. 60 POOL 192.0.2.9")...)

	assert.Equal(t, record.Refused, res.Status)
	assert.Contains(t, res.Reason, "signed elsewhere")
}

func TestObservationsAreSetConditionally(t *testing.T) {
	s := storetest.New(t)
	s.LoadText(poolZone)
	subject := record.Subject("192.0.2.1 tcp:443")
	down := &record.Observation{State: record.Down, Since: 7, By: "3 of 3 nodes"}
	before := serialOf(s)
	s.Must(record.Observe(subject, nil, down))

	res := applyChange(s, record.Observe(subject, nil, down))

	assert.Equal(t, record.CauseSetting, res.Cause)
	assert.Equal(t, before, serialOf(s))
}

func TestRemakeAppliesObservations(t *testing.T) {
	s := storetest.New(t)
	s.LoadText(poolZone)
	before := serialOf(s)
	outdatedNames := func() (out []string) {
		v := s.View()
		defer v.Close()
		for m := range v.OutdatedSources() {
			out = append(out, m.Name.String())
		}
		return out
	}

	s.Must(record.Observe("192.0.2.1 tcp:443", nil, &record.Observation{State: record.Down, Since: 7, By: "3 of 3 nodes"}))
	require.Equal(t, []string{"www.z.test."}, outdatedNames())

	res := s.Must(record.Remake(name("z.test."), name("www.z.test.")))
	require.Len(t, res.Zones, 1)
	assert.Equal(t, before+1, res.Zones[0].Serial)
	assert.Empty(t, outdatedNames())
	assert.Equal(t, record.Unchanged, s.Must(record.Remake(name("z.test."), name("www.z.test."))).Status, "once more")
}

func TestObservationsAndGeneratedAddressesAreInTheFile(t *testing.T) {
	s := storetest.New(t)
	s.LoadText(poolZone)
	subject := record.Subject("192.0.2.1 tcp:443")
	down := &record.Observation{State: record.Down, Since: 7, By: "3 of 3 nodes"}
	s.Must(record.Observe(subject, nil, down))
	s.Must(record.Remake(name("z.test."), name("www.z.test.")))
	s.Must(record.Observe("lb.example.", nil, &record.Observation{Addresses: []netip.Addr{netip.MustParseAddr("198.51.100.1")}}))
	s.Must(record.Remake(name("z.test."), name("lb.z.test.")))

	require.NoError(t, s.Checkpoint(store.LogPosition{}))
	path := filepath.Join(t.TempDir(), "copy")
	snapshotTo(t, s.Store, path)
	cold, err := store.Open(path, store.Options{NoSync: true}) // not loaded yet: views read from the file
	require.NoError(t, err)
	defer cold.Close()

	v := cold.View()
	defer v.Close()
	z, _ := v.FindZone(name("z.test."))
	addresses := v.Get(z.ID, name("www.z.test.").Key(), record.TypeA)
	observation, ok := v.Observation(subject)
	require.True(t, ok)
	assert.Equal(t, down.By, observation.By)
	assert.Equal(t, 1, addresses.Count())
	assert.Nil(t, v.Get(z.ID, name("www.z.test.").Key(), record.TypePool))

	sources := slices.Collect(v.AddressSourcesAt(z, name("lb.z.test.")))
	require.Len(t, sources, 1)
	assert.Equal(t, record.TypeAlias, sources[0].Type)
	assert.True(t, v.HasCurrentAddresses(&sources[0]))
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

// transferView returns a secondary that has transferred a zone as a client of a view.
func transferView(t *testing.T, v *store.View, apex record.Name, view string) *store.View {
	t.Helper()
	var sets []record.RRset
	v.EachInView(zoneID(v, apex), view, func(key []byte, t record.Type, set record.Set) bool {
		owner, _ := record.NameFromKey(key)
		sets = append(sets, set.RRset(owner, t))
		return true
	})

	secondary := storetest.New(t)
	secondary.LoadZones(sets)
	transferred := secondary.View()
	t.Cleanup(transferred.Close)
	return transferred
}

// A name with a POOL or an ALIAS exists even without addresses, so no wildcard matches it.
func TestNameWithoutAddressExists(t *testing.T) {
	const zone = "$ORIGIN z.test.\n$TTL 60\n@ SOA ns admin 1 3600 600 86400 60\n@ NS ns\nns A 192.0.2.53\n* A 192.0.2.9\n"
	down := record.Observe("192.0.2.1", nil, &record.Observation{State: record.Down, By: "ann"})
	up := record.Observe("192.0.2.1", &record.Observation{State: record.Down, By: "ann"}, nil)
	apex := name("z.test.")
	www := name("www.z.test.")
	view := record.SetSettingOp(record.SettingView, []byte(`{"name":"office"}`))
	const pool = "www.z.test. 60 POOL 192.0.2.1 else nothing"

	tests := []struct {
		rule                       string
		changes                    [][]record.Op
		view                       string
		wantAtLevel5, wantAtLevel6 lookup.Outcome
	}{
		{
			rule:         "an ALIAS with an unresolved target",
			changes:      [][]record.Op{storetest.Add(t, "www.z.test. 60 ALIAS lb.example.")},
			view:         "",
			wantAtLevel5: lookup.Success,
			wantAtLevel6: lookup.NoData,
		},
		{
			rule:         "a POOL with unhealthy addresses",
			changes:      [][]record.Op{{down}, storetest.Add(t, pool)},
			wantAtLevel5: lookup.Success,
			wantAtLevel6: lookup.NoData,
		},
		{
			rule:         "a POOL whose addresses became unhealthy",
			changes:      [][]record.Op{storetest.Add(t, pool), {down, record.Remake(apex, www)}},
			view:         "",
			wantAtLevel5: lookup.Success,
			wantAtLevel6: lookup.NoData,
		},
		{
			rule:         "a POOL whose addresses are healthy again",
			changes:      [][]record.Op{{down}, storetest.Add(t, pool), {up, record.Remake(apex, www)}},
			view:         "",
			wantAtLevel5: lookup.Success,
			wantAtLevel6: lookup.Success,
		},
		{
			rule:         "a removed POOL",
			changes:      [][]record.Op{{down}, storetest.Add(t, pool), storetest.Remove(t, pool)},
			wantAtLevel5: lookup.Success,
			wantAtLevel6: lookup.Success,
		},
		{
			rule:         "a removed name with a POOL",
			changes:      [][]record.Op{{down}, storetest.Add(t, pool), {record.RemoveNameOp("", www)}},
			view:         "",
			wantAtLevel5: lookup.Success,
			wantAtLevel6: lookup.Success,
		},
		{
			rule:         "a POOL in a view, for clients of the view",
			changes:      [][]record.Op{{down, view}, storetest.Add(t, "www.z.test.@office 60 POOL 192.0.2.1 else nothing")},
			view:         "office",
			wantAtLevel5: lookup.NoData,
			wantAtLevel6: lookup.NoData,
		},
		{
			rule:         "a POOL in a view, for other clients",
			changes:      [][]record.Op{{down, view}, storetest.Add(t, "www.z.test.@office 60 POOL 192.0.2.1 else nothing")},
			view:         "",
			wantAtLevel5: lookup.Success,
			wantAtLevel6: lookup.Success,
		},
	}

	for _, tt := range tests {
		t.Run(tt.rule, func(t *testing.T) {
			for level, want := range map[uint16]lookup.Outcome{5: tt.wantAtLevel5, 6: tt.wantAtLevel6} {
				s := storetest.NewAt(t, level)
				s.LoadText(zone)
				for _, ops := range tt.changes {
					s.Must(ops...)
				}

				v := s.View()
				assert.Equal(t, want, outcomeFor(v, tt.view, "www.z.test.", record.TypeA), "level %d", level)
				assert.Empty(t, slices.Collect(v.OutdatedSources()), "level %d", level)
				if want == lookup.NoData && level == 6 {
					secondary := transferView(t, v, apex, tt.view)
					assert.Equal(t, want, outcomeFor(secondary, "", "www.z.test.", record.TypeA), "at a secondary")
				}
				v.Close()
			}
		})
	}
}

func zoneID(v *store.View, apex record.Name) uint32 {
	z, _ := v.FindZone(apex)
	return z.ID
}

// An exported zone file has the record of type NoAddress and the POOL or ALIAS it belongs to.
// Loading the file restores the same zone.
func TestLoadOfNameWithoutAddress(t *testing.T) {
	const (
		alias   = "www ALIAS lb.example.\n"
		marker  = "www TYPE65300 \\# 1 00\n"
		address = "www A 192.0.2.7\n"
	)
	tests := []struct {
		name, records string
		wantAddress   bool
	}{
		{name: "only the ALIAS", records: alias, wantAddress: false},
		{name: "the marker first", records: marker + alias, wantAddress: false},
		{name: "the marker last", records: alias + marker, wantAddress: false},
		{name: "an address first", records: address + alias, wantAddress: true},
		{name: "an address last", records: alias + address, wantAddress: true},
	}

	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			s := storetest.New(t)

			s.LoadText("$ORIGIN z.test.\n$TTL 60\n@ SOA ns admin 1 3600 600 86400 60\n@ NS ns\nns A 192.0.2.53\n" + tt.records)

			v := s.View()
			defer v.Close()
			id := zoneID(v, name("z.test."))
			key := name("www.z.test.").Key()
			assert.Equal(t, tt.wantAddress, v.Get(id, key, record.TypeA) != nil, "address")
			assert.Equal(t, !tt.wantAddress, v.Get(id, key, record.TypeNoAddress) != nil, "marker")
		})
	}
}
