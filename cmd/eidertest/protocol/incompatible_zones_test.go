package protocol_test

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cmd/eidertest"
	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
	"github.com/eider-dns/eider/store/util/testenv"
)

// The status and a metric report leniently loaded records that secondaries may reject. An RRset
// that exceeds BIND's size limit causes a warning in the response and the log.
func TestZoneIncompatibleWithSecondaries(t *testing.T) {
	t.Parallel()
	c := StartCluster(t, 1, nil)
	node := c.Nodes[0]
	Run(t, c, "acl", "add", "--zone", "zone.test", "--prefix", "127.0.0.1", "--allow", "update")

	// A wildcard NS record needs --lenient.
	file := filepath.Join(c.Dir, "odd.test.zone")
	require.NoError(t, os.WriteFile(file, []byte("$TTL 60\n@ SOA ns.zone.test. h 1 2 3 4 5\n@ NS ns.zone.test.\n*.sub NS ns.zone.test.\n"),
		0o644))
	out, err := c.Run("zone", "load", "odd.test="+file, "-c", c.Config)
	require.Error(t, err, "want a wildcard NS to be refused with a reason")
	assert.Contains(t, out, "odd.test.zone:4:7: expected an owner that is not a wildcard, got *.sub.odd.test.")

	Run(t, c, "zone", "load", "--lenient", "odd.test="+file)

	// The zone is reported until the record is removed.
	waitIncompatible := func(want float64) {
		t.Helper()
		testenv.Until(t, fmt.Sprintf("%v zones are incompatible", want), func() bool {
			n, err := node.Figure("eider_zones_unfit")
			return err == nil && n == want
		})
	}
	waitIncompatible(1)
	out = Run(t, c, "cluster", "status")
	assert.Contains(t, out, "secondaries may refuse zone odd.test. because of *.sub.odd.test. NS: expected an owner that is not a wildcard",
		"the status does not name the record")

	response, err := node.Line("REMOVE: *.sub.odd.test NS")
	require.NoError(t, err)
	require.Regexp(t, "^OK", response)

	waitIncompatible(0)

	const bindLimit = 100
	var lines []string
	for i := range bindLimit + 1 {
		lines = append(lines, fmt.Sprintf("ADD: many.zone.test 60 A 10.0.0.%d", i))
	}
	_, err = node.Lines(lines[:bindLimit]...)
	require.NoError(t, err)

	response, err = node.Line(lines[bindLimit])
	assert.NoError(t, err)
	assert.Regexp(t, "^OK", response)
	assert.Contains(t, response, "many.zone.test. has more than 100 A records")

	// For an UPDATE, the warning is in the log.
	m := new(dns.Msg)
	m.SetUpdate("zone.test.")
	rr, err := dns.NewRR("many.zone.test. 60 IN A 10.0.1.1")
	require.NoError(t, err)
	m.Insert([]dns.RR{rr})
	client := dns.Client{Net: "tcp", Timeout: eidertest.Patience}
	r, _, err := client.Exchange(m, node.Query)
	require.NoError(t, err)
	require.Equal(t, dns.RcodeSuccess, r.Rcode)

	testenv.Until(t, "the log warns about the RRset size", func() bool {
		return strings.Contains(node.Log(), "many.zone.test. has more than 100 A records")
	})
}
