package restore

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/checkpoint/backup"
	"github.com/eider-dns/eider/cluster/procedures/restore/statediff"
	"github.com/eider-dns/eider/cluster/zones/zoneconfig"
	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/storetest"
	"github.com/eider-dns/eider/zonefile"
)

var apex = record.MustName("example.org.")

const zoneText = `$ORIGIN example.org.
@ 300 SOA ns.test. admin.test. 100 1 1 1 1
@ 300 NS ns.test.
www 300 CNAME example.org.
`

// openBackup returns a Restorer for a backup of zoneText, which was made after some ops.
func openBackup(t *testing.T, ops ...record.Op) *Restorer {
	t.Helper()
	st := storetest.New(t)
	st.LoadText(zoneText)
	if len(ops) > 0 {
		change := record.Change{Ops: ops}
		res := st.Apply(change)[0]
		require.Equal(t, record.OK, res.Status, "filling the backup failed: %s", res.Reason)
	}
	r := newRestorer(&backup.File{Store: st.Store})
	t.Cleanup(r.view.Close)
	return r
}

func settingOps(t *testing.T, text string) []record.Op {
	t.Helper()
	if text == "" {
		return nil
	}
	ops, err := zoneconfig.ParseSettings(apex, strings.Fields(text))
	require.NoError(t, err)
	return ops
}

func TestDeletedZoneIsSelectedOnlyByName(t *testing.T) {
	r := openBackup(t, record.Op{Kind: record.OpZoneDelete, Name: apex})
	r.SelectAll()
	assert.Empty(t, r.zones)
	err := errors.Join(r.Select(apex), r.Select(record.MustName("EXAMPLE.org.")))
	require.NoError(t, err)
	assert.Len(t, r.zones, 1)
}

func TestUnknownZoneSuggestsSimilarNames(t *testing.T) {
	r := openBackup(t)
	for name, want := range map[string]string{
		"example.com.":         "similar names: example.org.",
		"a.b.c.d.example.org.": "similar names: example.org.",
		"other.test.":          "no similar name among its 1 zone",
	} {
		err := r.Select(record.MustName(name))
		assert.True(t, strings.HasSuffix(fmt.Sprint(err), want), "%s: got %v, want %q", name, err, want)
	}
}

func TestCopyIsIndependentOfItsOriginal(t *testing.T) {
	r := openBackup(t, settingOps(t, "primaries=192.0.2.1")...)
	require.NoError(t, r.Select(apex))
	r.Rename(record.MustName("copy.test."))
	var text []byte
	for set := range r.zoneContent(r.zones[0]) {
		text = zonefile.AppendRRset(text, set)
	}
	assert.Contains(t, storetest.Spaces(string(text)), "www.copy.test. 300 IN CNAME copy.test.", "content")
	assert.Nil(t, r.setting(r.zones[0], record.ZoneSecondary))
	assert.Nil(t, r.savedZones[apex])
}

func TestSerialJumpsUnlessTheLatestOneIsKnown(t *testing.T) {
	tests := []struct {
		rule, settings string
		isSameCluster  bool
		current        *currentZone
		jumps          bool
	}{
		{rule: "a new cluster", settings: "", jumps: true},
		{rule: "the serial of another cluster", settings: "", current: &currentZone{serial: 200}, jumps: true},
		{rule: "the cluster has a later serial", settings: "", isSameCluster: true, current: &currentZone{serial: 200}},
		{rule: "the cluster has lost changes", settings: "", isSameCluster: true, current: &currentZone{serial: 99}, jumps: true},
		{rule: "the cluster has lost the zone", settings: "", isSameCluster: true, jumps: true},
		{rule: "the serial of a primary", settings: "primaries=192.0.2.1"},
	}

	for _, tt := range tests {
		t.Run(tt.rule, func(t *testing.T) {
			r := openBackup(t, settingOps(t, tt.settings)...)
			r.SelectAll()
			r.isSameCluster = tt.isSameCluster
			r.currentZones[apex] = tt.current

			got := r.decideSerial(r.zones[0])

			if tt.jumps {
				assert.GreaterOrEqual(t, got, uint32(100+1<<16))
			} else {
				assert.EqualValues(t, 100, got)
			}
		})
	}
}

