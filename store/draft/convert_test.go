package draft_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/draft"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/storetest"
)

var reverseApex = record.MustName("2.0.192.in-addr.arpa")

const (
	leasedRecord = "leased.zone.test. 60 A 192.0.2.5"
	automaticPTR = "5.2.0.192.in-addr.arpa. 60 PTR leased.zone.test."
)

var (
	childApex    = record.MustName("child.zone.test")
	childKey     = []byte{1, 1, 3, 13, 7, 7, 7}
	maintainedDS = record.DSOf(childApex, childKey, record.DigestSHA256)
)

// storeWithAttributes returns a store with an unowned, a leased, an automatic and a maintained record.
func storeWithAttributes(t *testing.T) *storetest.Store {
	t.Helper()
	s := storetest.New(t)
	zone := fmt.Sprintf(head, 1)
	s.LoadText(zone+"plain.zone.test. 60 A 192.0.2.4\n", strings.ReplaceAll(zone, "zone.test.", reverseApex.String()))
	s.Must(record.SetZoneSettingOp(reverseApex, record.ZoneReverse, []byte(record.ReverseAuto)))
	s.Must(storetest.Op(t, record.OpAdd, leasedRecord), record.Writer{Lease: 3600}.Op())
	s.Must(storetest.Op(t, record.OpAdd, automaticPTR), record.Writer{ID: record.OwnerReverse}.Op())

	s.Must(storetest.Add(t, "child.zone.test. 60 NS ns.test.")...)
	s.LoadText(strings.ReplaceAll(zone, "zone.test.", childApex.String()))
	s.Must(record.SetZoneSettingOp(childApex, record.ZoneDNSSEC, []byte("on")))
	s.Must(record.SetZoneSettingOp(childApex, record.ZoneKey, record.AppendZoneKey(nil, childKey, []byte{1})).WithFlags(record.OpSigner))
	s.Must(record.AddOp(apex, childApex, record.TypeDS, 60, maintainedDS))
	return s
}

// withAttributes returns the records and attributes of the zones of storeWithAttributes.
func withAttributes(v *store.View) string {
	var b strings.Builder
	for _, name := range []record.Name{apex, reverseApex} {
		zone, _ := record.ZoneAt(v, name)
		b.WriteString(dump(v.RRsets(zone.ID, "")))
		for set := range v.RRsets(zone.ID, "") {
			for _, c := range v.ClaimsOf(name, set.Owner, set.Type) {
				fmt.Fprintf(&b, "%v %x: owner %q, leased %v\n", set.Owner, c.RData, c.Owner, c.Expires != 0)
			}
		}
		for set := range v.Notes(name, "") {
			fmt.Fprintf(&b, "%v: disabled %x\n", set.Owner, set.Note.Disabled)
		}
	}
	return b.String()
}

func TestLoadHasTheEffectOfItsChange(t *testing.T) {
	git := record.Writer{ID: "git"}.Op()
	removal := storetest.Op(t, record.OpRemove, automaticPTR)
	disable, err := record.NoteOp(reverseApex, removal.Owner, record.TypePTR, 60, nil, removal.Data)
	must(t, err)

	for _, tt := range []struct {
		name string
		zone record.Name
		ops  []record.Op
	}{
		{"a lease ends", apex, storetest.Add(t, leasedRecord)},
		{"a lease in another zone ends", reverseApex, storetest.Add(t, leasedRecord)},
		{"a record gets an owner", apex, append(storetest.Add(t, "plain.zone.test. 60 A 192.0.2.4"), git)},
		{"a leased record gets an owner", apex, []record.Op{storetest.Op(t, record.OpReplaceRRset, leasedRecord), git}},
		{"a maintained DS record is removed", apex, []record.Op{record.RemoveOp("", childApex, record.TypeDS, maintainedDS)}},
		{
			"a maintained DS record is replaced", apex,
			[]record.Op{storetest.Op(t, record.OpReplaceRRset, "child.zone.test. 60 DS 1 13 2 "+strings.Repeat("ab", 32))},
		},
		{"an automatic PTR record stays", reverseApex, nil},
		{"an automatic PTR record becomes manual", reverseApex, storetest.Add(t, automaticPTR)},
		{"an automatic PTR record is disabled", reverseApex, []record.Op{removal, disable}},
		{"an automatic PTR record is removed", reverseApex, []record.Op{removal}},
		{"the name of an automatic PTR record is removed", reverseApex, []record.Op{{Kind: record.OpRemoveName, Owner: removal.Owner}}},
	} {
		t.Run(tt.name, func(t *testing.T) {
			change := record.Change{Ops: slices.Concat(storetest.Add(t, "new."+tt.zone.String()+" 60 TXT x"), tt.ops)}
			direct := storeWithAttributes(t)
			direct.Must(change.Ops...)
			after := direct.View()
			defer after.Close()

			loaded := storeWithAttributes(t)
			before := loaded.View()
			defer before.Close()
			d, err := draft.OfChange(&change, tt.zone, before, after, record.LatestLevel())
			must(t, err)
			if res, whole, err := d.Commit(t.Context(), proposer{loaded}); err != nil || !whole || res.Status != record.OK {
				t.Fatalf("Commit = %+v, %v, %v; want a successful load", res, whole, err)
			}

			v := loaded.View()
			defer v.Close()
			if got, want := withAttributes(v), withAttributes(after); got != want {
				t.Errorf("the load results in\n%swant\n%s", got, want)
			}
		})
	}
}

