package protocol_test

import (
	"fmt"
	"math/rand/v2"
	"net"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
	"github.com/eider-dns/eider/store/util/testenv"
)

// A replicated GeoIP database selects the view by the country of the client or of its EDNS Client
// Subnet.
func TestGeoIPViews(t *testing.T) {
	t.Parallel()
	SkipIfSigned(t, "TestSignedViews covers signed views")
	c, token := APICluster(t)

	// Views can name countries before there is a database.
	out, err := c.Run("view", "geoip", "-c", c.Config)
	require.Error(t, err, "view geoip without a database")
	assert.Contains(t, out, "eider view geoip FILE.mmdb")
	assert.Contains(t, Run(t, c, "view", "set", "dach", "country=de,AT"), "without a GeoIP database", "a country view without a database")

	Run(t, c, "view", "set", "europe", "continent=EU")
	Run(t, c, "record", "set", "www.zone.test@dach", "A", "192.0.2.2")
	Run(t, c, "record", "set", "www.zone.test@europe", "A", "192.0.2.3")

	waitAnswer := func(what, from, want string, client string) {
		t.Helper()
		for _, node := range c.Nodes {
			testenv.Until(t, what, func() bool {
				var options []dns.EDNS0
				if client != "" {
					options = []dns.EDNS0{
						&dns.EDNS0_SUBNET{Code: dns.EDNS0SUBNET, Family: 1, SourceNetmask: 24, Address: net.ParseIP(client).To4()},
					}
				}
				_, data := QueryFromClient(t, node, from, "www.zone.test.", dns.TypeA, options...)
				return slices.Equal(data, []string{want})
			})
		}
	}
	const german, french = "127.0.0.2", "127.0.0.3"
	waitAnswer("without a database, all clients get the default records", german, "192.0.2.80", "")

	smallDB := [][3]string{{german + "/32", "DE", "EU"}, {french + "/32", "FR", "EU"}, {"198.51.100.0/24", "AT", "EU"}}
	out = Run(t, c, "view", "geoip", WriteGeoIPDatabase(t, c.Dir, smallDB))
	assert.Contains(t, out, "GeoLite2-Country of 2026-09-")
	assert.Contains(t, out, "countries: AT DE FR")

	waitAnswer("the country selects the view", german, "192.0.2.2", "")
	waitAnswer("the continent is the fallback", french, "192.0.2.3", "")
	waitAnswer("other clients get the default records", OutsideIP, "192.0.2.80", "")
	waitAnswer("the client subnet selects the view", OutsideIP, "192.0.2.2", "198.51.100.0")

	out, err = c.Run("view", "set", "uk", "country=UK", "-c", c.Config)
	require.Error(t, err, "an unknown country")
	assert.Contains(t, out, "no address in UK")

	out, err = c.Run("view", "set", "other", "country=AT", "-c", c.Config)
	require.Error(t, err, "a country in two views")
	assert.Contains(t, out, "already in view dach")

	out = Run(t, c, "record", "explain", "www.zone.test", "--from", french)
	assert.Contains(t, out, "is in view europe (continent=EU)")

	// A backup contains the database and restores it.
	saved := filepath.Join(c.Dir, "saved")
	Run(t, c, "backup", saved)
	Run(t, c, "view", "geoip", "--remove")
	waitAnswer("the database is removed", german, "192.0.2.80", "")
	Run(t, c, "restore", "--with-credentials", saved)
	waitAnswer("the database is restored", german, "192.0.2.2", "")

	// A large database replaces the old one atomically.
	largeDB := smallDB
	r := rand.New(rand.NewPCG(1, 1))
	for i := range 20_000 {
		code := string([]byte{'A' + byte(r.IntN(26)), 'A' + byte(r.IntN(26))})
		largeDB = append(largeDB, [3]string{fmt.Sprintf("%d.%d.%d.0/24", 1+i/6000, i/250%24, i%250), code, "AS"})
	}
	start := time.Now()
	Run(t, c, "view", "geoip", WriteGeoIPDatabase(t, c.Dir, largeDB))
	t.Logf("loaded 20,000 networks in %v", time.Since(start))
	waitAnswer("the new database is in use", german, "192.0.2.2", "")

	a := APIClient{T: t, Node: c.Nodes[1], Token: token}
	status, text, _ := a.Do("GET", "/eider/v1/countries", "")
	assert.Equal(t, 200, status, "GET the database")
	assert.Contains(t, text, `"kind":"GeoLite2-Country"`)

	status, text, _ = a.Do("PUT", "/eider/v1/countries", "country,prefix")
	assert.Equal(t, 422, status, "PUT an invalid database")
	assert.Contains(t, text, "MaxMind DB")

	status, text, _ = a.Do("DELETE", "/eider/v1/countries", "")
	assert.Equal(t, 204, status, text)

	waitAnswer("the database is removed again", german, "192.0.2.80", "")
}
