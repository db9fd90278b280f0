package apply_test

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"slices"
	"strings"
	"testing"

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

// For secondaries, an entry has a single effect on a signed zone, without intermediate serials.
// Users see each change without the effects of signing.
func TestHistoryOfSignedZone(t *testing.T) {
	s := openSigned(t)
	apex := name("example.org.")
	v := s.View()
	z, _ := v.FindZone(apex)
	v.Close()
	s.Apply(
		record.Change{By: "ann", Ops: storetest.Add(t, "new.example.org. 60 A 192.0.2.7")},
		record.Change{By: "bob", Ops: storetest.Add(t, "new.example.org. 60 A 192.0.2.8")},
	)
	v = s.View()
	defer v.Close()
	diffs, ok := v.Journal(apex, z.Serial)
	if !ok {
		t.Fatal("no journal")
	}
	list := slices.Collect(diffs)
	if len(list) != 1 || list[0].From != z.Serial || list[0].To != z.Serial+2 {
		t.Fatalf("differences are %+v", list)
	}
	sets := list[0].Added
	if sets[0].Type != record.TypeSOA || len(sets[0].Sigs) != 1 || len(sets) != 3 ||
		sets[2].Type != record.TypeNSEC || len(sets[1].Data) != 2 || len(sets[1].Sigs) != 1 {
		t.Errorf("added is %+v", sets)
	}
	if _, ok := v.Journal(apex, z.Serial+1); ok {
		t.Error("a diff starts at a serial that was never visible")
	}
	for rule, history := range map[string][]store.Diff{
		"data":            slices.Collect(v.History(apex)),
		"with signatures": slices.Collect(v.SignedHistory(apex)),
	} {
		last := history[len(history)-2:]
		if last[0].By != "ann" || last[1].By != "bob" || last[1].To != z.Serial+2 {
			t.Errorf("%s: the history ends with %+v, want ann, then bob with the serial %d", rule, last, z.Serial+2)
		}
		signatures := 0
		for _, set := range last[1].Added {
			signatures += len(set.Sigs)
		}
		if want := map[string]int{"data": 0, "with signatures": 3}[rule]; signatures != want {
			t.Errorf("%s: %d signatures in the last change, want %d", rule, signatures, want)
		}
	}
}

// Renewed signatures do not affect a user who edits a zone on condition of its serial. Changes of
// data do.
func TestSerialOfSignedZone(t *testing.T) {
	s := openSigned(t)
	apex := name("example.org.")
	v := s.View()
	z, _ := v.FindZone(apex)
	v.Close()
	edit := record.Change{
		Pre: []record.Precondition{{Kind: record.PreSerialIs, Owner: apex, Serial: z.Serial}},
		Ops: storetest.Add(t, "new.example.org. 60 A 192.0.2.7"),
	}
	touch := record.Op{Kind: record.OpTouch, Owner: apex}
	s.Must(touch)
	s.Must(touch)
	if res := s.Apply(edit)[0]; res.Status != record.OK {
		t.Errorf("after renewed signatures: %s", res.Reason)
	}
	s.Must(touch)
	if res := s.Apply(edit)[0]; res.Cause != record.CauseSerial {
		t.Errorf("after a change: %v %s", res.Status, res.Reason)
	}
}

