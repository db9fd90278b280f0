package apply_test

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"slices"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/dnssec/validator"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/storetest"
)

// openSigned returns a store with exampleZone, which the cluster signs.
func openSigned(t *testing.T) *storetest.Store {
	s := storetest.New(t)
	s.LoadText(exampleZone)
	s.Must(zoneSet("example.org.", record.ZoneDNSSEC, "on"))
	return s
}

// assertExampleSignatures asserts that example.org has the signatures that its settings require.
func assertExampleSignatures(t *testing.T, s *storetest.Store) {
	t.Helper()
	v := s.View()
	defer v.Close()
	z, _ := v.FindZone(name("example.org."))
	assert.NoError(t, storetest.CheckSigned(v, z))
}

// For secondaries, an entry has a single effect on a signed zone, without intermediate serials.
// Users see each change without the effects of signing.
func TestHistoryOfSignedZone(t *testing.T) {
	s := openSigned(t)
	apex := name("example.org.")
	z, _ := viewZone(s, "example.org.")

	s.Apply(
		record.Change{By: "ann", Ops: storetest.Add(t, "new.example.org. 60 A 192.0.2.7")},
		record.Change{By: "bob", Ops: storetest.Add(t, "new.example.org. 60 A 192.0.2.8")},
	)

	v := s.View()
	defer v.Close()

	t.Run("secondaries get one diff", func(t *testing.T) {
		diffs, ok := v.Journal(apex, z.Serial)
		require.True(t, ok, "no journal")

		list := slices.Collect(diffs)
		require.Len(t, list, 1)
		require.Equal(t, z.Serial, list[0].From)
		require.Equal(t, z.Serial+2, list[0].To)

		added := list[0].Added
		require.Len(t, added, 3)
		assert.Equal(t, record.TypeSOA, added[0].Type)
		assert.Len(t, added[0].Sigs, 1)
		assert.Len(t, added[1].Data, 2)
		assert.Len(t, added[1].Sigs, 1)
		assert.Equal(t, record.TypeNSEC, added[2].Type)

		_, ok = v.Journal(apex, z.Serial+1)
		assert.False(t, ok, "a diff starts at a serial that was never visible")
	})

	tests := []struct {
		name           string
		history        []store.Diff
		wantSignatures int
	}{
		{name: "users see each change", history: slices.Collect(v.History(apex)), wantSignatures: 0},
		{name: "the signed history adds the signatures", history: slices.Collect(v.SignedHistory(apex)), wantSignatures: 3},
	}

	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			last := tt.history[len(tt.history)-2:]
			assert.Equal(t, "ann", last[0].By)
			assert.Equal(t, "bob", last[1].By)
			assert.Equal(t, z.Serial+2, last[1].To)

			signatures := 0
			for _, set := range last[1].Added {
				signatures += len(set.Sigs)
			}
			assert.Equal(t, tt.wantSignatures, signatures)
		})
	}
}

// Renewed signatures do not affect a user who edits a zone on condition of its serial. Changes of
// data do.
func TestSerialOfSignedZone(t *testing.T) {
	s := openSigned(t)
	apex := name("example.org.")
	z, _ := viewZone(s, "example.org.")
	edit := record.Change{
		Pre: []record.Precondition{{Kind: record.PreSerialIs, Name: apex, Serial: z.Serial}},
		Ops: storetest.Add(t, "new.example.org. 60 A 192.0.2.7"),
	}

	touch := record.TouchOp(apex)
	s.Must(touch)
	s.Must(touch)
	assert.Equal(t, record.OK, s.Apply(edit)[0].Status, "after renewed signatures")

	s.Must(touch)
	assert.Equal(t, record.CauseSerial, s.Apply(edit)[0].Cause, "after a change")
}