func TestNewTTLAdoptsNoRecordAtAnySize(t *testing.T) {
	const next = "plain 90 A 192.0.2.4\nplain 90 A 192.0.2.6\nleased 90 A 192.0.2.5\n"
	states := map[bool]string{}
	for _, whole := range []bool{false, true} {
		s := storeWithAttributes(t)
		before := s.View()
		d, _ := draft.On(before, content(t, fmt.Sprintf(head, 1)+next), 0)
		before.Close()

		d.More = []record.Op{record.Writer{ID: "git"}.Op()}
		if whole {
			d.Diff = nil
		}
		if res, _, err := d.Commit(t.Context(), proposer{s}); err != nil || res.Status != record.OK {
			t.Fatalf("Commit = %+v, %v; want OK", res, err)
		}

		after := s.View()
		states[whole] = withAttributes(after)
		after.Close()
	}

	if states[false] != states[true] || strings.Count(states[true], `"git"`) != 1 {
		t.Errorf("the change results in\n%sand the load in\n%swant an owner only for the new record", states[false], states[true])
	}
}

// replaceAt replaces the stored records of a zone by a change or a load, and returns its status.
func replaceAt(t *testing.T, whole bool, stored, next string) (*storetest.Store, record.Status) {
	t.Helper()
	zone := "$ORIGIN zone.test.\n" + fmt.Sprintf(head, 1)
	s := storetest.New(t)
	s.LoadText(zone + stored)
	v := s.View()
	defer v.Close()

	d, _ := draft.On(v, content(t, zone+next), 0)
	if whole {
		d.Diff = nil
	}
	res, _, err := d.Commit(t.Context(), proposer{s})
	must(t, err)
	return s, res.Status
}

func TestOnlyNewRecordsAreCheckedAtAnySize(t *testing.T) {
	const conflict = "c 60 CNAME b.test.\nc 60 TXT t\n"
	const stored = conflict + "m 60 CNAME b.test.\nx.z 60 TXT t\n"
	for next, want := range map[string]record.Status{
		stored + "a 60 A 192.0.2.1\n":            record.OK,
		strings.ReplaceAll(conflict, "60", "90"): record.OK,
		stored + "c 60 A 192.0.2.1\n":            record.Refused,
		stored + "m 60 A 192.0.2.1\n":            record.Refused,
		stored + "m 60 CNAME a.test.\n":          record.Refused,
		stored + "z 60 DNAME b.test.\n":          record.Refused,
	} {
		for _, whole := range []bool{false, true} {
			if _, got := replaceAt(t, whole, stored, next); got != want {
				t.Errorf("%q, whole %v: got %v, want %v", next, whole, got, want)
			}
		}
	}
}

// A dump must load as it was, although its generated records are never a difference.
func TestOnlyLoadsServeListedAddressesOfUnresolvedAlias(t *testing.T) {
	for whole, want := range map[bool]string{false: "192.0.2.1", true: "192.0.2.2"} {
		s, _ := replaceAt(t, whole, "w 60 A 192.0.2.1\n", "w 60 A 192.0.2.2\n;$ w 60 ALIAS b.test.\n")
		if got := addressesOf(s, "w.zone.test"); got != want {
			t.Errorf("whole %v: got %q, want %q", whole, got, want)
		}
	}
}

// Changes in the other order lead to these states, so their dumps must load.
func TestOnlyLoadsAcceptPoolsAtDelegationsInAnyOrder(t *testing.T) {
	for _, pair := range [][2]string{
		{"sub 60 NS ns.test.\n", "w.sub 60 POOL 192.0.2.1\n"},
		{"w 60 POOL 192.0.2.1\n", "sub 60 NS w\n"},
	} {
		both := pair[0] + pair[1]
		_, changed := replaceAt(t, false, pair[0], both)
		_, reversed := replaceAt(t, false, pair[1], both)
		_, loaded := replaceAt(t, true, pair[0], both)
		if changed != record.Refused || reversed != record.OK || loaded != record.OK {
			t.Errorf("%q: change %v, other order %v, load %v; want only the first refused", both, changed, reversed, loaded)
		}
	}
}

func TestLoadWarnsIfItsLevelKeepsRemovedRecords(t *testing.T) {
	change := record.Change{Ops: storetest.Remove(t, automaticPTR)}
	direct := storeWithAttributes(t)
	direct.Must(change.Ops...)
	after := direct.View()
	defer after.Close()

	loaded := storeWithAttributes(t)
	before := loaded.View()
	defer before.Close()
	d, err := draft.OfChange(&change, reverseApex, before, after, record.Level11)
	must(t, err)
	if res, _, err := d.Commit(t.Context(), proposer{loaded}); err != nil || !strings.Contains(res.Reason, "PTR were kept") {
		t.Errorf("Commit = %+v, %v; want a warning", res, err)
	}
}
