package mmdb

import (
	"bytes"
	"net"
	"net/netip"
	"testing"

	"github.com/maxmind/mmdbwriter"
	"github.com/maxmind/mmdbwriter/mmdbtype"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/nameserver/views/geoip"
)

func file(t *testing.T, ipVersion int, data map[string]mmdbtype.Map) []byte {
	t.Helper()
	tree, err := mmdbwriter.New(mmdbwriter.Options{
		DatabaseType:            "Test-Country",
		IPVersion:               ipVersion,
		IncludeReservedNetworks: true,
		BuildEpoch:              1_700_000_000,
	})
	require.NoError(t, err)

	for prefix, value := range data {
		_, n, err := net.ParseCIDR(prefix)
		require.NoError(t, err)
		require.NoError(t, tree.Insert(n, value))
	}

	var out bytes.Buffer
	_, err = tree.WriteTo(&out)
	require.NoError(t, err)
	return out.Bytes()
}

func TestPublishers(t *testing.T) {
	t.Parallel()
	is := func(s string) mmdbtype.String { return mmdbtype.String(s) }
	tests := []struct {
		rule string
		data mmdbtype.Map
		want geoip.Location
	}{
		{
			rule: "MaxMind, DB-IP",
			data: mmdbtype.Map{"country": mmdbtype.Map{"iso_code": is("DE")}, "continent": mmdbtype.Map{"code": is("EU")}},
			want: geoip.Location{Country: "DE", Continent: "EU"},
		},
		{
			rule: "IPinfo",
			data: mmdbtype.Map{"country": is("Germany"), "country_code": is("DE"), "continent": is("Europe"), "continent_code": is("EU")},
			want: geoip.Location{Country: "DE", Continent: "EU"},
		},
		{
			rule: "two-letter codes only",
			data: mmdbtype.Map{"country": is("DE"), "continent": is("EU")},
			want: geoip.Location{Country: "DE", Continent: "EU"},
		},
		{
			rule: "a country without a continent",
			data: mmdbtype.Map{"country_code": is("DE")},
			want: geoip.Location{Country: "DE", Continent: "EU"},
		},
		{
			rule: "continents only",
			data: mmdbtype.Map{"continent": mmdbtype.Map{"code": is("AS")}},
			want: geoip.Location{Continent: "AS"},
		},
	}

	for _, tt := range tests {
		t.Run(tt.rule, func(t *testing.T) {
			for _, version := range []int{4, 6} {
				data := map[string]mmdbtype.Map{"203.0.113.0/24": tt.data}
				if version == 6 {
					data["2001:db8::/32"] = tt.data
				}

				packed, err := Pack(file(t, version, data))
				require.NoError(t, err)
				m, err := geoip.Read(packed)
				require.NoError(t, err)

				assert.Equal(t, "Test-Country", m.About.Kind)
				assert.Equal(t, 2023, m.About.Built.Year())
				for address := range data {
					p := netip.MustParsePrefix(address)
					assert.Equal(t, tt.want, m.Of(p.Addr()), "in %s, IPv%d database", p, version)
					assert.Zero(t, m.Of(p.Addr().Prev()), "before %s, IPv%d database", p, version)
				}
			}
		})
	}
}

func TestInvalidFiles(t *testing.T) {
	t.Parallel()
	valid := file(t, 6, map[string]mmdbtype.Map{"203.0.113.0/24": {"country": mmdbtype.String("DE")}})
	tests := []struct {
		rule string
		file []byte
		want string
	}{
		{rule: "another file", file: []byte("country,prefix\n"), want: "not a MaxMind DB file"},
		{rule: "nothing", file: nil, want: "not a MaxMind DB file"},
		{rule: "truncated", file: valid[:len(valid)/2], want: "not a MaxMind DB file"},
		{
			rule: "without countries",
			file: file(t, 6, map[string]mmdbtype.Map{"203.0.113.0/24": {"autonomous_system_number": mmdbtype.Uint32(64496)}}),
			want: `"Test-Country"`,
		},
	}

	for _, tt := range tests {
		t.Run(tt.rule, func(t *testing.T) {
			_, err := Pack(tt.file)

			assert.ErrorContains(t, err, tt.want)
		})
	}
}
