package apply_test

import (
	"fmt"
	"slices"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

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
	makeSecondary := []record.Op{zoneSet(apex, record.ZoneSecondary, "primaries")}
	add := func(lines ...string) []record.Op { return storetest.Add(t, lines...) }
	remove := func(lines ...string) []record.Op { return storetest.Remove(t, lines...) }
	soa := func(serial string) string {
		return "example.org. 3600 SOA ns.example.org. admin.example.org. " + serial + " 1 1 1 1"
	}
	load := func(serial string) []record.Op {
		return wholeLoad(t, record.LoadID{7}, apex, soa(serial), "example.org. 3600 NS ns.example.org.")
	}

	newRecord := "new.example.org. 60 IN A 192.0.2.1"
	runOps(t, []opsRow{
		{rule: "a user adds a record", before: makeSecondary, ops: add(newRecord), status: record.Refused, cause: record.CauseRule},
		{
			rule:   "a user removes a name",
			before: makeSecondary,
			ops:    []record.Op{record.RemoveNameOp("", name("www.example.org."))},
			status: record.Refused,
			cause:  record.CauseRule,
		},
		{rule: "a user loads the zone", before: makeSecondary, ops: load("4000000"), status: record.Refused, cause: record.CauseRule},
		{
			rule:   "an UPDATE without effect",
			before: makeSecondary,
			ops:    []record.Op{record.RemoveNameOp("", name("none.example.org.")).WithFlags(record.OpUpdate)},
			status: record.Refused,
			cause:  record.CauseRule,
		},
		{
			rule:   "converted to a primary zone and changed in the same change",
			before: makeSecondary,
			ops:    slices.Concat([]record.Op{zoneSet(apex, record.ZoneSecondary)}, add(newRecord)),
			status: record.OK,
			has:    newRecord,
		},
		{rule: "its child zone is not affected", before: makeSecondary, ops: add("new.kid.example.org. 60 A 192.0.2.1"), status: record.OK},
		{
			rule:   "transferred, with the serial of the primary",
			before: makeSecondary,
			ops:    pulled(add(soa("4000000"), newRecord)...),
			status: record.OK,
			serial: 4000000,
			has:    newRecord,
		},
		{
			rule:   "transferred, regardless of the serial policy",
			before: slices.Concat(makeSecondary, []record.Op{zoneSet(apex, record.ZoneSerialPolicy, "unixtime")}),
			ops:    pulled(add(soa("4000000"), newRecord)...),
			status: record.OK,
			serial: 4000000,
		},
		{
			rule:   "transferred without a later serial",
			before: makeSecondary,
			ops:    pulled(add(soa("1"), newRecord)...),
			status: record.Refused,
			cause:  record.CauseSerial,
		},
		{
			rule:   "transferred without an SOA",
			before: makeSecondary,
			ops:    pulled(add(newRecord)...),
			status: record.Refused,
			cause:  record.CauseSerial,
		},
		{
			rule:   "a transfer removes a missing record",
			before: makeSecondary,
			ops:    slices.Concat(pulled(remove(newRecord)...), pulled(add(soa("4000000"))...)),
			status: record.Refused,
			cause:  record.CauseRule,
		},
		{
			rule:   "a transfer into a primary zone",
			ops:    pulled(add(soa("4000000"), newRecord)...),
			status: record.Refused,
			cause:  record.CauseRule,
		},
		{
			rule:   "a load uses the serial of the primary, even if it is earlier",
			before: makeSecondary,
			ops:    pulled(load("1")...),
			status: record.OK,
			serial: 1,
		},
		{rule: "a load into a primary zone", ops: pulled(load("4000000")...), status: record.Refused, cause: record.CauseRule},
		{rule: "it can be deleted", before: makeSecondary, ops: []record.Op{record.DeleteZoneOp(name(apex))}, status: record.OK},
	})
}

// Transferred content has the serials of its primary, which previous content may have had, too.
// Secondaries with such a serial transfer the whole zone.
func TestJournalOfTransferredContent(t *testing.T) {
	const apex = "z.test."
	soa := func(serial int) string { return fmt.Sprintf("z.test. 60 SOA a. b. %d 1 1 1 1", serial) }
	tests := []struct {
		name             string
		previous, loaded int
		from             uint32
		wantDiffs        bool
	}{
		{name: "from a serial that both contents had", previous: 100, loaded: 100, from: 100, wantDiffs: false},
		{name: "from a serial that only the new content had", previous: 100, loaded: 100, from: 101, wantDiffs: true},
		{name: "from the load, after the serial went back", previous: 200, loaded: 100, from: 100, wantDiffs: false},
		{name: "from a later transfer, after the serial went back", previous: 200, loaded: 100, from: 101, wantDiffs: false},
		{name: "from a load with a higher serial", previous: 50, loaded: 100, from: 100, wantDiffs: true},
		{name: "from before a load with a higher serial", previous: 50, loaded: 100, from: 50, wantDiffs: true},
	}

	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			s := storetest.New(t)
			s.LoadText(soa(tt.previous) + "\nz.test. 60 NS a.\nold.z.test. 60 A 192.0.2.1\n")
			s.Must(zoneSet(apex, record.ZoneSecondary, "primaries"))

			for _, change := range [][]record.Op{
				wholeLoad(t, record.LoadID{7}, apex, soa(tt.loaded), "z.test. 60 NS a.", "new.z.test. 60 A 192.0.2.1"),
				storetest.Add(t, soa(tt.loaded+1), "x.z.test. 60 A 192.0.2.1"),
				storetest.Add(t, soa(tt.loaded+2), "y.z.test. 60 A 192.0.2.1"),
			} {
				require.Equal(t, record.OK, s.Apply(record.Change{By: "primary 192.0.2.1", Ops: pulled(change...)})[0].Status)
			}

			v := s.View()
			defer v.Close()
			_, hasDiffs := v.Journal(name(apex), tt.from)
			assert.Equal(t, tt.wantDiffs, hasDiffs)
		})
	}
}

// The state of transfers is useless for other primaries.
func TestRefreshStateIsReset(t *testing.T) {
	s := storetest.New(t)
	s.LoadText(exampleZone)
	const apex = "example.org."

	refreshState := func() string {
		v := s.View()
		defer v.Close()
		return string(v.ZoneSetting(name(apex), record.ZoneRefresh))
	}

	s.Must(zoneSet(apex, record.ZoneSecondary, "a"), zoneSet(apex, record.ZoneRefresh, "x"))
	assert.Equal(t, "x", refreshState(), "set together with the primaries")

	s.Must(zoneSet(apex, record.ZoneSecondary, "b"))
	assert.Equal(t, "x", refreshState(), "with another list of primaries")

	s.Must(zoneSet(apex, record.ZoneSecondary))
	assert.Empty(t, refreshState(), "as a primary zone")
}

func TestOnlySecondaryZonesAreListed(t *testing.T) {
	s := storetest.New(t)
	s.LoadText(exampleZone)
	const apex = "example.org."
	listed := func() (zones []string) {
		v := s.View()
		defer v.Close()
		for z, primaries := range v.ZoneSettings(record.ZoneSecondary) {
			zones = append(zones, fmt.Sprintf("%v %s", z.Apex, primaries))
		}
		return zones
	}

	s.Must(zoneSet(apex, record.ZoneSecondary, "b"))
	s.Must(zoneSet(apex, record.ZoneSecondary))
	assert.Empty(t, listed())

	s.Must(zoneSet(apex, record.ZoneSecondary, "c"))
	assert.Equal(t, []string{"example.org. c"}, listed())
}
