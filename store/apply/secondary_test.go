package apply_test

import (
	"fmt"
	"testing"

	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/storetest"
)

func pulled(ops ...record.Op) []record.Op {
	for i := range ops {
		ops[i].Flags |= record.OpTransferred
	}
	return ops
}

func TestSecondaryZones(t *testing.T) {
	const apex = "example.org."
	turn := []record.Op{zoneSet(apex, record.ZoneSecondary, "primaries")}
	add := func(lines ...string) []record.Op { return storetest.Add(t, lines...) }
	remove := func(lines ...string) []record.Op { return storetest.Remove(t, lines...) }
	soa := func(serial string) string {
		return "example.org. 3600 SOA ns.example.org. admin.example.org. " + serial + " 1 1 1 1"
	}
	join := func(lists ...[]record.Op) (out []record.Op) {
		for _, l := range lists {
			out = append(out, l...)
		}
		return out
	}
	load := func(serial string) []record.Op {
		id := record.LoadID{7}
		ops := []record.Op{{Kind: record.OpLoadBegin, Owner: name(apex), Load: id}}
		for _, line := range []string{soa(serial), "example.org. 3600 NS ns.example.org."} {
			op := storetest.Op(t, record.OpLoadAdd, line)
			op.Load = id
			ops = append(ops, op)
		}
		return append(ops, record.Op{Kind: record.OpLoadCommit, Owner: name(apex), Load: id})
	}
	new1 := "new.example.org. 60 IN A 192.0.2.1"
	runOps(t, []opsRow{
		{rule: "a user adds a record", before: turn, ops: add(new1), status: record.Refused, cause: record.CauseRule},
		{
			rule: "a user removes a name", before: turn, ops: []record.Op{{Kind: record.OpRemoveName, Owner: name("www.example.org.")}},
			status: record.Refused, cause: record.CauseRule,
		},
		{rule: "a user loads the zone", before: turn, ops: load("4000000"), status: record.Refused, cause: record.CauseRule},
		{
			rule: "an UPDATE without effect", before: turn,
			ops:    []record.Op{{Kind: record.OpRemoveName, Flags: record.OpUpdate, Owner: name("none.example.org.")}},
			status: record.Refused, cause: record.CauseRule,
		},
		{
			rule: "converted to a primary zone and changed in the same change", before: turn,
			ops: join([]record.Op{zoneSet(apex, record.ZoneSecondary)}, add(new1)), status: record.OK, has: new1,
		},
		{rule: "its child zone is not affected", before: turn, ops: add("new.kid.example.org. 60 A 192.0.2.1"), status: record.OK},
		{
			rule: "transferred, with the serial of the primary", before: turn,
			ops: pulled(add(soa("4000000"), new1)...), status: record.OK, serial: 4000000, has: new1,
		},
		{
			rule:   "transferred, regardless of the serial policy",
			before: join(turn, []record.Op{zoneSet(apex, record.ZoneSerialPolicy, "unixtime")}),
			ops:    pulled(add(soa("4000000"), new1)...), status: record.OK, serial: 4000000,
		},
		{
			rule: "transferred without a later serial", before: turn, ops: pulled(add(soa("1"), new1)...),
			status: record.Refused, cause: record.CauseSerial,
		},
		{rule: "transferred without an SOA", before: turn, ops: pulled(add(new1)...), status: record.Refused, cause: record.CauseSerial},
		{
			rule: "a transfer removes a missing record", before: turn,
			ops: join(pulled(remove(new1)...), pulled(add(soa("4000000"))...)), status: record.Refused, cause: record.CauseRule,
		},
		{
			rule: "a transfer into a primary zone", ops: pulled(add(soa("4000000"), new1)...),
			status: record.Refused, cause: record.CauseRule,
		},
		{
			rule: "a load uses the serial of the primary, even if it is earlier", before: turn,
			ops: pulled(load("1")...), status: record.OK, serial: 1,
		},
		{rule: "a load into a primary zone", ops: pulled(load("4000000")...), status: record.Refused, cause: record.CauseRule},
		{rule: "it can be deleted", before: turn, ops: []record.Op{{Kind: record.OpZoneDelete, Owner: name(apex)}}, status: record.OK},
	})
}