// Only the signer writes generated DNSSEC records.
func TestOpsOnSignedZone(t *testing.T) {
	s := openSigned(t)
	ownKey := []byte{1, 1, 3, 13, 7, 7, 7}
	apex := name("example.org.")
	key := record.SetZoneSettingOp(apex, record.ZoneKey, record.AppendZoneKey(nil, ownKey, []byte("sealed")))

	wantRefused(t, s, "only the signer may set it", key)
	key.Flags = record.OpSigner
	s.Must(key)

	op := func(kind record.OpKind, owner string, rt record.Type, data ...[]byte) record.Op {
		return record.Op{Kind: kind, Name: name(owner), Type: rt, TTL: 60, Data: data}
	}
	s.Must(op(record.OpAdd, "example.org.", record.TypeDNSKEY, ownKey))

	tests := []struct {
		rule, want string
		op         record.Op
	}{
		{
			rule: "RRSIG by hand",
			want: "cannot change RRSIG records",
			op:   op(record.OpAdd, "www.example.org.", record.TypeRRSIG, append([]byte{0, 1}, make([]byte, 30)...)),
		},
		{rule: "NSEC taken away", want: "cannot change NSEC records", op: op(record.OpRemoveRRset, "www.example.org.", record.TypeNSEC)},
		{
			rule: "a key of the cluster is removed",
			want: "signs example.org. with",
			op:   op(record.OpRemove, "example.org.", record.TypeDNSKEY, ownKey),
		},
		{
			rule: "a key of the cluster is removed with its RRset",
			want: "signs it with",
			op:   op(record.OpRemoveRRset, "example.org.", record.TypeDNSKEY),
		},
		{
			rule: "a signature outside a signing change",
			want: "SIGN outside a signing change",
			op:   record.Op{Kind: record.OpSign, Name: name("www.example.org."), Type: record.TypeA},
		},
		{
			rule: "the same by the flag",
			want: "not part of a signing change",
			op:   record.RemoveRRsetOp("", name("www.example.org."), record.TypeNSEC).WithFlags(record.OpSigner),
		},
		{
			rule: "made a catalog",
			want: "the cluster signs the zone",
			op:   zoneSet("example.org.", record.ZoneCatalog, record.CatalogConsumer),
		},
	}

	for _, tt := range tests {
		t.Run(tt.rule, func(t *testing.T) { wantRefused(t, s, tt.want, tt.op) })
	}

	s.Must(op(record.OpAdd, "example.org.", record.TypeDNSKEY, []byte{1, 1, 3, 13, 8})) // of another signer (RFC 8901)
	s.Must(op(record.OpRemove, "example.org.", record.TypeDNSKEY, []byte{1, 1, 3, 13, 8}))

	// Removing the apex keeps the key of the cluster.
	s.Apply(record.Change{Ops: []record.Op{op(record.OpRemoveName, "example.org.", 0)}})
	v := s.View()
	defer v.Close()
	z, _ := v.FindZone(apex)
	set := v.Get(z.ID, apex.Key(), record.TypeDNSKEY)
	require.NotNil(t, set)
	assert.Equal(t, ownKey, set.First())
	assert.NoError(t, storetest.CheckSigned(v, z))
}

// After a load was signed while it was open, only the apex needs new signatures, whatever else its
// last change does.
func TestLoadSignedWhileOpen(t *testing.T) {
	s := openSigned(t)
	apex := name("example.org.")
	load := record.LoadID{9}
	ops := []record.Op{record.BeginLoadOp(load, apex)}

	for i := range 500 {
		op := storetest.Add(t, fmt.Sprintf("h%d.example.org. 60 A 192.0.2.7", i))[0]
		op.Kind = record.OpLoadAdd
		op.Load = load
		ops = append(ops, op)
	}

	v := s.View()
	z, _ := v.FindZone(apex)
	for _, rt := range []record.Type{record.TypeSOA, record.TypeNS} {
		set := v.Get(z.ID, apex.Key(), rt).RRset(apex, rt)
		ops = append(ops, record.LoadAddOp(load, apex, rt, set.TTL, set.Data...))
	}

	v.Close()
	s.Must(ops...)

	v = s.View()
	defer v.Close()
	open := slices.Collect(v.OpenLoads())
	require.Len(t, open, 1)
	require.Equal(t, load, open[0].Load)
	require.Equal(t, 502, open[0].Records)
	require.True(t, open[0].Signed)

	s.Must(storetest.SignLoad(v, open[0])...)

	touched := record.AddOp("", name("h7.example.org."), record.TypeA, 60, []byte{192, 0, 2, 8})
	commit := record.Change{Ops: []record.Op{record.CommitLoadOp(load, apex, 0), touched}}
	encoded, err := commit.AppendBinary(nil)
	require.NoError(t, err)
	p, err := s.PreviewEntry([][]byte{encoded}, 0)
	require.NoError(t, err)
	require.Len(t, p.Zones, 1)
	require.LessOrEqual(t, len(p.Zones[0].Touched), 20)

	require.Equal(t, record.OK, s.Apply(commit)[0].Status)
	assertExampleSignatures(t, s)
}

