package zoneconfig

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/store/record"
)

func TestParseSettings(t *testing.T) {
	apex := record.MustName("z.test")
	tests := []struct {
		rule string
		args []string
		want string // part of the error
		ops  int
	}{
		{rule: "one", args: []string{"serial=unixtime"}, want: "", ops: 1},
		{rule: "removed", args: []string{"serial="}, want: "", ops: 1},
		{rule: "no value", args: []string{"serial"}, want: "KEY=VALUE", ops: 0},
		{rule: "unknown key", args: []string{"colour=blue"}, want: "valid settings: serial", ops: 0},
		{rule: "bad value", args: []string{"serial=lunar"}, want: "unknown serial policy", ops: 0},
		{rule: "a journal", args: []string{"journal=count:500,age:30d,bytes:4M"}, want: "", ops: 1},
		{rule: "a journal: unknown bound", args: []string{"journal=records:5"}, want: "unknown journal limit", ops: 0},
		{rule: "a journal: no number", args: []string{"journal=count:"}, want: "invalid journal limit", ops: 0},
		{rule: "a journal: zero", args: []string{"journal=count:0"}, want: "invalid journal limit", ops: 0},
		{rule: "a journal: twice", args: []string{"journal=count:1,count:2"}, want: "twice", ops: 0},
		{rule: "a journal: too many", args: []string{"journal=count:100001"}, want: "at most 100000", ops: 0},
		{rule: "a journal: too large", args: []string{"journal=bytes:65M"}, want: "at most", ops: 0},
		{rule: "a journal: too old", args: []string{"journal=age:4000d"}, want: "at most", ops: 0},
		{rule: "a journal: negative age", args: []string{"journal=age:-5h"}, want: "invalid journal limit", ops: 0},
		{rule: "twice", args: []string{"serial=unixtime", "serial="}, want: "twice", ops: 0},
	}

	for _, tt := range tests {
		t.Run(tt.rule, func(t *testing.T) {
			ops, err := ParseSettings(apex, tt.args)

			if tt.want == "" {
				assert.NoError(t, err)
			} else {
				assert.ErrorContains(t, err, tt.want)
			}
			assert.Len(t, ops, tt.ops)
		})
	}
}

// The displayed value can be parsed again and is equal.
func TestJournalBoundsText(t *testing.T) {
	for text, shown := range map[string]string{
		"count:500,age:30d,bytes:4M": "count:500,age:30d,bytes:4M",
		"bytes:65536":                "bytes:64k",
		"age:36h,bytes:100":          "age:36h0m0s,bytes:100",
		"bytes:1M,count:1000":        "count:1000,bytes:1M",
	} {
		value, err := parseJournal(text)
		require.NoError(t, err, text)
		assert.Equal(t, shown, formatJournal(value), text)
		reparsed, err := parseJournal(shown)
		require.NoError(t, err, shown)
		assert.Equal(t, string(value), string(reparsed), shown)
	}
}

func TestParseGuard(t *testing.T) {
	tests := []struct {
		text, want string
	}{
		{text: "@ MX, www A|AAAA, removals<30%", want: "@ MX, www A|AAAA, removals<30%"},
		{text: " removals < 30 % ,@  mx", want: "@ MX, removals<30%"},
		{text: "_sip._tcp srv,@ caa", want: "_sip._tcp SRV, @ CAA"},
		{text: "removals A, removals-log TXT", want: "removals A, removals-log TXT"},
		{text: `a\032b A`, want: `a\032b A`},
	}

	for _, tt := range tests {
		t.Run(tt.text, func(t *testing.T) {
			g, err := ParseGuard(tt.text)
			require.NoError(t, err)
			assert.Equal(t, tt.want, g.String())

			decoded, err := record.DecodeGuard(g.Encode())
			require.NoError(t, err)
			assert.Equal(t, tt.want, decoded.String())

			reparsed, err := ParseGuard(g.String())
			require.NoError(t, err)
			assert.Equal(t, tt.want, reparsed.String())
		})
	}
}

func TestInvalidGuardIsRefused(t *testing.T) {
	for _, text := range []string{
		"www", "www A AAAA", "www.example.org. A", "www NOTYPE", "@ ANY", "@ RRSIG", "@ MX,",
		"removals", "removals<0%", "removals<101%", "removals<30", "removals=30%", "removals<3%, removals<4%",
	} {
		_, err := ParseGuard(text)
		assert.Error(t, err, text)
	}
}

func TestSettingsAreCompletelyDeclared(t *testing.T) {
	for _, s := range allSettings {
		assert.Equal(t, s.key, settingOf(s.number).key, "%s has the number of another setting", s.key)
		assert.NotZero(t, s.restore, s.key)
		assert.Equal(t, s.number == record.ZoneDNSSEC || s.number == record.ZoneSigning, s.restore == withSigning, s.key)
	}
}
