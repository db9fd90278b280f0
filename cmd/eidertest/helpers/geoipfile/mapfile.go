// Package geoipfile writes GeoIP databases in MaxMind DB format for tests.
//
// It is a separate package so that only the tests that need it depend on mmdbwriter.
package geoipfile

import (
	"fmt"
	"net"
	"os"
	"path/filepath"

	"github.com/maxmind/mmdbwriter"
	"github.com/maxmind/mmdbwriter/mmdbtype"
)

// Write writes a database dated September 2026 into dir. Each network consists of a prefix, a
// country code and a continent code.
func Write(dir string, networks [][3]string) (path string, err error) {
	tree, err := mmdbwriter.New(mmdbwriter.Options{
		DatabaseType:            "GeoLite2-Country",
		IncludeReservedNetworks: true,
		DisableIPv4Aliasing:     true,
		BuildEpoch:              1_790_000_000,
	})
	if err != nil {
		return "", err
	}
	for _, n := range networks {
		_, prefix, err := net.ParseCIDR(n[0])
		if err != nil {
			return "", err
		}
		where := mmdbtype.Map{
			"country":   mmdbtype.Map{"iso_code": mmdbtype.String(n[1])},
			"continent": mmdbtype.Map{"code": mmdbtype.String(n[2])},
		}
		if err := tree.Insert(prefix, where); err != nil {
			return "", err
		}
	}
	path = filepath.Join(dir, fmt.Sprintf("map%d.mmdb", len(networks)))
	file, err := os.Create(path)
	if err != nil {
		return "", err
	}
	if _, err := tree.WriteTo(file); err != nil {
		file.Close()
		return "", err
	}
	return path, file.Close()
}