// Only the signer writes generated DNSSEC records.
func TestOpsOnSignedZone(t *testing.T) {
	s := openSigned(t)
	own := []byte{1, 1, 3, 13, 7, 7, 7}
	apex := name("example.org.")
	key := record.Op{
		Kind:  record.OpZoneSetting,
		Owner: apex,
		Type:  record.ZoneKey,
		Data:  [][]byte{record.AppendZoneKey(nil, own, []byte("sealed"))},
	}
	wantRefused(t, s, "only the signer may set it", key)
	key.Flags = record.OpSigner
	s.Must(key)
	at := func(kind record.OpKind, owner string, rt record.Type, data ...[]byte) record.Op {
		return record.Op{Kind: kind, Owner: name(owner), Type: rt, TTL: 60, Data: data}
	}
	s.Must(at(record.OpAdd, "example.org.", record.TypeDNSKEY, own))
	for _, tt := range []struct {
		rule, want string
		op         record.Op
	}{
		{
			"RRSIG by hand", "cannot change RRSIG records",
			at(record.OpAdd, "www.example.org.", record.TypeRRSIG, append([]byte{0, 1}, make([]byte, 30)...)),
		},
		{"NSEC taken away", "cannot change NSEC records", at(record.OpRemoveRRset, "www.example.org.", record.TypeNSEC)},
		{"a key of the cluster is removed", "signs example.org. with", at(record.OpRemove, "example.org.", record.TypeDNSKEY, own)},
		{"a key of the cluster is removed with its RRset", "signs it with", at(record.OpRemoveRRset, "example.org.", record.TypeDNSKEY)},
		{
			"a signature outside a signing change", "SIGN outside a signing change",
			record.Op{Kind: record.OpSign, Owner: name("www.example.org."), Type: record.TypeA},
		},
		{
			"the same by the flag", "not part of a signing change",
			record.Op{Kind: record.OpRemoveRRset, Flags: record.OpSigner, Owner: name("www.example.org."), Type: record.TypeNSEC},
		},
		{"made a catalog", "the cluster signs the zone", zoneSet("example.org.", record.ZoneCatalog, record.CatalogConsumer)},
	} {
		t.Run(tt.rule, func(t *testing.T) { wantRefused(t, s, tt.want, tt.op) })
	}
	s.Must(at(record.OpAdd, "example.org.", record.TypeDNSKEY, []byte{1, 1, 3, 13, 8})) // of another signer (RFC 8901)
	s.Must(at(record.OpRemove, "example.org.", record.TypeDNSKEY, []byte{1, 1, 3, 13, 8}))
	s.Apply(record.Change{Ops: []record.Op{at(record.OpRemoveName, "example.org.", 0)}})
	v := s.View()
	defer v.Close()
	z, _ := v.FindZone(apex)
	if set := v.Get(z.ID, apex.Key(), record.TypeDNSKEY); set == nil || !bytes.Equal(set.First(), own) {
		t.Errorf("the key is %x", set)
	}
	if err := storetest.CheckSigned(v, z); err != nil {
		t.Error(err)
	}
}

