package secondary

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/store/draft"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/storetest"
	"github.com/eider-dns/eider/store/util/testenv"
)

// A former primary zone expires if its primaries never respond. After a response, it has the
// content of the primary.
func TestFormerPrimaryZoneExpires(t *testing.T) {
	ts := newTestSecondary(t, nil)
	ts.waitForSerial(1)
	dead := startPrimary(t, nil)
	silent, err := EncodePrimaries([]Primary{dead.addr()})
	require.NoError(t, err)
	dead.l.Close()
	ts.change(primariesOp())
	ts.change(storetest.Add(t, "here.z.test. 60 A 192.0.2.9")...)
	ts.change(primariesOp(silent))
	testenv.Until(ts.t, "the zone has an expiration time",
		func() bool { s, _ := ts.secondary.Status(zoneName); return s.Former && s.Expires > time.Now().Unix() })
	assert.Zero(t, ts.expiredZones.Load(), "expired immediately")
	ts.clockOffset.Store(70) // its SOA says 60
	testenv.Until(ts.t, "the zone has expired", func() bool { return ts.expiredZones.Load() == 1 })

	good, err := EncodePrimaries([]Primary{ts.primary.addr()})
	require.NoError(t, err)
	ts.change(primariesOp(good))
	ts.waitForSerial(1) // a lower serial is now accepted
	testenv.Until(ts.t, "the zone is served", func() bool { return ts.expiredZones.Load() == 0 })
}

// Secondaries of the cluster compare serials, so they would never get the primary's records.
func TestFormerPrimaryZoneWithSecondariesKeepsItsRecordsUnderOneSerial(t *testing.T) {
	const local, remote = "here.z.test. 60 MX 1 a.test.", "here.z.test. 60 MX 1 b.test."
	tests := []struct {
		name        string
		isPublished bool
		atPrimary   string
		repair      func(ts *testSecondary) // nil if the transfer is accepted
		wantSerial  int
	}{
		{"no secondaries", false, remote, nil, 2},
		{"the same records", true, local, nil, 2},
		{"another TTL", true, "here.z.test. 900 MX 1 a.test.", nil, 2},
		{"until a higher serial", true, remote, func(ts *testSecondary) {
			ts.addVersions([]string{remote})
			require.NoError(ts.t, ts.secondary.Refresh(ts.t.Context(), zoneName, false))
		}, 3},
		{"until it is forced", true, remote, func(ts *testSecondary) {
			require.NoError(ts.t, ts.secondary.Refresh(ts.t.Context(), zoneName, true))
		}, 2},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			ts := newTestSecondary(t, nil)
			ts.waitForSerial(1)
			ts.isPublished.Store(test.isPublished)

			ts.change(primariesOp())
			ts.change(storetest.Add(t, local)...)
			ts.addVersions([]string{test.atPrimary})
			setting, err := EncodePrimaries([]Primary{ts.primary.addr()})
			require.NoError(t, err)
			ts.change(primariesOp(setting))

			if test.repair != nil {
				testenv.Until(ts.t, "the transfer is refused", func() bool {
					s, _ := ts.secondary.Status(zoneName)
					return strings.Contains(s.Error, "other records than the cluster under serial 2")
				})
				test.repair(ts)
			}

			testenv.Until(ts.t, "the zone was transferred", func() bool {
				view := ts.store.View()
				defer view.Close()
				refreshed, _ := DecodeRefreshed(view.ZoneSetting(zoneName, record.ZoneRefresh))
				return refreshed.Checked > 0
			})
			ts.waitForSerial(test.wantSerial)
		})
	}
}

func TestCaseIsNoChangeOfData(t *testing.T) {
	alias := func(owner, target record.Name) []record.RRset {
		return []record.RRset{{Name: owner, Type: record.TypeCNAME, TTL: 60, Data: [][]byte{[]byte(target)}}}
	}
	tests := []struct {
		name  string
		added []record.RRset
		want  bool
	}{
		{"case of the owner", alias("\x01A\x00", "\x01b\x00"), false},
		{"case of the target", alias("\x01a\x00", "\x01B\x00"), false},
		{"another owner", alias("\x01c\x00", "\x01b\x00"), true},
		{"another target", alias("\x01a\x00", "\x01c\x00"), true},
		{"nothing in its place", nil, true},
	}
	for _, test := range tests {
		got := changesData(&draft.Diff{Removed: alias("\x01a\x00", "\x01b\x00"), Added: test.added})
		assert.Equal(t, test.want, got, "%s: changesData is %v, want %v", test.name, got, test.want)
	}
}

func (ts *testSecondary) change(ops ...record.Op) {
	ts.t.Helper()
	ts.mu.Lock()
	defer ts.mu.Unlock()
	ts.store.Must(ops...)
}

// primariesOp returns the op that sets the primaries of the zone; without a value, it removes them.
func primariesOp(value ...[]byte) record.Op {
	return record.Op{Kind: record.OpZoneSetting, Name: zoneName, Type: record.ZoneSecondary, Data: value}
}
