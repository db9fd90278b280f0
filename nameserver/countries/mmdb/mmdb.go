// Package mmdb reads GeoIP databases in the MaxMind DB format.
//
// It knows the fields that different publishers use for countries and continents.
package mmdb

import (
	"fmt"
	"net/netip"

	"github.com/oschwald/maxminddb-golang/v2"

	"github.com/eider-dns/eider/nameserver/countries"
)

// Fields with two-letter codes: first those of MaxMind and DB-IP, then those of IPinfo and others.
var (
	countryAt   = [][]any{{"country", "iso_code"}, {"country_code"}, {"country"}}
	continentAt = [][]any{{"continent", "code"}, {"continent_code"}, {"continent"}}
)

var ipv4, ipv4InIPv6 = netip.MustParsePrefix("0.0.0.0/0"), netip.MustParsePrefix("::/96")

// Pack converts a file to the format of countries.Read. The result does not refer to file.
func Pack(file []byte) ([]byte, error) {
	r, err := maxminddb.OpenBytes(file)
	if err != nil {
		return nil, fmt.Errorf("not a MaxMind DB file (.mmdb): %w", err)
	}
	defer r.Close()
	b := countries.Builder{About: countries.About{Kind: r.Metadata.DatabaseType, Built: r.Metadata.BuildTime()}}
	known := map[uintptr]countries.Location{} // by offset, since networks share their data
	found := false
	add := func(within netip.Prefix, skip netip.Prefix) error {
		for result := range r.NetworksWithin(within) {
			if err := result.Err(); err != nil {
				return fmt.Errorf("invalid MaxMind DB file: %w", err)
			}
			p := result.Prefix()
			if skip.IsValid() && (p.Addr().Is4() || p.Overlaps(skip)) {
				continue
			}
			where, seen := known[result.Offset()]
			if !seen {
				where = countries.Location{Country: codeAt(result, countryAt), Continent: codeAt(result, continentAt)}
				if where.Continent == "" {
					where.Continent = countries.ContinentOf(where.Country)
				}
				known[result.Offset()] = where
			}
			found = found || where != countries.Location{}
			if err := b.Add(p, where); err != nil {
				return err
			}
		}
		return nil
	}
	err = add(ipv4, netip.Prefix{})
	if err == nil && r.Metadata.IPVersion == 6 {
		err = add(netip.PrefixFrom(netip.IPv6Unspecified(), 0), ipv4InIPv6)
	}
	if err == nil && !found {
		err = fmt.Errorf("the database %.40q contains no countries; use one like GeoLite2-Country", r.Metadata.DatabaseType)
	}
	if err != nil {
		return nil, err
	}
	return b.Pack(), nil
}

// codeAt returns the first value that consists of two capital letters, or an empty string.
func codeAt(r maxminddb.Result, paths [][]any) string {
	for _, path := range paths {
		var s string
		if r.DecodePath(&s, path...) == nil && countries.ValidCode(s) {
			return s
		}
	}
	return ""
}