// A load skips DNSSEC records and returns a warning. Unchanged RRsets keep their signatures, so
// only the others need new ones.
func TestLoadOfSignedZone(t *testing.T) {
	s := openSigned(t)
	apex := name("example.org.")
	v := s.View()
	z, _ := v.FindZone(apex)
	sets := slices.Collect(v.RRsets(z.ID, ""))
	v.Close()

	load := record.LoadID{9}
	ops := []record.Op{record.BeginLoadOp(load, apex)}
	for _, set := range sets {
		ops = append(ops, record.LoadAddOp(load, set.Name, set.Type, set.TTL, set.Data...))
		if len(set.Sigs) > 0 {
			ops = append(ops, record.LoadAddOp(load, set.Name, record.TypeRRSIG, set.TTL, set.Sigs...))
		}
	}

	ops = append(ops, record.LoadAddOp(load, name("more.example.org."), record.TypeA, 60, []byte{192, 0, 2, 9}))
	s.Must(ops...)

	commit := record.Change{Ops: []record.Op{record.CommitLoadOp(load, apex, 0)}}
	encoded, err := commit.AppendBinary(nil)
	require.NoError(t, err)

	p, err := s.PreviewEntry([][]byte{encoded}, 0)
	require.NoError(t, err)
	require.Len(t, p.Zones, 1)
	require.False(t, p.Zones[0].Whole)
	require.Len(t, p.Zones[0].Touched, 2)

	res := s.Apply(commit)[0]
	assert.Equal(t, record.OK, res.Status, res.Reason)
	assert.NotEmpty(t, res.Reason)
	assertExampleSignatures(t, s)
}

// If signing has ended, a load that was signed while it was open does not add signatures that would
// not be renewed.
func TestSignedLoadAfterSigningEnded(t *testing.T) {
	s := openSigned(t)
	apex := name("example.org.")
	load := record.LoadID{9}
	ops := []record.Op{record.BeginLoadOp(load, apex)}
	for i, t := range []record.Type{record.TypeSOA, record.TypeNS} {
		ops = append(ops, record.LoadAddOp(load, apex, t, 60, apexData("example.org.", 9)[i:i+1]...))
	}

	s.Must(ops...)
	v := s.View()
	defer v.Close()
	for open := range v.OpenLoads() {
		s.Must(storetest.SignLoad(v, open)...)
	}

	s.Must(record.DeleteZoneSettingOp(apex, record.ZoneDNSSEC))
	res := s.Apply(record.Change{Ops: []record.Op{record.CommitLoadOp(load, apex, 0)}})[0]

	assert.Equal(t, record.Refused, res.Status)
	assert.Contains(t, res.Reason, "load it again")
	assertExampleSignatures(t, s)
}

// If a zone is deleted in the entry that ends its signing, it is also restored without signatures.
func TestDeletedWhenSigningEnds(t *testing.T) {
	s := openSigned(t)
	apex := name("example.org.")
	s.Apply(
		record.Change{Ops: []record.Op{record.DeleteZoneSettingOp(apex, record.ZoneDNSSEC)}},
		record.Change{Ops: []record.Op{record.DeleteZoneOp(apex)}},
	)

	s.Must(record.UndeleteZoneOp(apex, 0))

	assertExampleSignatures(t, s)
}

