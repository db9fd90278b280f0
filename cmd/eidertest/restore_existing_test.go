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

// A restore with a token fails if it would have to set or remove a guard.
func TestRestoreWithTokenReportsGuards(t *testing.T) {
	t.Parallel()
	c, addrs := startOperatorCluster(t)
	token, _, _ := strings.Cut(run(t, c, "token", "add", "restorer", "--role", "admin", "-n", "0"), "\n")
	writeFile(t, filepath.Join(c.Dir, "token"), token)
	runLines(t, c, "zone create same.test -n 0", "zone create newer.test -n 0", "zone set same.test guard=removals<50% -n 0",
		"zone set zone.test guard=removals<30% -n 0", "backup saved -n 0",
		"zone set zone.test guard= -n 0", "zone set newer.test guard=removals<30% -n 0")
	args := []string{"restore", "--socket", addrs[0], "--ca", "tls/ca.pem", "--token-file", "token", "saved"}
	out, err := c.Run(args...)
	if err == nil || strings.Contains(out, "guard of zone same.test") {
		t.Errorf("restore: %v %s", err, out)
	}
	for _, want := range []string{"eider zone set zone.test. guard='removals<30%'", "eider zone set newer.test. guard=''"} {
		if !strings.Contains(out, want) {
			t.Errorf("the output lacks %q: %s", want, out)
		}
	}
	runLines(t, c, "zone set zone.test guard=removals<30% -n 0", "zone set newer.test guard= -n 0")
	runEider(t, c, args...)
}
