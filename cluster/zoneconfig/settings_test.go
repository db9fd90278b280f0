package zoneconfig

import (
	"strings"
	"testing"

	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/storetest"
)

func TestParseSettings(t *testing.T) {
	apex := record.MustName("z.test")
	for _, tt := range []struct {
		rule string
		args []string
		want string // part of the error
		ops  int
	}{
		{"one", []string{"serial=unixtime"}, "", 1},
		{"removed", []string{"serial="}, "", 1},
		{"no value", []string{"serial"}, "KEY=VALUE", 0},
		{"unknown key", []string{"colour=blue"}, "valid settings: serial", 0},
		{"bad value", []string{"serial=lunar"}, "unknown serial policy", 0},
		{"a journal", []string{"journal=count:500,age:30d,bytes:4M"}, "", 1},
		{"a journal: unknown bound", []string{"journal=records:5"}, "unknown journal limit", 0},
		{"a journal: no number", []string{"journal=count:"}, "invalid journal limit", 0},
		{"a journal: zero", []string{"journal=count:0"}, "invalid journal limit", 0},
		{"a journal: twice", []string{"journal=count:1,count:2"}, "twice", 0},
		{"a journal: too many", []string{"journal=count:100001"}, "at most 100000", 0},
		{"a journal: too large", []string{"journal=bytes:65M"}, "at most", 0},
		{"a journal: too old", []string{"journal=age:4000d"}, "at most", 0},
		{"a journal: negative age", []string{"journal=age:-5h"}, "invalid journal limit", 0},
		{"twice", []string{"serial=unixtime", "serial="}, "twice", 0},
	} {
		ops, err := ParseSettings(apex, tt.args)
		if err == nil && tt.want != "" || err != nil && (tt.want == "" || !strings.Contains(err.Error(), tt.want)) || len(ops) != tt.ops {
			t.Errorf("%s: got %v, %v, want %q", tt.rule, ops, err, tt.want)
		}
	}
}

// The displayed value can be parsed again and is equal.
func TestJournalBoundsText(t *testing.T) {
	for text, shown := range map[string]string{
		"count:500,age:30d,bytes:4M": "count:500,age:30d,bytes:4M",
		"bytes:65536":                "bytes:64k",
		"age:36h,bytes:100":          "age:36h0m0s,bytes:100",
		defaultJournal:               "count:1000,bytes:1M",
	} {
		value, err := parseJournal(text)
		if err != nil || formatJournal(value) != shown {
			t.Errorf("%s: shown as %s, %v", text, formatJournal(value), err)
		}
		if reparsed, err := parseJournal(shown); err != nil || string(reparsed) != string(value) {
			t.Errorf("%s: read back as %x, %v", shown, reparsed, err)
		}
	}
}

func TestParseGuard(t *testing.T) {
	for _, tt := range []struct {
		text, want string // empty: invalid
	}{
		{"@ MX, www A|AAAA, removals<30%", "@ MX, www A|AAAA, removals<30%"},
		{" removals < 30 % ,@  mx", "@ MX, removals<30%"},
		{"_sip._tcp srv,@ caa", "_sip._tcp SRV, @ CAA"},
		{"removals A, removals-log TXT", "removals A, removals-log TXT"},
		{"removals", ""},
		{"www", ""},
		{"www A AAAA", ""},
		{"www.example.org. A", ""},
		{"www NOTYPE", ""},
		{"@ ANY", ""},
		{"@ RRSIG", ""},
		{"removals<0%", ""},
		{"removals<101%", ""},
		{"removals<30", ""},
		{"removals=30%", ""},
		{"removals<3%, removals<4%", ""},
		{"@ MX,", ""},
		{`a\032b A`, `a\032b A`},
	} {
		g, err := ParseGuard(tt.text)
		if tt.want == "" {
			if err == nil {
				t.Errorf("%q was accepted as %q", tt.text, &g)
			}
			continue
		}
		decoded, decodeErr := record.DecodeGuard(g.Encode())
		if err != nil || decodeErr != nil || g.String() != tt.want || decoded.String() != tt.want {
			t.Errorf("%q: parsing: %v, decoding: %v, decoded %q; want %q both times", tt.text, err, decodeErr, &decoded, tt.want)
		}
		if reparsed, err := ParseGuard(g.String()); err != nil || reparsed.String() != g.String() {
			t.Errorf("%q is shown as %q, which is read as %q, %v", tt.text, &g, &reparsed, err)
		}
	}
}

func TestSettingsAreCompletelyDeclared(t *testing.T) {
	for _, s := range allSettings {
		if settingOf(s.number).key != s.key {
			t.Errorf("%s has the number of another setting", s.key)
		}
		if s.restore == 0 || (s.restore == withSigning) != (s.number == record.ZoneDNSSEC || s.number == record.ZoneSigning) {
			t.Errorf("%s: the restore mode is missing or wrong", s.key)
		}
	}
	for _, s := range zoneSettings {
		c := record.Change{Ops: []record.Op{{Kind: record.OpZoneSetting, Owner: record.Root, Type: s.number, Data: [][]byte{{1}}}}}
		if _, required := c.AtLevel(1); s.level < record.FirstStatedLevel && s.level != required {
			t.Errorf("%s declares feature level %d, but needs %d", s.key, s.level, required)
		}
	}
}

func TestCheckLevel(t *testing.T) {
	for _, tt := range []struct {
		rule, setting string
		level         uint16
		want          string // part of the error
	}{
		{"a value above the level", "reverse=exclude", 6, "cannot set reverse: this value needs feature level 7"},
		{"a value at the level", "reverse=exclude", 7, ""},
		{"another value", "reverse=auto", 6, ""},
		{"a removal", "reverse=", 6, ""},
	} {
		s := storetest.NewAt(t, tt.level)
		ops, err := ParseSettings(record.MustName("z.test"), []string{tt.setting})
		if err == nil {
			err = CheckLevel(s.View, &record.Change{Ops: ops})
		}
		if (err == nil) != (tt.want == "") || (err != nil && !strings.Contains(err.Error(), tt.want)) {
			t.Errorf("%s: got %v, want %q", tt.rule, err, tt.want)
		}
	}
}
