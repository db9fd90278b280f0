package countries

import (
	"net/netip"
	"testing"
)

// Databases with a single address family can be loaded one after the other.
func TestMerge(t *testing.T) {
	of := func(country string, prefixes ...string) *Map {
		var b Builder
		for _, p := range prefixes {
			if err := b.Add(netip.MustParsePrefix(p), Location{country, ContinentOf(country)}); err != nil {
				t.Fatal(err)
			}
		}
		m, err := Read(b.Pack())
		if err != nil {
			t.Fatal(err)
		}
		return m
	}
	const v4, v6 = "203.0.113.0/24", "2001:db8::/32"
	for _, tt := range []struct {
		rule       string
		m, other   *Map
		four, six  string
		wantMerged bool
	}{
		{"IPv4 after IPv6", of("DE", v4), of("FR", v6), "DE", "FR", true},
		{"IPv6 after IPv4", of("DE", v6), of("FR", v4), "FR", "DE", true},
		{"a newer file for one family", of("DE", v4), of("FR", v4, v6), "DE", "FR", true},
		{"a file with both families", of("DE", v4, v6), of("FR", v4, v6), "", "", false},
		{"a newer file for the only family", of("DE", v4), of("FR", v4), "", "", false},
	} {
		packed, merged := tt.m.Merge(tt.other)
		if merged != tt.wantMerged {
			t.Errorf("%s: merged=%v", tt.rule, merged)
		}
		if !merged {
			continue
		}
		got, err := Read(packed)
		if err != nil {
			t.Fatal(err)
		}
		four := got.Of(netip.MustParseAddr("203.0.113.9"))
		six := got.Of(netip.MustParseAddr("2001:db8::9"))
		if four.Country != tt.four || six.Country != tt.six || four.Continent != "EU" {
			t.Errorf("%s: %+v and %+v", tt.rule, four, six)
		}
	}
}

func TestContinentOf(t *testing.T) {
	if n := len(continentOf); n != 250 {
		t.Errorf("%d countries have a continent, want 250: those of ISO 3166-1 and XK", n)
	}
	for country, want := range map[string]string{"DE": "EU", "US": "NA", "AQ": "AN", "ZZ": ""} {
		if got := ContinentOf(country); got != want {
			t.Errorf("%s is in %q, want %q", country, got, want)
		}
	}
}