// After a load was signed while it was open, only the apex needs new signatures, whatever else its
// last change does.
func TestLoadSignedWhileOpen(t *testing.T) {
	s := openSigned(t)
	apex := name("example.org.")
	load := record.LoadID{9}
	ops := []record.Op{{Kind: record.OpLoadBegin, Owner: apex, Load: load}}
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
		ops = append(ops, record.Op{Kind: record.OpLoadAdd, Owner: apex, Type: rt, TTL: set.TTL, Data: set.Data, Load: load})
	}
	v.Close()
	s.Must(ops...)
	v = s.View()
	defer v.Close()
	open := slices.Collect(v.OpenLoads())
	if len(open) != 1 || open[0].Load != load || open[0].Records != 502 || !open[0].Signed {
		t.Fatalf("open are %+v", open)
	}
	s.Must(storetest.SignLoad(v, open[0])...)
	touched := record.Op{Kind: record.OpAdd, Owner: name("h7.example.org."), Type: record.TypeA, TTL: 60, Data: [][]byte{{192, 0, 2, 8}}}
	commit := record.Change{Ops: []record.Op{{Kind: record.OpLoadCommit, Owner: apex, Load: load}, touched}}
	encoded, err := commit.AppendBinary(nil)
	if err != nil {
		t.Fatal(err)
	}
	p, err := s.PreviewEntry([][]byte{encoded}, 0)
	if err != nil || len(p.Zones) != 1 || len(p.Zones[0].Touched) > 20 {
		t.Fatalf("previewed is %+v, %v", p, err)
	}
	if res := s.Apply(commit)[0]; res.Status != record.OK {
		t.Fatalf("the change has the status %v (%s), want OK", res.Status, res.Reason)
	}
	after := s.View()
	defer after.Close()
	z, _ = after.FindZone(apex)
	if err := storetest.CheckSigned(after, z); err != nil {
		t.Error(err)
	}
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
	ops := []record.Op{{Kind: record.OpLoadBegin, Owner: apex, Load: load}}
	for _, set := range sets {
		ops = append(ops, record.Op{Kind: record.OpLoadAdd, Owner: set.Owner, Type: set.Type, TTL: set.TTL, Data: set.Data, Load: load})
		if len(set.Sigs) > 0 {
			ops = append(ops, record.Op{
				Kind: record.OpLoadAdd, Owner: set.Owner, Type: record.TypeRRSIG, TTL: set.TTL, Data: set.Sigs, Load: load,
			})
		}
	}
	ops = append(ops, record.Op{
		Kind: record.OpLoadAdd, Owner: name("more.example.org."), Type: record.TypeA, TTL: 60, Data: [][]byte{{192, 0, 2, 9}}, Load: load,
	})
	s.Must(ops...)
	commit := record.Change{Ops: []record.Op{{Kind: record.OpLoadCommit, Owner: apex, Load: load}}}
	encoded, err := commit.AppendBinary(nil)
	if err != nil {
		t.Fatal(err)
	}
	p, err := s.PreviewEntry([][]byte{encoded}, 0)
	if err != nil || len(p.Zones) != 1 || p.Zones[0].Whole || len(p.Zones[0].Touched) != 2 {
		t.Fatalf("previewed is %+v, %v", p, err)
	}
	if res := s.Apply(commit)[0]; res.Status != record.OK || res.Reason == "" {
		t.Errorf("the commit has the status %v (%q), want OK with a note", res.Status, res.Reason)
	}
	v = s.View()
	defer v.Close()
	z, _ = v.FindZone(apex)
	if err := storetest.CheckSigned(v, z); err != nil {
		t.Error(err)
	}
}

// If signing has ended, a load that was signed while it was open does not add signatures that would
// not be renewed.
func TestSignedLoadAfterSigningEnded(t *testing.T) {
	s := openSigned(t)
	apex := name("example.org.")
	load := record.LoadID{9}
	ops := []record.Op{{Kind: record.OpLoadBegin, Owner: apex, Load: load}}
	for i, t := range []record.Type{record.TypeSOA, record.TypeNS} {
		ops = append(ops, record.Op{
			Kind: record.OpLoadAdd, Owner: apex, Type: t, TTL: 60, Data: apexData("example.org.", 9)[i : i+1], Load: load,
		})
	}
	s.Must(ops...)
	v := s.View()
	defer v.Close()
	for open := range v.OpenLoads() {
		s.Must(storetest.SignLoad(v, open)...)
	}
	s.Must(record.Op{Kind: record.OpZoneSetting, Owner: apex, Type: record.ZoneDNSSEC})
	res := s.Apply(record.Change{Ops: []record.Op{{Kind: record.OpLoadCommit, Owner: apex, Load: load}}})[0]
	if res.Status != record.Refused || !strings.Contains(res.Reason, "load it again") {
		t.Errorf(`the commit has the status %v (%q), want Refused with "load it again"`, res.Status, res.Reason)
	}
	after := s.View()
	defer after.Close()
	z, _ := after.FindZone(apex)
	if err := storetest.CheckSigned(after, z); err != nil {
		t.Error(err)
	}
}

// If a zone is deleted in the entry that ends its signing, it is also restored without signatures.
func TestDeletedWhenSigningEnds(t *testing.T) {
	s := openSigned(t)
	apex := name("example.org.")
	s.Apply(
		record.Change{Ops: []record.Op{{Kind: record.OpZoneSetting, Owner: apex, Type: record.ZoneDNSSEC}}},
		record.Change{Ops: []record.Op{{Kind: record.OpZoneDelete, Owner: apex}}},
	)
	s.Must(record.Op{Kind: record.OpZoneUndelete, Owner: apex})
	v := s.View()
	defer v.Close()
	z, _ := v.FindZone(apex)
	if err := storetest.CheckSigned(v, z); err != nil {
		t.Error(err)
	}
}

