package output

import (
	"slices"
	"testing"
)

func TestParseAnswer(t *testing.T) {
	for _, tt := range []struct {
		text string
		want Answer
	}{
		{"OK index=7 zone=a.test. serial=9", Answer{Status: "OK", Index: 7, Zones: []ZoneSerial{{Zone: "a.test.", Serial: 9}}}},
		{
			"OK index=7 zone=a.test. serial=9 zone=b.test. serial=1",
			Answer{Status: "OK", Index: 7, Zones: []ZoneSerial{{Zone: "a.test.", Serial: 9}, {Zone: "b.test.", Serial: 1}}},
		},
		{`OK index=7 note="a \"b\""`, Answer{Status: "OK", Index: 7, Reason: `a "b"`}},
		{"NOT-FOUND index=3", Answer{Status: "NOT-FOUND", Index: 3}},
		{"REFUSED: no zone x=1", Answer{Status: "REFUSED", Reason: "no zone x=1"}},
		{"UNAVAILABLE: not done", Answer{Status: "UNAVAILABLE", Reason: "not done"}},
	} {
		got := ParseAnswer(tt.text)
		if got.Status != tt.want.Status || got.Index != tt.want.Index || got.Reason != tt.want.Reason ||
			!slices.Equal(got.Zones, tt.want.Zones) {
			t.Errorf("%q: got %+v, want %+v", tt.text, got, tt.want)
		}
	}
}
