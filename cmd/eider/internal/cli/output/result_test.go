package output

import (
	"testing"

	"github.com/stretchr/testify/assert"
)

func TestParseAnswer(t *testing.T) {
	tests := []struct {
		text string
		want Answer
	}{
		{text: "OK index=7 zone=a.test. serial=9", want: Answer{Status: "OK", Index: 7, Zones: []ZoneSerial{{Zone: "a.test.", Serial: 9}}}},
		{
			text: "OK index=7 zone=a.test. serial=9 zone=b.test. serial=1",
			want: Answer{Status: "OK", Index: 7, Zones: []ZoneSerial{{Zone: "a.test.", Serial: 9}, {Zone: "b.test.", Serial: 1}}},
		},
		{text: `OK index=7 note="a \"b\""`, want: Answer{Status: "OK", Index: 7, Reason: `a "b"`}},
		{text: "NOT-FOUND index=3", want: Answer{Status: "NOT-FOUND", Index: 3}},
		{text: "REFUSED: no zone x=1", want: Answer{Status: "REFUSED", Reason: "no zone x=1"}},
		{text: "UNAVAILABLE: not done", want: Answer{Status: "UNAVAILABLE", Reason: "not done"}},
	}

	for _, tt := range tests {
		t.Run(tt.text, func(t *testing.T) {
			got := ParseAnswer(tt.text)

			assert.Equal(t, tt.want.Status, got.Status)
			assert.Equal(t, tt.want.Index, got.Index)
			assert.Equal(t, tt.want.Reason, got.Reason)
			assert.Equal(t, tt.want.Zones, got.Zones)
		})
	}
}
