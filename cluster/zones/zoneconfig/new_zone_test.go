package zoneconfig

import (
	"strings"
	"testing"

	"github.com/eider-dns/eider/store/record"
)

func TestDefaultZoneData(t *testing.T) {
	data, err := DefaultZoneData(record.MustName("Example.com"))
	if err != nil {
		t.Fatal(err)
	}
	if len(data) != 2 {
		t.Fatalf("%d records, want an SOA and an NS", len(data))
	}
	for i, typ := range []record.Type{record.TypeSOA, record.TypeNS} {
		if err := record.CheckRData(typ, data[i]); err != nil {
			t.Errorf("the default %v record %x is invalid: %v", typ, data[i], err)
		}
	}
	soa, ok := record.ParseSOA(data[0])
	if want := (record.SOA{Serial: 1, Refresh: 3600, Retry: 900, Expire: 1209600, Minimum: 300}); !ok || soa != want {
		t.Errorf("SOA %+v, want %+v", soa, want)
	}
	if name, _, err := record.NameFromWire(data[1]); err != nil || name.String() != "ns1.Example.com." {
		t.Errorf("NS %s, want ns1.Example.com.", name)
	}
	longApex := record.MustName(strings.Repeat(strings.Repeat("a", 61)+".", 4) + "bcde.")
	if _, err := DefaultZoneData(longApex); err == nil {
		t.Errorf("%s: no error, although ns1 below it would be too long", longApex)
	}
}

func TestTemplateNames(t *testing.T) {
	for name, want := range map[string]bool{
		"web": true, "Büro 2 (x)": false, "büro 2_a.b-c": true, "7": true, strings.Repeat("ä", 40): true,
		"": false, " web": false, "-x": false, "a\n": false, "a\xff": false, strings.Repeat("a", 41): false,
	} {
		if got := isTemplateName(name); got != want {
			t.Errorf("%q: %v, want %v", name, got, want)
		}
	}
}
