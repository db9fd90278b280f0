// Package mmdb reads GeoIP databases in the MaxMind DB format.
//
// It knows the fields that different publishers use for countries and continents.
package mmdb

import (
	"fmt"
	"net/netip"

	"github.com/oschwald/maxminddb-golang/v2"

	"github.com/eider-dns/eider/nameserver/views/geoip"
)

// Fields with two-letter codes: first those of MaxMind and DB-IP, then those of IPinfo and others.
var (
	countryAt   = [][]any{{"country", "iso_code"}, {"country_code"}, {"country"}}
	continentAt = [][]any{{"continent", "code"}, {"continent_code"}, {"continent"}}
)

var ipv4, ipv4InIPv6 = netip.MustParsePrefix("0.0.0.0/0"), netip.MustParsePrefix("::/96")

// Pack converts a file to the format of geoip.Read. The result does not refer to file.
func Pack(file []byte) ([]byte, error) {
	r, err := maxminddb.OpenBytes(file)
	if err != nil {
		return nil, fmt.Errorf("not a MaxMind DB file (.mmdb): %w", err)
	}
	defer r.Close()

	c := converter{
		reader:   r,
		builder:  geoip.Builder{About: geoip.About{Kind: r.Metadata.DatabaseType, Built: r.Metadata.BuildTime()}},
		byOffset: map[uintptr]geoip.Location{},
	}
	if err := c.addNetworks(ipv4, netip.Prefix{}); err != nil {
		return nil, err
	}
	if r.Metadata.IPVersion == 6 {
		if err := c.addNetworks(netip.PrefixFrom(netip.IPv6Unspecified(), 0), ipv4InIPv6); err != nil {
			return nil, err
		}
	}

	if !c.hasLocations {
		return nil, fmt.Errorf("the database %.40q contains no countries; use one like GeoLite2-Country", r.Metadata.DatabaseType)
	}
	return c.builder.Pack(), nil
}

// converter copies the networks of a MaxMind DB file to a builder.
type converter struct {
	reader       *maxminddb.Reader
	builder      geoip.Builder
	byOffset     map[uintptr]geoip.Location // decoded data by its offset, since networks share their data
	hasLocations bool                       // at least one network had a location
}

// addNetworks adds the networks within a prefix. If skip is valid, it omits those that overlap skip,
// and all IPv4 networks.
func (c *converter) addNetworks(within, skip netip.Prefix) error {
	for result := range c.reader.NetworksWithin(within) {
		if err := result.Err(); err != nil {
			return fmt.Errorf("invalid MaxMind DB file: %w", err)
		}

		network := result.Prefix()
		if skip.IsValid() && (network.Addr().Is4() || network.Overlaps(skip)) {
			continue
		}

		location, ok := c.byOffset[result.Offset()]
		if !ok {
			location = geoip.Location{Country: codeAt(result, countryAt), Continent: codeAt(result, continentAt)}
			if location.Continent == "" {
				location.Continent = geoip.ContinentOf(location.Country)
			}
			c.byOffset[result.Offset()] = location
		}

		c.hasLocations = c.hasLocations || location != geoip.Location{}
		if err := c.builder.Add(network, location); err != nil {
			return err
		}
	}
	return nil
}

// codeAt returns the first value that consists of two capital letters, or an empty string.
func codeAt(r maxminddb.Result, paths [][]any) string {
	for _, path := range paths {
		var s string
		if r.DecodePath(&s, path...) == nil && geoip.ValidCode(s) {
			return s
		}
	}
	return ""
}