// signInView gives the A RRset of a name in a view a signature, which storetest.Sign does not.
func signInView(t *testing.T, s *storetest.Store, apex, owner record.Name, view string) {
	t.Helper()
	touch := record.Change{Ops: []record.Op{record.TouchOp(apex)}}
	encoded, err := touch.AppendBinary(nil)
	require.NoError(t, err)
	previewed, err := s.PreviewEntry([][]byte{encoded}, 0)
	require.NoError(t, err)

	op := record.SignOp(apex, owner, record.TypeView)
	op.Data = validator.SignInView(view, record.TypeA, [][]byte{append([]byte{0, byte(record.TypeA)}, make([]byte, 30)...)})
	signing := storetest.Sign(previewed)[0]
	signing.Ops = append(signing.Ops, op)
	signatures, err := signing.AppendBinary(nil)
	require.NoError(t, err)

	level := max(record.Level(encoded), record.Level(signatures))
	entry := store.Entry{Index: s.Current().Index + 1, Term: 1, Level: level, Changes: [][]byte{encoded, signatures}}
	for _, res := range record.FormatReasons(s.Store.Apply([]store.Entry{entry})[0]) {
		require.NotEqual(t, record.Refused, res.Status, "signing the view was refused: %s", res.Reason)
	}
}

// A change that restores a zone and deletes it again leaves the retained version as it was.
func TestRetainedViewsKeepTheirSignatures(t *testing.T) {
	t.Parallel()
	apex := name("z.test.")
	www := name("www.z.test.")
	tests := []struct {
		rule        string
		level       uint16
		endsSigning bool // in the entry of the first deletion, so that a restore removes the signatures
		want        int
	}{
		{rule: "a zone that stays signed", level: record.Level10, want: 1},
		{rule: "a zone whose signing has ended", level: record.Level11, endsSigning: true, want: 1},
		{rule: "below level 11, they are lost as on nodes of earlier releases", level: record.Level10, endsSigning: true, want: 0},
	}

	for _, tt := range tests {
		t.Run(tt.rule, func(t *testing.T) {
			s := storetest.NewAt(t, tt.level)
			s.LoadText(viewedZone)
			s.Must(clientViews("office")...)
			s.Must(storetest.Add(t, "www.z.test.@office 60 A 10.0.0.1")...)
			s.Must(zoneSet("z.test.", record.ZoneDNSSEC, "on"))
			signInView(t, s, apex, www, "office")

			retainedSignatures := func() int {
				v := s.View()
				defer v.Close()
				versions := v.RetainedOf(apex)
				require.Len(t, versions, 1)

				sets, _ := v.InView(versions[0].ID, www.Key(), "office", nil)
				require.Len(t, sets, 1)
				return sets[0].Set.SigCount()
			}

			var entry []record.Change
			if tt.endsSigning {
				entry = append(entry, record.Change{Ops: []record.Op{zoneSet("z.test.", record.ZoneDNSSEC)}})
			}
			s.Apply(append(entry, record.Change{Ops: []record.Op{record.DeleteZoneOp(apex)}})...)
			require.Equal(t, 1, retainedSignatures(), "after the first deletion")

			s.Must(record.UndeleteZoneOp(apex, 0), record.DeleteZoneOp(apex))
			assert.Equal(t, tt.want, retainedSignatures())
		})
	}
}

