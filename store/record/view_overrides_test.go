package record

import (
	"fmt"
	"slices"
	"strings"
	"testing"
)

func TestSplitVariant(t *testing.T) {
	for _, tt := range []struct{ id, zone, variant string }{
		{"example.org.", "example.org.", ""},
		{"example.org", "example.org", ""},
		{"example.org..office", "example.org.", "office"},
		{"..1st_floor", ".", "1st_floor"},
		{"example.org..a.b", "example.org..a.b", ""},
		{"example.org..", "example.org..", ""},
		{`dot\..example`, `dot\..example`, ""},
		{`slash\\..office`, `slash\\.`, "office"},
	} {
		if zone, variant := SplitVariant(tt.id); zone != tt.zone || variant != tt.variant {
			t.Errorf("%s is %q and %q, want %q and %q", tt.id, zone, variant, tt.zone, tt.variant)
		}
	}
}

// setsOf returns an RRset for each word, TYPE/DATA or TYPE.
func setsOf(text string) (sets []RRset) {
	data := map[string][]byte{"1": {1}, "2": {2}}
	types := map[string]Type{
		"A": TypeA, "AAAA": TypeAAAA, "CNAME": TypeCNAME, "TXT": TypeTXT, "POOL": TypePool, "ALIAS": TypeAlias,
		"DS": TypeDS, "SOA": TypeSOA,
	}
	for word := range strings.FieldsSeq(text) {
		typ, which, _ := strings.Cut(word, "/")
		sets = append(sets, RRset{Type: types[typ], TTL: 60, Data: [][]byte{data[which]}})
	}
	slices.SortFunc(sets, func(a, b RRset) int { return int(a.Type) - int(b.Type) })
	return sets
}

func textOf(sets []RRset) string {
	var words []string
	for _, r := range sets {
		words = append(words, fmt.Sprintf("%v/%d/%d", r.Type, r.TTL, r.Data))
	}
	return strings.Join(words, " ")
}

// A view can override any default RRsets with any others, and only has records for the differences.
func TestViewOverrides(t *testing.T) {
	contents := []string{
		"", "A/1", "A/2", "AAAA/1", "A/1 AAAA/1", "A/2 AAAA/1", "A/1 TXT/1", "TXT/1", "TXT/2", "CNAME/1", "CNAME/2",
		"POOL/1", "POOL/2", "ALIAS/1", "POOL/1 TXT/1", "POOL/1 TXT/2", "ALIAS/1 TXT/1",
	}
	other := (&InView{View: "lab", Type: TypeTXT, TTL: 5, RData: []byte{9}}).RDataOf()
	for _, defaults := range contents {
		for _, want := range contents {
			records, unsupported := ViewOverrides("office", setsOf(defaults), setsOf(want))
			got := textOf(RRsetsInView("office", setsOf(defaults), append(records, other)))
			if got != textOf(setsOf(want)) || len(unsupported) > 0 {
				t.Errorf("default %q: the view gets %q, want %q", defaults, got, want)
			}
			if defaults == want && len(records) > 0 {
				t.Errorf("%q equals the default, but has %d VIEW records", defaults, len(records))
			}
		}
	}
	for _, tt := range []struct {
		defaults, want       string
		records, unsupported int
	}{
		{"A/1 TXT/1", "A/2 TXT/1", 1, 0},
		{"A/1 TXT/1", "A/1", 2, 0}, // NOTHING, and the A again
		{"A/1", "CNAME/1", 1, 0},
		{"SOA/1 TXT/1", "SOA/1 TXT/2", 1, 0},
		{"SOA/1 TXT/1 A/1", "SOA/1 A/1", 2, 0},
		{"SOA/1 TXT/1", "SOA/2 TXT/1", 0, 1},
		{"DS/1", "DS/2", 0, 1},
		{"DS/1 A/1", "DS/1", 1, 1},
	} {
		records, unsupported := ViewOverrides("office", setsOf(tt.defaults), setsOf(tt.want))
		if len(records) != tt.records || len(unsupported) != tt.unsupported {
			t.Errorf("%q instead of %q needs %d records, with %d unsupported, want %d and %d",
				tt.want, tt.defaults, len(records), len(unsupported), tt.records, tt.unsupported)
		}
	}
}