// signInView gives the A RRset of a name in a view a signature, which storetest.Sign does not.
func signInView(t *testing.T, s *storetest.Store, apex, owner record.Name, view string) {
	t.Helper()
	touch := record.Change{Ops: []record.Op{record.TouchOp(apex)}}
	encoded, err := touch.AppendBinary(nil)
	if err != nil {
		t.Fatal(err)
	}
	previewed, err := s.PreviewEntry([][]byte{encoded}, 0)
	if err != nil {
		t.Fatal(err)
	}

	op := record.SignOp(apex, owner, record.TypeView)
	op.Data = validator.SignInView(view, record.TypeA, [][]byte{append([]byte{0, byte(record.TypeA)}, make([]byte, 30)...)})
	signing := storetest.Sign(previewed)[0]
	signing.Ops = append(signing.Ops, op)
	signatures, err := signing.AppendBinary(nil)
	if err != nil {
		t.Fatal(err)
	}

	level := max(record.Level(encoded), record.Level(signatures))
	entry := store.Entry{Index: s.Current().Index + 1, Term: 1, Level: level, Changes: [][]byte{encoded, signatures}}
	for _, res := range record.FormatReasons(s.Store.Apply([]store.Entry{entry})[0]) {
		if res.Status == record.Refused {
			t.Fatalf("signing the view was refused: %s", res.Reason)
		}
	}
}

// A change that restores a zone and deletes it again leaves the retained version as it was.
func TestRetainedViewsKeepTheirSignatures(t *testing.T) {
	t.Parallel()
	apex := name("z.test.")
	www := name("www.z.test.")
	for _, tt := range []struct {
		rule        string
		level       uint16
		endsSigning bool // in the entry of the first deletion, so that a restore removes the signatures
		want        int
	}{
		{"a zone that stays signed", record.Level10, false, 1},
		{"a zone whose signing has ended", record.Level11, true, 1},
		{"below level 11, they are lost as on nodes of earlier releases", record.Level10, true, 0},
	} {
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
				versions := v.KeptOf(apex)
				if len(versions) != 1 {
					t.Fatalf("%d versions are retained, want 1", len(versions))
				}
				sets, _ := v.InView(versions[0].ID, www.Key(), "office", nil)
				if len(sets) != 1 {
					t.Fatalf("the retained view has %d RRsets, want 1", len(sets))
				}
				return sets[0].Set.SigCount()
			}

			var entry []record.Change
			if tt.endsSigning {
				entry = append(entry, record.Change{Ops: []record.Op{zoneSet("z.test.", record.ZoneDNSSEC)}})
			}
			s.Apply(append(entry, record.Change{Ops: []record.Op{record.DeleteZoneOp(apex)}})...)
			if got := retainedSignatures(); got != 1 {
				t.Fatalf("after the first deletion, the view has %d signatures, want 1", got)
			}

			s.Must(record.Op{Kind: record.OpZoneUndelete, Owner: apex}, record.DeleteZoneOp(apex))
			if got := retainedSignatures(); got != tt.want {
				t.Errorf("the view has %d signatures, want %d", got, tt.want)
			}
		})
	}
}

