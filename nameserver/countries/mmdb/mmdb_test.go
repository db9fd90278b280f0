package mmdb

import (
	"bytes"
	"net"
	"net/netip"
	"strings"
	"testing"

	"github.com/maxmind/mmdbwriter"
	"github.com/maxmind/mmdbwriter/mmdbtype"

	"github.com/eider-dns/eider/nameserver/countries"
)

func file(t *testing.T, ipVersion int, data map[string]mmdbtype.Map) []byte {
	t.Helper()
	tree, err := mmdbwriter.New(mmdbwriter.Options{
		DatabaseType:            "Test-Country",
		IPVersion:               ipVersion,
		IncludeReservedNetworks: true,
		BuildEpoch:              1_700_000_000,
	})
	if err != nil {
		t.Fatal(err)
	}
	for prefix, value := range data {
		_, n, err := net.ParseCIDR(prefix)
		if err != nil {
			t.Fatal(err)
		}
		if err := tree.Insert(n, value); err != nil {
			t.Fatal(err)
		}
	}
	var out bytes.Buffer
	if _, err := tree.WriteTo(&out); err != nil {
		t.Fatal(err)
	}
	return out.Bytes()
}

func TestPublishers(t *testing.T) {
	t.Parallel()
	is := func(s string) mmdbtype.String { return mmdbtype.String(s) }
	for _, tt := range []struct {
		rule string
		data mmdbtype.Map
		want countries.Location
	}{
		{
			"MaxMind, DB-IP",
			mmdbtype.Map{"country": mmdbtype.Map{"iso_code": is("DE")}, "continent": mmdbtype.Map{"code": is("EU")}},
			countries.Location{Country: "DE", Continent: "EU"},
		},
		{
			"IPinfo",
			mmdbtype.Map{"country": is("Germany"), "country_code": is("DE"), "continent": is("Europe"), "continent_code": is("EU")},
			countries.Location{Country: "DE", Continent: "EU"},
		},
		{
			"two-letter codes only",
			mmdbtype.Map{"country": is("DE"), "continent": is("EU")},
			countries.Location{Country: "DE", Continent: "EU"},
		},
		{"a country without a continent", mmdbtype.Map{"country_code": is("DE")}, countries.Location{Country: "DE", Continent: "EU"}},
		{"continents only", mmdbtype.Map{"continent": mmdbtype.Map{"code": is("AS")}}, countries.Location{Continent: "AS"}},
	} {
		for _, version := range []int{4, 6} {
			data := map[string]mmdbtype.Map{"203.0.113.0/24": tt.data}
			if version == 6 {
				data["2001:db8::/32"] = tt.data
			}
			packed, err := Pack(file(t, version, data))
			if err != nil {
				t.Fatalf("%s: cannot pack the file: %v", tt.rule, err)
			}
			m, err := countries.Read(packed)
			if err != nil || m.About.Kind != "Test-Country" || m.About.Built.Year() != 2023 {
				t.Fatalf("%s: Read = %+v, %v; want a Test-Country database from 2023", tt.rule, m, err)
			}
			for address := range data {
				if p := netip.MustParsePrefix(address); m.Of(p.Addr()) != tt.want || m.Of(p.Addr().Prev()) != (countries.Location{}) {
					t.Errorf("%s: %v is in %+v", tt.rule, p, m.Of(p.Addr()))
				}
			}
		}
	}
}

func TestInvalidFiles(t *testing.T) {
	t.Parallel()
	valid := file(t, 6, map[string]mmdbtype.Map{"203.0.113.0/24": {"country": mmdbtype.String("DE")}})
	for _, tt := range []struct {
		rule string
		file []byte
		want string
	}{
		{"another file", []byte("country,prefix\n"), "not a MaxMind DB file"},
		{"nothing", nil, "not a MaxMind DB file"},
		{"truncated", valid[:len(valid)/2], "not a MaxMind DB file"},
		{
			"without countries",
			file(t, 6, map[string]mmdbtype.Map{"203.0.113.0/24": {"autonomous_system_number": mmdbtype.Uint32(64496)}}), `"Test-Country"`,
		},
	} {
		if _, err := Pack(tt.file); err == nil || !strings.Contains(err.Error(), tt.want) {
			t.Errorf("%s: Pack = %v, want an error with %q", tt.rule, err, tt.want)
		}
	}
}
