package record

import "testing"

// testZones maps the apex of each zone to its settings.
type testZones map[Name]map[ZoneSetting][]byte

func (z testZones) ZoneSetting(apex Name, n ZoneSetting) []byte { return z[apex.Lower()][n] }

func (z testZones) ZoneOf(name Name) (Zone, bool) {
	for ; name != Root; name = name.Parent() {
		if _, ok := z[name.Lower()]; ok {
			return Zone{Apex: name}, true
		}
	}
	return Zone{}, false
}

func TestEachRecordHasOneClass(t *testing.T) {
	on := []byte("auto")
	key := []byte{1, 1, 3, 13, 7, 7}
	zones := testZones{
		MustName("plain."):          {},
		MustName("signed.plain."):   {ZoneDNSSEC: on, ZoneKey + 2: AppendZoneKey(nil, key, []byte{1})},
		MustName("manual.plain."):   {ZoneDNSSEC: on, ZoneKey: AppendZoneKey(nil, key, []byte{1}), ZoneParent: []byte("off")},
		MustName("imported.plain."): {ZoneDNSSEC: on, ZoneKey: AppendZoneKey(nil, key, nil)},
		MustName("digest."):         {ZoneZONEMD: on},
		MustName("reverse."):        {ZoneReverse: on},
		MustName("catalog."):        {ZoneCatalog: []byte(CatalogProducer)},
	}
	ds := func(child string) Ownership {
		return Ownership{RData: DSOf(MustName(child), key, DigestSHA384), Owner: "git"}
	}
	for _, tt := range []struct {
		zone, name string
		t          Type
		ownership  Ownership
		want       Class
	}{
		{"plain.", "www.plain.", TypeA, Ownership{Expires: 1}, ClassUnowned},
		{"plain.", "www.plain.", TypeA, Ownership{Owner: "git"}, ClassOwned},
		{"plain.", "pool.plain.", TypeA, Ownership{}, ClassGenerated},
		{"plain.", "pool.plain.", TypeTXT, Ownership{}, ClassUnowned},
		{"plain.", "plain.", TypeRRSIG, Ownership{}, ClassUnowned},
		{"plain.", "plain.", TypeZONEMD, Ownership{}, ClassUnowned},
		{"plain.", "SIGNED.plain.", TypeDS, ds("signed.plain."), ClassGenerated},
		{"plain.", "signed.plain.", TypeDS, ds("other.plain."), ClassOwned},
		{"plain.", "manual.plain.", TypeDS, ds("manual.plain."), ClassOwned},
		{"plain.", "imported.plain.", TypeDS, ds("imported.plain."), ClassOwned},
		{"plain.", "1.plain.", TypePTR, Ownership{Owner: OwnerReverse}, ClassOwned},
		{"plain.", "version.plain.", TypeTXT, Ownership{}, ClassUnowned},
		{"signed.plain.", "signed.plain.", TypeDNSKEY, Ownership{}, ClassGenerated},
		{"signed.plain.", "a.signed.plain.", TypeDNSKEY, Ownership{}, ClassUnowned},
		{"signed.plain.", "a.signed.plain.", TypeNSEC, Ownership{}, ClassGenerated},
		{"digest.", "digest.", TypeZONEMD, Ownership{}, ClassGenerated},
		{"reverse.", "1.reverse.", TypePTR, Ownership{Owner: OwnerReverse}, ClassGenerated},
		{"reverse.", "1.reverse.", TypePTR, Ownership{}, ClassUnowned},
		{"catalog.", "a.zones.catalog.", TypePTR, Ownership{}, ClassGenerated},
		{"catalog.", "catalog.", TypeNS, Ownership{}, ClassUnowned},
	} {
		c := NewClassifier(zones, MustName(tt.zone))
		c.HasAddressSource = MustName("pool.plain.").Equal
		if got := c.ClassOf(MustName(tt.name), tt.t, tt.ownership); got != tt.want {
			t.Errorf("%s %v of %q in %s: class %d, want %d", tt.name, tt.t, tt.ownership.Owner, tt.zone, got, tt.want)
		}
	}
}