// A secondary zone that the cluster signs has its own serials, and stores that of its primary.
func TestSerialsOfSignedSecondary(t *testing.T) {
	const apex = "example.org."
	s := storetest.New(t)
	s.LoadText(exampleZone)
	is := func() (serial uint32, primary []byte) {
		v := s.View()
		defer v.Close()
		z, _ := v.FindZone(name(apex))
		return z.Serial, bytes.Clone(v.ZoneSetting(name(apex), record.ZonePrimarySerial))
	}
	first, _ := is()
	s.Must(zoneSet(apex, record.ZoneSecondary, "primaries"))
	wantRefused(t, s, "secondary zone", record.Op{Kind: record.OpTouch, Owner: name(apex)})
	s.Must(zoneSet(apex, record.ZoneDNSSEC, "on"))
	last, primary := is()
	if want := binary.BigEndian.AppendUint32(nil, first); last != first+1 || !bytes.Equal(primary, want) {
		t.Fatalf("signed: serial %d after %d, the stored one of the primary is %x", last, first, primary)
	}
	soa := func(serial string) string {
		return "example.org. 3600 SOA ns.example.org. admin.example.org. " + serial + " 1 1 1 1"
	}
	load := []record.Op{{Kind: record.OpLoadBegin, Owner: name(apex), Load: record.LoadID{7}}}
	for _, line := range []string{soa("1"), "example.org. 3600 NS ns.example.org."} {
		op := storetest.Op(t, record.OpLoadAdd, line)
		op.Load = record.LoadID{7}
		load = append(load, op)
	}
	load = append(load, record.Op{Kind: record.OpLoadCommit, Owner: name(apex), Load: record.LoadID{7}})
	for _, tt := range []struct {
		rule string
		ops  []record.Op
	}{
		{"renewed signatures", []record.Op{{Kind: record.OpTouch, Owner: name(apex)}}},
		{"transferred, with an earlier serial", pulled(storetest.Add(t, soa("2"), "new.example.org. 60 A 192.0.2.1")...)},
		{"transferred whole", pulled(load...)},
		{"signing has ended", []record.Op{zoneSet(apex, record.ZoneDNSSEC)}},
		{"transferred afterwards", pulled(storetest.Add(t, soa("3"), "new.example.org. 60 A 192.0.2.1")...)},
	} {
		s.Must(tt.ops...)
		if serial, _ := is(); serial != last+1 {
			t.Errorf("%s: serial %d after %d", tt.rule, serial, last)
		}
		last, _ = is()
	}
	s.Must(zoneSet(apex, record.ZoneSecondary))
	if _, primary := is(); primary != nil {
		t.Errorf("a primary zone still has %x", primary)
	}
}

// Secondaries of the former primary may have the same serial with other signatures.
func TestSignedSecondaryBecomesPrimaryWithNewSerial(t *testing.T) {
	const apex = "example.org."
	for _, tt := range []struct {
		level    uint16
		isSigned bool
		isAhead  bool
		increase uint32
	}{{record.Level9, true, false, 1}, {record.Level9, true, true, 0}, {record.Level9, false, false, 0}, {record.Level8, true, false, 0}} {
		s := storetest.NewAt(t, tt.level)
		s.LoadText(exampleZone)
		serial := func() uint32 {
			v := s.View()
			defer v.Close()
			z, _ := v.FindZone(name(apex))
			return z.Serial
		}
		if tt.isSigned {
			s.Must(zoneSet(apex, record.ZoneDNSSEC, "on"))
		}
		s.Must(zoneSet(apex, record.ZoneSecondary, "primaries"))
		if tt.isAhead {
			s.Must(record.Op{Kind: record.OpTouch, Owner: name(apex)})
		}
		want := serial() + tt.increase
		s.Must(zoneSet(apex, record.ZoneSecondary))
		if got := serial(); got != want {
			t.Errorf("%+v: serial %d, want %d", tt, got, want)
		}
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
		ops := []record.Op{{Kind: record.OpLoadBegin, Owner: name("z.test."), Load: load}}
		for _, set := range sets {
			for _, part := range []record.Op{{Type: set.Type, Data: set.Data}, {Type: record.TypeRRSIG, Data: set.Sigs}} {
				if len(part.Data) > 0 {
					part.Kind = record.OpLoadAdd
					part.Owner = set.Owner
					part.TTL = set.TTL
					part.Load = load
					ops = append(ops, part)
				}
			}
		}
		res := to.Apply(record.Change{Ops: append(ops, record.Op{Kind: record.OpLoadCommit, Load: load})})[0]
		if level < 6 {
			if res.Status != record.Refused {
				t.Errorf("level %d: %v", level, res)
			}
			continue
		}
		if res.Status != record.OK || !strings.Contains(res.Reason, "remove its DS") {
			t.Fatalf("got %v %q", res.Status, res.Reason)
		}
		w := to.View()
		for set := range w.RRsets(zoneID(w, name("z.test.")), "") {
			if len(set.Sigs) > 0 || record.MadeBySigning(set.Type, set.Owner.Equal(name("z.test."))) {
				t.Errorf("%v %v comes from the old signer", set.Owner, set.Type)
			}
		}
		w.Close()
	}
}