// Transferred content has the serials of its primary, which previous content may have had, too.
// Secondaries with such a serial transfer the whole zone.
func TestJournalOfTransferredContent(t *testing.T) {
	const apex = "z.test."
	soa := func(serial int) string { return fmt.Sprintf("z.test. 60 SOA a. b. %d 1 1 1 1", serial) }
	for _, tt := range []struct {
		was, loaded int
		from        uint32
		ok          bool
	}{
		{100, 100, 100, false},
		{100, 100, 101, true}, // the final serial is 102
		{200, 100, 100, false},
		{200, 100, 101, false},
		{50, 100, 100, true},
		{50, 100, 50, true}, // the load has a diff
	} {
		s := storetest.New(t)
		s.LoadText(soa(tt.was) + "\nz.test. 60 NS a.\nold.z.test. 60 A 192.0.2.1\n")
		s.Must(zoneSet(apex, record.ZoneSecondary, "primaries"))
		id := record.LoadID{7}
		ops := []record.Op{{Kind: record.OpLoadBegin, Owner: name(apex), Load: id}}
		for _, line := range []string{soa(tt.loaded), "z.test. 60 NS a.", "new.z.test. 60 A 192.0.2.1"} {
			op := storetest.Op(t, record.OpLoadAdd, line)
			op.Load = id
			ops = append(ops, op)
		}
		ops = append(ops, record.Op{Kind: record.OpLoadCommit, Owner: name(apex), Load: id})
		for _, change := range [][]record.Op{
			ops,
			storetest.Add(t, soa(tt.loaded+1), "x.z.test. 60 A 192.0.2.1"),
			storetest.Add(t, soa(tt.loaded+2), "y.z.test. 60 A 192.0.2.1"),
		} {
			if res := s.Apply(record.Change{By: "primary 192.0.2.1", Ops: pulled(change...)})[0]; res.Status != record.OK {
				t.Fatalf("the change returned %+v, want OK", res)
			}
		}
		v := s.View()
		if _, ok := v.Journal(name(apex), tt.from); ok != tt.ok {
			t.Errorf("serial %d, then %d and two more transfers: there are diffs from %d: %t", tt.was, tt.loaded, tt.from, ok)
		}
		v.Close()
	}
}

// The state of transfers is useless for other primaries.
func TestRefreshStateIsReset(t *testing.T) {
	s := storetest.New(t)
	s.LoadText(exampleZone)
	const apex = "example.org."
	state := func() string {
		v := s.View()
		defer v.Close()
		return string(v.ZoneSetting(name(apex), record.ZoneRefresh))
	}
	s.Must(zoneSet(apex, record.ZoneSecondary, "a"), zoneSet(apex, record.ZoneRefresh, "x"))
	if state() != "x" {
		t.Error("set together with the primaries: it is reset")
	}
	s.Must(zoneSet(apex, record.ZoneSecondary, "b"))
	if state() != "x" {
		t.Error("reset by another list of primaries")
	}
	s.Must(zoneSet(apex, record.ZoneSecondary))
	if state() != "" {
		t.Error("kept by a zone that is primary")
	}
	v := s.View()
	defer v.Close()
	for z := range v.ZoneSettings(record.ZoneSecondary) {
		t.Errorf("%v is listed as secondary", z.Apex)
	}
	s.Must(zoneSet(apex, record.ZoneSecondary, "c"))
	w := s.View()
	defer w.Close()
	n := 0
	for z, value := range w.ZoneSettings(record.ZoneSecondary) {
		n++
		if !z.Apex.Equal(name(apex)) || string(value) != "c" {
			t.Errorf("listed: %v %q", z, value)
		}
	}
	if n != 1 {
		t.Errorf("%d zones are listed", n)
	}
}
