package draft_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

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
			for _, c := range v.OwnershipsOf(name, set.Name, set.Type) {
				fmt.Fprintf(&b, "%v %x: owner %q, leased %v\n", set.Name, c.RData, c.Owner, c.Expires != 0)
			}
		}

		for set := range v.Annotations(name, "") {
			fmt.Fprintf(&b, "%v: disabled %x\n", set.Name, set.Annotation.Disabled)
		}
	}

	return b.String()
}

func TestLoadHasTheEffectOfItsChange(t *testing.T) {
	git := record.Writer{ID: "git"}.Op()
	removal := storetest.Op(t, record.OpRemove, automaticPTR)
	disable, err := record.AnnotateOp(reverseApex, removal.Name, record.TypePTR, 60, nil, removal.Data)
	require.NoError(t, err)

	tests := []struct {
		name string
		zone record.Name
		ops  []record.Op
	}{
		{name: "a lease ends", zone: apex, ops: storetest.Add(t, leasedRecord)},
		{name: "a lease in another zone ends", zone: reverseApex, ops: storetest.Add(t, leasedRecord)},
		{name: "a record gets an owner", zone: apex, ops: append(storetest.Add(t, "plain.zone.test. 60 A 192.0.2.4"), git)},
		{name: "a leased record gets an owner", zone: apex, ops: []record.Op{storetest.Op(t, record.OpReplaceRRset, leasedRecord), git}},
		{
			name: "a maintained DS record is removed",
			zone: apex,
			ops:  []record.Op{record.RemoveOp("", childApex, record.TypeDS, maintainedDS)},
		},
		{
			name: "a maintained DS record is replaced",
			zone: apex,
			ops:  []record.Op{storetest.Op(t, record.OpReplaceRRset, "child.zone.test. 60 DS 1 13 2 "+strings.Repeat("ab", 32))},
		},
		{name: "an automatic PTR record stays", zone: reverseApex, ops: nil},
		{name: "an automatic PTR record becomes manual", zone: reverseApex, ops: storetest.Add(t, automaticPTR)},
		{name: "an automatic PTR record is disabled", zone: reverseApex, ops: []record.Op{removal, disable}},
		{name: "an automatic PTR record is removed", zone: reverseApex, ops: []record.Op{removal}},
		{
			name: "the name of an automatic PTR record is removed",
			zone: reverseApex,
			ops:  []record.Op{record.RemoveNameOp("", removal.Name)},
		},
	}

	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			change := record.Change{Ops: slices.Concat(storetest.Add(t, "new."+tt.zone.String()+" 60 TXT x"), tt.ops)}
			direct := storeWithAttributes(t)
			direct.Must(change.Ops...)
			after := direct.View()
			defer after.Close()

			loaded := storeWithAttributes(t)
			before := loaded.View()
			defer before.Close()

			d, err := draft.OfChange(&change, tt.zone, before, after)
			require.NoError(t, err)
			res, whole, err := d.Commit(t.Context(), proposer{loaded})
			require.NoError(t, err)
			require.True(t, whole)
			require.Equal(t, record.OK, res.Status, res.Reason)

			v := loaded.View()
			defer v.Close()
			assert.Equal(t, withAttributes(after), withAttributes(v))
		})
	}
}

func TestNewTTLAdoptsNoRecordAtAnySize(t *testing.T) {
	const next = "plain 90 A 192.0.2.4\nplain 90 A 192.0.2.6\nleased 90 A 192.0.2.5\n"
	stateAfter := func(whole bool) string {
		s := storeWithAttributes(t)
		before := s.View()
		d, _ := draft.On(before, content(t, fmt.Sprintf(head, 1)+next), 0)
		before.Close()

		d.More = []record.Op{record.Writer{ID: "git"}.Op()}
		if whole {
			d.Diff = nil
		}
		res, _, err := d.Commit(t.Context(), proposer{s})
		require.NoError(t, err)
		require.Equal(t, record.OK, res.Status, res.Reason)

		after := s.View()
		defer after.Close()
		return withAttributes(after)
	}

	changed := stateAfter(false)
	loaded := stateAfter(true)

	assert.Equal(t, changed, loaded)
	assert.Equal(t, 1, strings.Count(loaded, `"git"`), "only the new record gets the owner")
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
	require.NoError(t, err)
	return s, res.Status
}

func TestOnlyNewRecordsAreCheckedAtAnySize(t *testing.T) {
	const conflict = "c 60 CNAME b.test.\nc 60 TXT t\n"
	const stored = conflict + "m 60 CNAME b.test.\nx.z 60 TXT t\n"
	tests := []struct {
		name, next string
		want       record.Status
	}{
		{name: "an unrelated record", next: stored + "a 60 A 192.0.2.1\n", want: record.OK},
		{name: "another TTL for the stored conflict", next: strings.ReplaceAll(conflict, "60", "90"), want: record.OK},
		{name: "a further record in the conflict", next: stored + "c 60 A 192.0.2.1\n", want: record.Refused},
		{name: "an address next to a CNAME", next: stored + "m 60 A 192.0.2.1\n", want: record.Refused},
		{name: "a second CNAME", next: stored + "m 60 CNAME a.test.\n", want: record.Refused},
		{name: "a DNAME above a name", next: stored + "z 60 DNAME b.test.\n", want: record.Refused},
	}

	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			_, changed := replaceAt(t, false, stored, tt.next)
			_, loaded := replaceAt(t, true, stored, tt.next)

			assert.Equal(t, tt.want, changed, "as a change")
			assert.Equal(t, tt.want, loaded, "as a load")
		})
	}
}

// A dump must load as it was, although its generated records are never a difference.
func TestOnlyLoadsServeListedAddressesOfUnresolvedAlias(t *testing.T) {
	for whole, want := range map[bool]string{false: "192.0.2.1", true: "192.0.2.2"} {
		s, _ := replaceAt(t, whole, "w 60 A 192.0.2.1\n", "w 60 A 192.0.2.2\n;$ w 60 ALIAS b.test.\n")
		assert.Equal(t, want, addressesOf(s, "w.zone.test"), "whole %v", whole)
	}
}

// Changes in the other order lead to these states, so their dumps must load.
func TestOnlyLoadsAcceptPoolsAtDelegationsInAnyOrder(t *testing.T) {
	tests := []struct{ name, first, second string }{
		{name: "a pool below a delegation", first: "sub 60 NS ns.test.\n", second: "w.sub 60 POOL 192.0.2.1\n"},
		{name: "a pool as a name server", first: "w 60 POOL 192.0.2.1\n", second: "sub 60 NS w\n"},
	}

	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			both := tt.first + tt.second

			_, changed := replaceAt(t, false, tt.first, both)
			_, reversed := replaceAt(t, false, tt.second, both)
			_, loaded := replaceAt(t, true, tt.first, both)

			assert.Equal(t, record.Refused, changed)
			assert.Equal(t, record.OK, reversed)
			assert.Equal(t, record.OK, loaded)
		})
	}
}
