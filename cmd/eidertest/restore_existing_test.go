package eidertest_test

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/miekg/dns"
)

// An existing secondary zone without data gets the records and the serial of the backup.
func TestRestoreFillsEmptySecondaryZone(t *testing.T) {
	t.Parallel()
	skipIfSigned(t, "the test compares serials")
	primary := startCluster(t, 1, nil)
	runLines(t, primary, "acl add --zone * --prefix 127.0.0.1 --allow transfer")
	create := "zone create zone.test primaries=" + strings.Replace(primary.Nodes[0].Query, ":", "@", 1)
	source, c := newCluster(t, 1, nil), newCluster(t, 1, nil)
	must(t, source.StartAll())
	must(t, c.StartAll())
	leaderIndex(t, source)
	leaderIndex(t, c)
	runLines(t, source, create)
	waitData(t, source.Nodes[0], "www.zone.test.", dns.TypeA, "192.0.2.80")
	runLines(t, source, "backup saved")
	runLines(t, primary, "acl remove 1")
	runLines(t, c, create)
	restoreInSteps(t, c, func() {}, filepath.Join(source.Dir, "saved"))
	waitData(t, c.Nodes[0], "www.zone.test.", dns.TypeA, "192.0.2.80")
	if got, want := zoneSerial(t, c.Nodes[0], "zone.test."), zoneSerial(t, source.Nodes[0], "zone.test."); got != want {
		t.Errorf("the secondary zone has serial %d, its primary %d", got, want)
	}
}
