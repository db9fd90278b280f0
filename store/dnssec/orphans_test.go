package dnssec_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/eider-dns/eider/store/dnssec"
	"github.com/eider-dns/eider/store/dnssec/validator"
	"github.com/eider-dns/eider/store/record"
)

// The validation of a busy zone never sees the same version in all steps.
func TestWalkFindsOrphansInChangingZone(t *testing.T) {
	for _, hasOrphan := range []bool{false, true} {
		z := testZone(t)
		z.Denial = dnssec.NSEC3
		c := zoneOf(t, minimalZone)
		host := func(i int) record.Name { return record.MustName(fmt.Sprintf("h%d.example.", i)) }
		address := record.RRset{Type: record.TypeA, TTL: 60, Data: [][]byte{{10, 0, 0, 1}}}
		c.put(host(8), address)
		c.put(host(9), address)
		signAllDue(t, z, c, testTime)
		if hasOrphan {
			c.put(host(9), record.RRset{Type: record.TypeA})
		}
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
		if len(found) > 0 != hasOrphan || (hasOrphan && !strings.Contains(found[0].String(), "1 NSEC3 records that match no name")) {
			t.Errorf("with an orphan: %t, problems: %v", hasOrphan, found)
		}
	}
}
