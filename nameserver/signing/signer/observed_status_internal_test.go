package signer

import (
	"encoding/json"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"github.com/eider-dns/eider/nameserver/signing/parent"
	"github.com/eider-dns/eider/store/dnssec/rollover"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/storetest"
)

// configWithDS returns a zone with one published key, the recorded DS RRset, and a verification.
func configWithDS(recorded ObservedDS, verified parent.Observation) *signingConfig {
	value, _ := json.Marshal(verified)
	settings := map[record.ZoneSetting][]byte{
		record.ZoneDelegation: value,
		record.ZoneKey:        record.AppendZoneKey(nil, []byte{0, 0, 0, 7}, nil), // key tag 7
	}
	return &signingConfig{
		zone: record.Zone{Apex: record.MustName("a.test.")}, setting: func(n record.ZoneSetting) []byte { return settings[n] },
		state: State{Parent: &recorded, Roll: rollover.State{Keys: []rollover.Key{{KSK: true}}, DNSKEY: []rollover.Version{{Keys: 1}}}},
	}
}

func TestStatusSaysOnlyWhatWasObserved(t *testing.T) {
	view := storetest.New(t).View()
	defer view.Close()
	before := time.Unix(1, 0)
	after := time.Unix(3, 0)

	tests := []struct {
		name      string
		isQueried bool
		verified  parent.Observation
		want      string
		isSecure  bool
	}{
		{name: "only confirmed", isQueried: false, verified: parent.Observation{}, want: "", isSecure: true},
		{name: "polled", isQueried: true, verified: parent.Observation{}, want: parent.DSMatches, isSecure: true},
		{
			name:      "found wrong later",
			isQueried: true,
			verified:  parent.Observation{Checked: after, DS: parent.DSWrong},
			want:      parent.DSWrong,
		},
		{
			name:      "confirmed although wrong",
			isQueried: false,
			verified:  parent.Observation{Checked: before, DS: parent.DSWrong},
			want:      parent.DSWrong,
		},
		{
			name:      "corrected",
			isQueried: true,
			verified:  parent.Observation{Checked: before, DS: parent.DSWrong},
			want:      parent.DSMatches,
			isSecure:  true,
		},
		{
			name:      "confirmed but missing",
			isQueried: false,
			verified:  parent.Observation{Checked: after, DS: parent.DSMissing},
			want:      parent.DSMissing,
		},
		{
			name:      "verified",
			isQueried: false,
			verified:  parent.Observation{Checked: before, DS: parent.DSMatches, KeyTag: 7},
			want:      parent.DSMatches,
			isSecure:  true,
		},
		{
			name:      "verified for a former key",
			isQueried: false,
			verified:  parent.Observation{Checked: before, DS: parent.DSMatches, KeyTag: 6},
			want:      "",
			isSecure:  true,
		},
	}

	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			s := Status{Secure: true}

			s.addVerdict(configWithDS(ObservedDS{Keys: 1, At: 2, Queried: tt.isQueried}, tt.verified).judgeParent(view))

			assert.Equal(t, tt.want, s.ParentDS)
			assert.Equal(t, tt.isSecure, s.Secure)
			assert.Equal(t, tt.want == "", s.Checked.IsZero(), "only a verdict has a time")
		})
	}
}

func TestDailyPollIsRepeatedWhileDSIsWrong(t *testing.T) {
	var schedule poll
	now := time.Now()
	isDueAnHourLater := func(seen ObservedDS) bool {
		now = now.Add(time.Hour)
		return schedule.advanceIfDue(configWithDS(seen, parent.Observation{}), "auto", false, idlePollInterval, now)
	}

	assert.True(t, isDueAnHourLater(ObservedDS{Keys: 1}), "the first poll")
	assert.False(t, isDueAnHourLater(ObservedDS{Keys: 1}), "the DS is right")
	assert.True(t, isDueAnHourLater(ObservedDS{HasUnknownKeys: true}), "the DS is wrong")
	assert.True(t, isDueAnHourLater(ObservedDS{HasUnknownKeys: true}), "the DS is still wrong")
}

// A user can confirm a DS before the leader knows that all nodes serve the request for it.
func TestConfirmedDSIsNotRequestedAgain(t *testing.T) {
	const (
		now         = 1_000_000
		longAgo     = now - 3600
		propagation = 60

		oldKey rollover.Set = 1
		newKey rollover.Set = 2
	)

	keys := []rollover.Key{{ID: 0, Algorithm: 13, KSK: true, ZSK: true}, {ID: 1, Algorithm: 13, KSK: true, ZSK: true}}

	firstDS := rollover.State{
		Keys: keys[1:], Want: newKey, Ask: newKey, Asked: []rollover.Set{0},
		DNSKEY:  []rollover.Version{{Keys: newKey}},
		Signing: []rollover.Version{{Keys: newKey}},
		DS:      []rollover.Version{{}},
	}

	nextDS := rollover.State{
		Keys: keys, Want: newKey, Ask: newKey, Asked: []rollover.Set{oldKey},
		DNSKEY:  []rollover.Version{{Keys: oldKey | newKey}},
		Signing: []rollover.Version{{Keys: newKey}},
		DS:      []rollover.Version{{Keys: oldKey}},
	}

	removal := rollover.State{
		Keys: keys[:1], Asked: []rollover.Set{oldKey},
		DNSKEY:  []rollover.Version{{Keys: oldKey}},
		Signing: []rollover.Version{{Keys: oldKey}},
		DS:      []rollover.Version{{Keys: oldKey}},
	}

	tests := []struct {
		name string
		roll rollover.State
		seen *ObservedDS
		want rollover.Reason
	}{
		{name: "first DS", roll: firstDS, seen: &ObservedDS{Keys: newKey, At: now, Early: true}, want: rollover.Nothing},
		{name: "next DS", roll: nextDS, seen: &ObservedDS{Keys: newKey, At: now, Early: true}, want: rollover.Caches},
		{name: "removal", roll: removal, seen: &ObservedDS{At: now, Early: true}, want: rollover.Caches},
		{name: "a node stays behind", roll: nextDS, seen: &ObservedDS{Keys: newKey, At: longAgo, Early: true}, want: rollover.Nodes},
		{name: "no DS, confirmed", roll: nextDS, seen: &ObservedDS{At: now, Early: true, EndsRollover: true}, want: rollover.Caches},
		{name: "no DS, only polled", roll: nextDS, seen: &ObservedDS{At: now, Queried: true}, want: rollover.Parent},
		{name: "not confirmed", roll: firstDS, want: rollover.Parent},
		{name: "another DS", roll: nextDS, seen: &ObservedDS{Keys: oldKey, At: longAgo, Early: true}, want: rollover.Parent},
		{name: "confirmed before the request", roll: nextDS, seen: &ObservedDS{Keys: newKey, At: longAgo}, want: rollover.Parent},
	}

	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			state := State{Roll: tt.roll, Parent: tt.seen}

			_, got, _ := state.nextRolloverStep(rollover.Facts{Now: now, Propagation: propagation})
			assert.Equal(t, tt.want, got)

			interval := waitScanInterval(&state, got, now)
			if got == rollover.Caches {
				assert.LessOrEqual(t, interval, stallTimeout)
			}
		})
	}
}