func TestIncompleteCatalogHasAnEarlierSerial(t *testing.T) {
	for _, serial := range []uint32{1, 1 << 30, 1 << 31, 1<<32 - 1} {
		got := staleSerial(serial)
		assert.NotZero(t, got, "serial %d", serial)
		assert.True(t, record.SerialLess(got, serial), "serial %d becomes %d", serial, got)
	}
}

func TestOnlyIntendedOmissionsHaveAReason(t *testing.T) {
	records := statediff.Difference{Kind: statediff.Records, Zone: apex.String()}
	keys := statediff.Difference{Kind: statediff.SigningKeys, Zone: apex.String()}
	r := openBackup(t, settingOps(t, "primaries=192.0.2.1")...)
	for _, tt := range []struct {
		rule       string
		missing    statediff.Difference
		current    *currentZone
		isIntended bool
	}{
		{"history", statediff.Difference{Kind: statediff.History}, nil, true},
		{"records", records, &currentZone{}, false},
		{"records of an existing secondary zone", records, &currentZone{keepsContent: true}, true},
		{"keys", keys, nil, false},
		{"keys of a zone that is already signed", keys, &currentZone{isSigned: true}, true},
	} {
		r.currentZones[apex] = tt.current
		got := r.reasonFor(tt.missing)
		assert.Equal(t, tt.isIntended, got != "", "%s: reason %q", tt.rule, got)
	}
}

func TestCopyGetsOnlyRulesForQueries(t *testing.T) {
	tests := []struct {
		rule                string
		original            access.Rule
		isCatalog, isCopied bool
	}{
		{rule: "queries and updates", original: access.Rule{Zone: apex, Allow: access.Query | access.Update}, isCopied: true},
		{rule: "another zone", original: access.Rule{Zone: record.Root, Allow: access.Query}},
		{rule: "transfers", original: access.Rule{Zone: apex, Allow: access.Transfer}},
		{
			rule:      "transfers of a catalog",
			original:  access.Rule{Zone: access.EveryZone, Allow: access.Transfer},
			isCatalog: true,
			isCopied:  true,
		},
		{rule: "transfers of own records", original: access.Rule{Zone: apex, Allow: access.Transfer, Own: true}, isCatalog: true},
	}

	for _, tt := range tests {
		t.Run(tt.rule, func(t *testing.T) {
			got := queryRules([]access.Rule{tt.original}, apex, tt.isCatalog)

			if !tt.isCopied {
				assert.Empty(t, got)
				return
			}
			require.Len(t, got, 1)
			assert.Equal(t, access.Query, got[0].Allow)
		})
	}
}

func TestRecordIsDisabledWithinOneChange(t *testing.T) {
	large := func(kind record.OpKind) record.Op {
		return record.Op{Kind: kind, Data: [][]byte{make([]byte, maxSettingsData)}}
	}
	var sizes []int
	for part := range chunkOps([]record.Op{large(record.OpAnnotate), large(record.OpRemove), large(record.OpAnnotate), {}, {}, {}}) {
		sizes = append(sizes, len(part))
	}
	assert.Equal(t, []int{1, 2, 3}, sizes)
}

func TestTransferDuringARestoreKeepsItsExpirationTime(t *testing.T) {
	saved := record.SetZoneSettingOp(apex, record.ZoneRefresh, []byte(`{"checked":1,"expires":2}`))
	r := openBackup(t, append(settingOps(t, "primaries=192.0.2.1"), saved)...)
	r.SelectAll()

	for _, isFollowing := range []bool{false, true} {
		r.zones[0].isFollowing = isFollowing
		_, isRestored := r.settingToRestore(r.zones[0], record.ZoneRefresh)
		assert.Equal(t, !isFollowing, isRestored, "the transfer state is replaced unless the zone follows its primary")
	}
}

func TestSerialOfAPlaceholderIsNoVersionOfTheZone(t *testing.T) {
	r := openBackup(t)
	r.SelectAll()
	r.currentZones[apex] = &currentZone{serial: 101, isPlaceholder: true}

	assert.False(t, r.hasCurrentSerial(&zoneCopy{zone: r.zones[0], serial: new(uint32(101))}),
		"the copy of the secondary counts as dispensable")
}