// A secondary zone that the cluster signs has its own serials, and stores that of its primary.
func TestSerialsOfSignedSecondary(t *testing.T) {
	const apex = "example.org."
	s := storetest.New(t)
	s.LoadText(exampleZone)

	serials := func() (serial uint32, primary []byte) {
		v := s.View()
		defer v.Close()
		z, _ := v.FindZone(name(apex))
		return z.Serial, bytes.Clone(v.ZoneSetting(name(apex), record.ZonePrimarySerial))
	}

	first, _ := serials()
	s.Must(zoneSet(apex, record.ZoneSecondary, "primaries"))
	wantRefused(t, s, "secondary zone", record.TouchOp(name(apex)))

	s.Must(zoneSet(apex, record.ZoneDNSSEC, "on"))
	last, primary := serials()
	want := binary.BigEndian.AppendUint32(nil, first)
	require.Equal(t, first+1, last)
	require.Equal(t, want, primary)

	soa := func(serial string) string {
		return "example.org. 3600 SOA ns.example.org. admin.example.org. " + serial + " 1 1 1 1"
	}

	load := wholeLoad(t, record.LoadID{7}, apex, soa("1"), "example.org. 3600 NS ns.example.org.")
	steps := []struct {
		rule string
		ops  []record.Op
	}{
		{rule: "renewed signatures", ops: []record.Op{record.TouchOp(name(apex))}},
		{rule: "transferred, with an earlier serial", ops: pulled(storetest.Add(t, soa("2"), "new.example.org. 60 A 192.0.2.1")...)},
		{rule: "transferred whole", ops: pulled(load...)},
		{rule: "signing has ended", ops: []record.Op{zoneSet(apex, record.ZoneDNSSEC)}},
		{rule: "transferred afterwards", ops: pulled(storetest.Add(t, soa("3"), "new.example.org. 60 A 192.0.2.1")...)},
	}

	for _, step := range steps {
		s.Must(step.ops...)
		serial, _ := serials()
		assert.Equal(t, last+1, serial, step.rule)
		last = serial
	}

	s.Must(zoneSet(apex, record.ZoneSecondary))
	_, primary = serials()
	assert.Nil(t, primary)
}

// Secondaries of the former primary may have the same serial with other signatures.
func TestSignedSecondaryBecomesPrimaryWithNewSerial(t *testing.T) {
	const apex = "example.org."
	tests := []struct {
		name     string
		level    uint16
		isSigned bool
		isAhead  bool
		increase uint32
	}{
		{name: "signed, with the serial of the primary", level: record.Level9, isSigned: true, increase: 1},
		{name: "signed, and already ahead", level: record.Level9, isSigned: true, isAhead: true, increase: 0},
		{name: "unsigned", level: record.Level9, increase: 0},
		{name: "below level 9", level: record.Level8, isSigned: true, increase: 0},
	}

	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			s := storetest.NewAt(t, tt.level)
			s.LoadText(exampleZone)
			if tt.isSigned {
				s.Must(zoneSet(apex, record.ZoneDNSSEC, "on"))
			}
			s.Must(zoneSet(apex, record.ZoneSecondary, "primaries"))
			if tt.isAhead {
				s.Must(record.TouchOp(name(apex)))
			}

			before := serialOfOwned(s)
			s.Must(zoneSet(apex, record.ZoneSecondary))

			assert.Equal(t, before+tt.increase, serialOfOwned(s))
		})
	}
}

// A signed zone with a POOL can be loaded into another cluster that does not have its keys. Its
// signatures are dropped, since that cluster could not renew them when an address changes.
func TestLoadOfSignedZoneWithPool(t *testing.T) {
	for _, level := range []uint16{5, 6} {
		from := storetest.NewAt(t, level)
		from.LoadText("$ORIGIN z.test.\n$TTL 60\n@ SOA ns admin 1 3600 600 86400 60\n@ NS ns\nns A 192.0.2.53\n" +
			"www POOL 192.0.2.1 192.0.2.2\n")
		from.Must(zoneSet("z.test.", record.ZoneDNSSEC, "on"))
		v := from.View()
		sets := slices.Collect(v.RRsets(zoneID(v, name("z.test.")), ""))
		v.Close()

		to := storetest.NewAt(t, level)
		load := record.LoadID{9}
		ops := []record.Op{record.BeginLoadOp(load, name("z.test."))}
		for _, set := range sets {
			if len(set.Data) > 0 {
				ops = append(ops, record.LoadAddOp(load, set.Name, set.Type, set.TTL, set.Data...))
			}
			if len(set.Sigs) > 0 {
				ops = append(ops, record.LoadAddOp(load, set.Name, record.TypeRRSIG, set.TTL, set.Sigs...))
			}
		}

		res := to.Apply(record.Change{Ops: append(ops, record.Op{Kind: record.OpLoadCommit, Load: load})})[0]
		if level < 6 {
			assert.Equal(t, record.Refused, res.Status, "level %d", level)
			continue
		}
		require.Equal(t, record.OK, res.Status, res.Reason)
		require.Contains(t, res.Reason, "remove its DS")

		w := to.View()
		for set := range w.RRsets(zoneID(w, name("z.test.")), "") {
			assert.Empty(t, set.Sigs, "%v %v comes from the old signer", set.Name, set.Type)
			assert.False(t, record.MadeBySigning(set.Type, set.Name.Equal(name("z.test."))), "%v %v comes from the old signer", set.Name,
				set.Type)
		}

		w.Close()
	}
}

