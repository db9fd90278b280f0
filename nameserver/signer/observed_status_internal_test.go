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
	return &signingConfig{
		zone: record.Zone{Apex: record.MustName("a.test.")}, setting: func(record.ZoneSetting) []byte { return value },
		state: State{Parent: &recorded, Roll: rollover.State{DNSKEY: []rollover.Version{{Keys: 1}}}},
	}
}

func TestStatusSaysOnlyWhatWasObserved(t *testing.T) {
	view := storetest.Open(t).View()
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
		z := Status{Secure: true, Keys: []Key{{Tag: 7, Shown: true}}}
		z.addObservedDS(view, configWithDS(ObservedDS{Keys: 1, At: 2, Queried: tt.isQueried}, tt.verified))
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