func TestOpenLoadReusesOnlySignaturesOfUnchangedRRsets(t *testing.T) {
	s := openSigned(t)
	apex := name("example.org.")
	load := record.LoadID{9}
	s.Must(record.BeginLoadOp(load, apex))

	for _, tt := range []struct {
		rule, line string
		signatures int
	}{
		{"the same RRset", "www.example.org. 300 A 192.0.2.10", 1},
		{"other data", "ns1.example.org. 300 A 192.0.2.99", 0},
		{"another TTL", "www.example.org. 60 AAAA 2001:db8::10", 0},
		{"a new name", "new.example.org. 300 A 192.0.2.10", 0},
	} {
		add := storetest.Op(t, record.OpLoadAdd, tt.line)
		add.Load = load
		const maxNames = 10
		s.Must(add, record.LoadAddOp(load, apex, record.TypeRRSIG, maxNames).WithFlags(record.OpSigner))

		v := s.View()
		content := v.Content(slices.Collect(v.OpenLoads())[0].ID)
		if got := content.Get(add.Owner.Key(), add.Type).SigCount(); got != tt.signatures {
			t.Errorf("%s: %d signatures, want %d", tt.rule, got, tt.signatures)
		}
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
		{"the start of signing", zoneSet("example.org.", record.ZoneDNSSEC, "on"), record.CauseSigning},
		{"a later change of the zone", storetest.Op(t, record.OpAdd, "new.example.org. 60 A 192.0.2.7"), record.CauseSigning},
		{"a change of another zone", storetest.Op(t, record.OpAdd, "new.kid.example.org. 60 A 192.0.2.7"), 0},
	}

	entry := store.Entry{Index: s.Applied() + 1, Term: 1}
	for _, tt := range changes {
		encoded, err := (&record.Change{Level: record.LatestLevel(), Ops: []record.Op{tt.op}}).AppendBinary(nil)
		if err != nil {
			t.Fatal(err)
		}
		entry.Changes = append(entry.Changes, encoded)
	}

	for i, res := range s.Store.Apply([]store.Entry{entry})[0] {
		if tt := changes[i]; res.Cause != tt.cause || (res.Status == record.OK) != (tt.cause == 0) {
			t.Errorf("%s: got %v with cause %d, want cause %d", tt.rule, res.Status, res.Cause, tt.cause)
		}
	}
}

func TestSignedZonesAreCounted(t *testing.T) {
	s := storetest.New(t)
	s.LoadText(exampleZone, childZone)
	for _, step := range []struct {
		rule string
		op   record.Op
		want int
	}{
		{"signing starts", zoneSet("example.org.", record.ZoneDNSSEC, "on"), 1},
		{"an unsigned zone is deleted", record.Op{Kind: record.OpZoneDelete, Owner: name("kid.example.org.")}, 1},
		{"the signed zone is deleted", record.Op{Kind: record.OpZoneDelete, Owner: name("example.org.")}, 0},
		{"it is undeleted", record.Op{Kind: record.OpZoneUndelete, Owner: name("example.org.")}, 1},
	} {
		s.Must(step.op)
		if got := s.SignedZones(); got != step.want {
			t.Errorf("%s: %d signed zones, want %d", step.rule, got, step.want)
		}
	}
}