func TestOpenLoadReusesOnlySignaturesOfUnchangedRRsets(t *testing.T) {
	s := openSigned(t)
	apex := name("example.org.")
	load := record.LoadID{9}
	s.Must(record.BeginLoadOp(load, apex))

	tests := []struct {
		rule, line string
		signatures int
	}{
		{rule: "the same RRset", line: "www.example.org. 300 A 192.0.2.10", signatures: 1},
		{rule: "other data", line: "ns1.example.org. 300 A 192.0.2.99", signatures: 0},
		{rule: "another TTL", line: "www.example.org. 60 AAAA 2001:db8::10", signatures: 0},
		{rule: "a new name", line: "new.example.org. 300 A 192.0.2.10", signatures: 0},
	}

	for _, tt := range tests {
		add := storetest.Op(t, record.OpLoadAdd, tt.line)
		add.Load = load
		const maxNames = 10
		s.Must(add, record.LoadAddOp(load, apex, record.TypeRRSIG, maxNames).WithFlags(record.OpSigner))

		v := s.View()
		content := v.Content(slices.Collect(v.OpenLoads())[0].ID)
		assert.Equal(t, tt.signatures, content.Get(add.Name.Key(), add.Type).SigCount(), tt.rule)

		v.Close()
	}
}

// The refused changes are proposed again, so a later one must not overtake them.
func TestEntryThatStartsSigningWithoutSignaturesLeavesTheZoneUnchanged(t *testing.T) {
	s := storetest.New(t)
	s.LoadText(exampleZone, childZone)
	changes := []struct {
		rule  string
		op    record.Op
		cause record.Cause
	}{
		{rule: "the start of signing", op: zoneSet("example.org.", record.ZoneDNSSEC, "on"), cause: record.CauseSigning},
		{
			rule:  "a later change of the zone",
			op:    storetest.Op(t, record.OpAdd, "new.example.org. 60 A 192.0.2.7"),
			cause: record.CauseSigning,
		},
		{rule: "a change of another zone", op: storetest.Op(t, record.OpAdd, "new.kid.example.org. 60 A 192.0.2.7"), cause: 0},
	}

	entry := store.Entry{Index: s.Applied() + 1, Term: 1}
	for _, tt := range changes {
		encoded, err := (&record.Change{Level: record.LatestLevel(), Ops: []record.Op{tt.op}}).AppendBinary(nil)
		require.NoError(t, err)
		entry.Changes = append(entry.Changes, encoded)
	}

	for i, res := range s.Store.Apply([]store.Entry{entry})[0] {
		tt := changes[i]
		assert.Equal(t, tt.cause, res.Cause, tt.rule)
		assert.Equal(t, tt.cause == 0, res.Status == record.OK, tt.rule)
	}
}

func TestSignedZonesAreCounted(t *testing.T) {
	s := storetest.New(t)
	s.LoadText(exampleZone, childZone)
	steps := []struct {
		rule string
		op   record.Op
		want int
	}{
		{rule: "signing starts", op: zoneSet("example.org.", record.ZoneDNSSEC, "on"), want: 1},
		{rule: "an unsigned zone is deleted", op: record.DeleteZoneOp(name("kid.example.org.")), want: 1},
		{rule: "the signed zone is deleted", op: record.DeleteZoneOp(name("example.org.")), want: 0},
		{rule: "it is undeleted", op: record.UndeleteZoneOp(name("example.org."), 0), want: 1},
	}

	for _, step := range steps {
		s.Must(step.op)
		assert.Equal(t, step.want, s.SignedZones(), step.rule)
	}
}
