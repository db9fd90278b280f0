package zonefile

import (
	"bytes"
	"strings"
	"testing"

	"github.com/eider-dns/eider/store/record"
)

// ParseRData accepts the output of FormatRData for every type.
func TestRDataRoundTrips(t *testing.T) {
	for typ, text := range examples {
		rr, err := ParseRR("owner.example. 60 IN "+TypeString(typ)+" "+text, LineOptions{})
		if err != nil {
			continue // reported by TestEveryTypeRoundTrips
		}
		written := FormatRData(typ, rr.Data)
		if got, err := ParseRData(typ, written); err != nil || !bytes.Equal(got, rr.Data) {
			t.Errorf("%s %s: %x, %v, want %x", TypeString(typ), written, got, err, rr.Data)
		}
	}
}

func TestParseRData(t *testing.T) {
	for _, tt := range []struct{ rule, typ, text, want, err string }{
		{"names are absolute", "CNAME", "www.example.org.", "www.example.org.", ""},
		{"a relative name is ambiguous", "CNAME", "www", "", "ends in a dot"},
		{"comment characters in quotes", "TXT", `"a; b" "#c"`, `"a; b" "#c"`, ""},
		{"a text without quotes is ambiguous", "TXT", "v=spf1 -all", "", "quoted text"},
		{"comments are rejected", "A", "192.0.2.1 ; old", "", "comment"},
		{"several lines are rejected", "A", "192.0.2.1\nwww.example.org. 60 IN A 192.0.2.2", "", "one line"},
		{"generic form of an A", "A", `\# 4 C0000201`, "192.0.2.1", ""},
		{"generic form of a TXT", "TXT", `\# 2 0161`, `"a"`, ""},
		{"empty", "A", "", "", "expected"},
	} {
		typ, _ := ParseType(tt.typ)
		data, err := ParseRData(typ, tt.text)
		switch {
		case tt.err != "":
			if err == nil || !strings.Contains(err.Error(), tt.err) {
				t.Errorf("%s: %s %q returned %v, want %q in an error", tt.rule, tt.typ, tt.text, err, tt.err)
			}
		case err != nil || FormatRData(typ, data) != tt.want:
			t.Errorf("%s: %s %q returned %s, %v, want %s", tt.rule, tt.typ, tt.text, FormatRData(typ, data), err, tt.want)
		}
	}
}

func FuzzParseRData(f *testing.F) {
	for typ, text := range examples {
		f.Add(uint16(typ), text)
	}
	f.Add(uint16(record.Nothing), "")
	f.Fuzz(func(t *testing.T, n uint16, text string) {
		data, err := ParseRData(record.Type(n), text)
		if err != nil {
			return
		}
		if again, err := ParseRData(record.Type(n), FormatRData(record.Type(n), data)); err != nil || !bytes.Equal(again, data) {
			t.Fatalf("%q is %x, written %s, which is %x, %v", text, data, FormatRData(record.Type(n), data), again, err)
		}
	})
}
