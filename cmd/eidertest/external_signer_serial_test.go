package eidertest_test

import (
	"path/filepath"
	"strings"
	"testing"
	"time"
)

// The cluster refuses a signed file whose serial it would have to replace, however it arrives.
func TestSignedFileNeedsLaterSerial(t *testing.T) {
	skipIfSigned(t, "another server signs the zone")
	t.Parallel()
	c, s := startCluster(t, 1, nil), newExternalSigner("signed.test.")
	file, serial := filepath.Join(c.Dir, "signed.test.zone"), uint32(10)
	writeFile(t, file, s.sign(serial, intactLines...).text())
	runEider(t, c, "zone", "load", file)
	for _, command := range [][]string{{"load"}, {"replace", s.apex}, {"sync", "--yes"}} {
		args := append(append([]string{"zone"}, command...), file, "-c", c.Config)
		s.expiration = s.expiration.Add(time.Hour)
		for _, stale := range []uint32{serial, serial - 1} {
			writeFile(t, file, s.sign(stale, intactLines...).text())
			if out, err := c.Run(args...); err == nil || !strings.Contains(out, "with a later serial") {
				t.Fatalf("%s of serial %d: %v\n%s", command[0], stale, err, out)
			}
		}
		serial++
		writeFile(t, file, s.sign(serial, intactLines...).text())
		if out, err := c.Run(args...); err != nil {
			t.Fatalf("%s of a later serial: %v\n%s", command[0], err, out)
		}
		waitServedSerial(t, c.Nodes[0], s.apex, serial)
	}
}

// reverse=auto and the signatures of another server exclude each other, in either order.
func TestReverseAutoExcludesExternalSigner(t *testing.T) {
	skipIfSigned(t, "another server signs the zone")
	t.Parallel()
	c, s := startCluster(t, 1, nil), newExternalSigner(autoZone+".")
	file := writeFile(t, filepath.Join(c.Dir, autoZone+".zone"), s.sign(10).text())
	wantRefusal := func(args ...string) {
		t.Helper()
		if out, err := c.Run(append(args, "-c", c.Config)...); err == nil || !strings.Contains(out, "another server signs") {
			t.Errorf("%v: %v\n%s", args, err, out)
		}
	}
	runEider(t, c, "zone", "create", autoZone, "reverse=auto")
	wantRefusal("zone", "load", file)
	runEider(t, c, "zone", "set", autoZone, "reverse=off")
	runEider(t, c, "zone", "load", file)
	wantRefusal("zone", "set", autoZone, "reverse=auto")
}
