package dnssec_test

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/store/dnssec"
	"github.com/eider-dns/eider/store/dnssec/validator"
	"github.com/eider-dns/eider/store/record"
)

func host(i int) record.Name { return record.MustName(fmt.Sprintf("h%d.example.", i)) }

// walkChangingZone validates a zone with NSEC3 and the hosts 8 and 9, after damage has changed it.
// As in a busy zone, each step sees another version.
func walkChangingZone(t *testing.T, damage func(content)) []validator.Problem {
	t.Helper()
	z := testZone(t)
	z.Denial = dnssec.NSEC3
	c := zoneOf(t, minimalZone)
	address := record.RRset{Type: record.TypeA, TTL: 60, Data: [][]byte{{10, 0, 0, 1}}}
	c.put(host(8), address)
	c.put(host(9), address)
	signAllDue(t, z, c, testTime)
	damage(c)

	var w validator.Walk
	var found []validator.Problem
	for version, done := 0, false; !done; version++ {
		var problems []validator.Problem
		_, problems, done = w.Step(&validator.Zone{Content: c, Apex: apex, Now: testTime}, version, 1)
		found = append(found, problems...)
		if version == 1 { // behind the walk
			c.put(host(0), address)
			signAllDue(t, z, c, testTime)
		}
	}
	return found
}

func TestWalkAcceptsChangingZone(t *testing.T) {
	problems := walkChangingZone(t, func(content) {})

	assert.Empty(t, problems)
}

func TestWalkFindsOrphansInChangingZone(t *testing.T) {
	problems := walkChangingZone(t, func(c content) {
		c.put(host(9), record.RRset{Type: record.TypeA}) // removes the name, but not its NSEC3
	})

	require.NotEmpty(t, problems)
	assert.Contains(t, problems[0].String(), "1 NSEC3 records that match no name")
}
