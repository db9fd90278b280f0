package dnssec_test

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
)

// The cluster refuses a signed file whose serial it would have to replace, however it arrives.
func TestSignedFileNeedsLaterSerial(t *testing.T) {
	SkipIfSigned(t, "another server signs the zone")
	t.Parallel()
	c := StartCluster(t, 1, nil)
	s := newExternalSigner("signed.test.")
	file := filepath.Join(c.Dir, "signed.test.zone")
	serial := uint32(10)
	WriteFile(t, file, s.sign(serial, intactLines...).text())
	RunEider(t, c, "zone", "load", file)
	for _, command := range [][]string{{"load"}, {"replace", s.apex}, {"sync", "--yes"}} {
		args := append(append([]string{"zone"}, command...), file, "-c", c.Config)
		s.expiration = s.expiration.Add(time.Hour)
		for _, stale := range []uint32{serial, serial - 1} {
			WriteFile(t, file, s.sign(stale, intactLines...).text())
			out, err := c.Run(args...)
			require.Error(t, err)
			require.Contains(t, out, "with a later serial")
		}
		serial++
		WriteFile(t, file, s.sign(serial, intactLines...).text())
		out, err := c.Run(args...)
		require.NoError(t, err, out)
		waitServedSerial(t, c.Nodes[0], s.apex, serial)
	}
}

// The same signed file can be loaded again, also after its zone was deleted. Another file with that
// serial cannot, and previews report it.
func TestSignedFileCanBeRepeated(t *testing.T) {
	SkipIfSigned(t, "another server signs the zone")
	t.Parallel()
	c := StartCluster(t, 1, nil)
	s := newExternalSigner("signed.test.")

	want := func(text string, succeeds bool, args ...string) {
		t.Helper()
		out, err := c.Run(append(args, "-c", c.Config)...)
		require.Equal(t, succeeds, err == nil, "%v: %v\n%s", args, err, out)
		require.Contains(t, out, text, "%v", args)
	}

	for i, names := range []int{1, 1000} { // one change, and several
		serial := uint32(10 + i)
		lines := []string{fmt.Sprintf("$GENERATE 1-%d h$ 1 A 192.0.2.1", names)}
		file := WriteFile(t, filepath.Join(c.Dir, "signed.test.zone"), s.sign(serial, lines...).text())
		other := WriteFile(t, filepath.Join(c.Dir, "other"), s.sign(serial, append(lines, "new A 192.0.2.2")...).text())

		want("OK ", true, "zone", "load", file)
		want("UNCHANGED", true, "zone", "load", file)
		want("with a later serial", false, "zone", "sync", "--check", s.apex+"="+other)
		if names == 1 {
			want("with a later serial", false, "zone", "replace", "--dry-run", s.apex, other)
		}

		// The same holds after the zone was deleted.
		want("OK ", true, "zone", "delete", s.apex, "--force")
		want("with a later serial", false, "zone", "load", s.apex+"="+other)
		want(fmt.Sprintf("serial=%d ", serial), true, "zone", "load", file)
		want("OK ", true, "dnssec", "check", s.apex)
	}
}

// dnssec check verifies the ZONEMD record of a served zone.
func TestServedDigestIsChecked(t *testing.T) {
	SkipIfSigned(t, "another server signs the zone")
	t.Parallel()
	c := StartCluster(t, 1, nil)
	s := newExternalSigner("signed.test.")
	version := s.sign(10, "@ ZONEMD 10 1 1 "+strings.Repeat("00", 48))
	RunEider(t, c, "zone", "load", "--lenient", WriteFile(t, filepath.Join(c.Dir, "signed.test.zone"), version.text()))
	out, err := c.Run("dnssec", "check", s.apex, "-c", c.Config)
	require.Error(t, err, out)
	assert.Contains(t, out, "does not match its ZONEMD")
}

// reverse=auto and the signatures of another server exclude each other, in either order.
func TestReverseAutoExcludesExternalSigner(t *testing.T) {
	SkipIfSigned(t, "another server signs the zone")
	t.Parallel()
	c := StartCluster(t, 1, nil)
	s := newExternalSigner(AutoZone + ".")
	file := WriteFile(t, filepath.Join(c.Dir, AutoZone+".zone"), s.sign(10).text())
	wantRefusal := func(args ...string) {
		t.Helper()
		MustFail(t, c, "another server signs", append(args, "-c", c.Config)...)
	}
	RunEider(t, c, "zone", "create", AutoZone, "reverse=auto")
	wantRefusal("zone", "load", file)
	RunEider(t, c, "zone", "set", AutoZone, "reverse=off")
	RunEider(t, c, "zone", "load", file)
	wantRefusal("zone", "set", AutoZone, "reverse=auto")
}
