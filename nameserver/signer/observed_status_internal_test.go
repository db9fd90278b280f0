package signer

import (
	"encoding/json"
	"testing"
	"time"

	"github.com/eider-dns/eider/nameserver/parent"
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
	for _, tt := range []struct {
		name      string
		isQueried bool
		verified  parent.Observation
		want      string
		isSecure  bool
	}{
		{"only confirmed", false, parent.Observation{}, "", true},
		{"polled", true, parent.Observation{}, parent.DSMatches, true},
		{"found wrong later", true, parent.Observation{Checked: after, DS: parent.DSWrong}, parent.DSWrong, false},
		{"confirmed although wrong", false, parent.Observation{Checked: before, DS: parent.DSWrong}, parent.DSWrong, false},
		{"corrected", true, parent.Observation{Checked: before, DS: parent.DSWrong}, parent.DSMatches, true},
		{"confirmed but missing", false, parent.Observation{Checked: after, DS: parent.DSMissing}, parent.DSMissing, false},
		{"verified", false, parent.Observation{Checked: before, DS: parent.DSMatches, KeyTag: 7}, parent.DSMatches, true},
		{"verified for a former key", false, parent.Observation{Checked: before, DS: parent.DSMatches, KeyTag: 6}, "", true},
	} {
		z := Status{Secure: true}
		z.addVerdict(configWithDS(ObservedDS{Keys: 1, At: 2, Queried: tt.isQueried}, tt.verified).judgeParent(view))
		if z.ParentDS != tt.want || z.Secure != tt.isSecure || z.Checked.IsZero() != (tt.want == "") {
			t.Errorf("%s: got %+v", tt.name, z)
		}
	}
}

func TestDailyPollIsRepeatedWhileDSIsWrong(t *testing.T) {
	var schedule poll
	now := time.Now()
	for hour, tt := range []struct {
		seen  ObservedDS
		isDue bool
	}{{ObservedDS{Keys: 1}, true}, {ObservedDS{Keys: 1}, false}, {ObservedDS{Strange: true}, true}, {ObservedDS{Strange: true}, true}} {
		now = now.Add(time.Hour)
		cfg := configWithDS(tt.seen, parent.Observation{})
		if got := schedule.advanceIfDue(cfg, "auto", false, idlePollInterval, now); got != tt.isDue {
			t.Errorf("hour %d: due: %v", hour, got)
		}
	}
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

	for _, tt := range []struct {
		name string
		roll rollover.State
		seen *ObservedDS
		want rollover.Reason
	}{
		{"first DS", firstDS, &ObservedDS{Keys: newKey, At: now, Early: true}, rollover.Nothing},
		{"next DS", nextDS, &ObservedDS{Keys: newKey, At: now, Early: true}, rollover.Caches},
		{"removal", removal, &ObservedDS{At: now, Early: true}, rollover.Caches},
		{"a node stays behind", nextDS, &ObservedDS{Keys: newKey, At: longAgo, Early: true}, rollover.Nodes},
		{"no DS, confirmed", nextDS, &ObservedDS{At: now, Early: true, EndsRollover: true}, rollover.Caches},
		{"no DS, only polled", nextDS, &ObservedDS{At: now, Queried: true}, rollover.Parent},
		{"not confirmed", firstDS, nil, rollover.Parent},
		{"another DS", nextDS, &ObservedDS{Keys: oldKey, At: longAgo, Early: true}, rollover.Parent},
		{"confirmed before the request", nextDS, &ObservedDS{Keys: newKey, At: longAgo}, rollover.Parent},
	} {
		state := State{Roll: tt.roll, Parent: tt.seen}
		_, got, _ := state.nextRolloverStep(rollover.Facts{Now: now, Propagation: propagation})
		if got != tt.want {
			t.Errorf("%s: waits for %q, want %q", tt.name, got, tt.want)
		}
		if interval := waitScanInterval(&state, got, now); got == rollover.Caches && interval > stallTimeout {
			t.Errorf("%s: a node that stays behind is noticed only after %v", tt.name, interval)
		}
	}
}
