package apply_test

import (
	"fmt"
	"testing"

	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/storetest"
)

const (
	followedApex = "z.test."
	oldMX        = "mail.z.test. 60 MX 1 old.test."
	newMX        = "mail.z.test. 60 MX 1 new.test."
)

// followedZone is a store with a secondary zone that starts with oldMX at serial 10.
type followedZone struct {
	*storetest.Store
	t *testing.T
}

func newFollowedZone(t *testing.T, level uint16) followedZone {
	z := followedZone{storetest.NewAt(t, level), t}
	z.create()
	z.transfer(10, oldMX)
	return z
}

func followedSOA(serial int) string { return fmt.Sprintf("z.test. 60 SOA a. b. %d 1 1 1 1", serial) }

func (z followedZone) create() {
	placeholder := [][]byte{[]byte(record.PlaceholderSOA), []byte(record.Root)}
	z.Must(record.CreateZoneOp(name(followedApex), 0, placeholder), zoneSet(followedApex, record.ZoneSecondary, "primaries"))
}

func (z followedZone) recreate() {
	z.Must(record.DeleteZoneOp(name(followedApex)))
	z.create()
}

func (z followedZone) set(n record.ZoneSetting, value ...string) {
	z.Must(zoneSet(followedApex, n, value...))
}

// transfer replaces the zone, like an AXFR.
func (z followedZone) transfer(serial int, line string) {
	id := record.LoadID{7}
	ops := []record.Op{{Kind: record.OpLoadBegin, Name: name(followedApex), Load: id}}
	for _, line := range []string{followedSOA(serial), "z.test. 60 NS a.", line} {
		op := storetest.Op(z.t, record.OpLoadAdd, line)
		op.Load = id
		ops = append(ops, op)
	}
	z.Must(pulled(append(ops, record.Op{Kind: record.OpLoadCommit, Name: name(followedApex), Load: id})...)...)
}

// advance only changes the serial, like an IXFR.
func (z followedZone) advance(serial int) {
	z.Must(pulled(storetest.Add(z.t, followedSOA(serial))...)...)
}

// usedSerial returns the value of record.ZoneUsedSerial, or 0.
func (z followedZone) usedSerial() uint32 {
	view := z.View()
	defer view.Close()
	used, _ := record.UsedSerial(view.ZoneSetting(name(followedApex), record.ZoneUsedSerial), 0)
	return used
}

func TestUsedSerialIsRecordedUntilTheZoneHasALaterOne(t *testing.T) {
	for _, tt := range []struct {
		rule  string
		steps func(z followedZone)
		want  uint32
	}{
		{"a later serial", func(z followedZone) { z.transfer(11, newMX) }, 0},
		{"the same records", func(z followedZone) { z.transfer(10, oldMX) }, 0},
		{"another TTL and case", func(z followedZone) { z.transfer(10, "MAIL.z.test. 900 MX 1 OLD.test.") }, 0},
		{"other records under the same serial", func(z followedZone) { z.transfer(10, newMX) }, 10},
		{"the same transfer twice", func(z followedZone) { z.transfer(10, newMX); z.transfer(10, newMX) }, 10},
		{"an earlier serial", func(z followedZone) { z.transfer(5, newMX) }, 10},
		{"two earlier serials", func(z followedZone) { z.transfer(5, newMX); z.transfer(3, newMX) }, 10},
		{"the primary reaches the serial", func(z followedZone) { z.transfer(5, newMX); z.advance(10) }, 10},
		{"an IXFR passes it", func(z followedZone) { z.transfer(5, newMX); z.advance(11) }, 0},
		{"an AXFR passes it", func(z followedZone) { z.transfer(5, newMX); z.transfer(11, newMX) }, 0},
		{"a promotion", func(z followedZone) { z.transfer(5, newMX); z.set(record.ZoneSecondary) }, 10},
		{"removed by a user", func(z followedZone) { z.transfer(5, newMX); z.set(record.ZoneUsedSerial); z.transfer(6, oldMX) }, 0},
		{"created again with the same records", func(z followedZone) { z.recreate(); z.transfer(10, oldMX) }, 0},
		{"created again with the next serial", func(z followedZone) { z.recreate(); z.transfer(11, newMX) }, 0},
		{"created again with other records", func(z followedZone) { z.recreate(); z.transfer(10, newMX) }, 10},
		{"created again after an earlier serial", func(z followedZone) { z.transfer(5, newMX); z.recreate(); z.transfer(7, newMX) }, 10},
	} {
		t.Run(tt.rule, func(t *testing.T) {
			z := newFollowedZone(t, record.LatestLevel())
			tt.steps(z)
			if got := z.usedSerial(); got != tt.want {
				t.Errorf("the used serial is %d, want %d", got, tt.want)
			}
		})
	}
}

func TestUsedSerialNeedsItsFeatureLevel(t *testing.T) {
	z := newFollowedZone(t, record.UsedSerialLevel-1)
	z.transfer(5, newMX)
	if got := z.usedSerial(); got != 0 {
		t.Errorf("the used serial is %d, want none", got)
	}
}

func TestShortJournalHasNoDiffsFromAUsedSerial(t *testing.T) {
	for kind, step := range map[string]func(z followedZone, serial int){
		"IXFR": followedZone.advance,
		"AXFR": func(z followedZone, serial int) { z.transfer(serial, newMX) },
	} {
		z := newFollowedZone(t, record.LatestLevel())
		z.set(record.ZoneJournal, string(record.JournalBounds{Count: 3}.Append(nil)))
		z.transfer(5, newMX)
		for serial := 6; serial <= 12; serial++ {
			step(z, serial)
		}

		view := z.View()
		for from, want := range map[uint32]bool{9: false, 10: false, 11: true} {
			if _, got := view.Journal(name(followedApex), from); got != want {
				t.Errorf("%s: there are diffs from serial %d: %v, want %v", kind, from, got, want)
			}
		}
		view.Close()
	}
}

func TestDiffsResumeFarBelowAUsedSerial(t *testing.T) {
	z := newFollowedZone(t, record.LatestLevel())
	z.set(record.ZoneJournal, string(record.JournalBounds{Count: 1}.Append(nil)))
	z.advance(2026010100)
	z.transfer(1, newMX)
	z.advance(2)

	view := z.View()
	defer view.Close()
	if _, ok := view.Journal(name(followedApex), 1); !ok {
		t.Error("there are no diffs from serial 1")
	}
}
