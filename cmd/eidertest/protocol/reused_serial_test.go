package protocol_test

import (
	"fmt"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cmd/eidertest"
	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
	"github.com/eider-dns/eider/cmd/eidertest/helpers/otherservers"
	"github.com/eider-dns/eider/store/util/testenv"
)

// A promoted zone follows its primary again, which reaches the serial that Knot DNS has from the
// cluster. Health reports that until the advice has brought the primary's records to Knot DNS.
func TestSecondaryWithOtherRecordsUnderTheSameSerialIsReported(t *testing.T) {
	SkipIfSigned(t, "a signed secondary zone has its own serials")
	t.Parallel()
	RequireServers(t, otherservers.Knot)
	ports, err := eidertest.FreePorts(1)
	require.NoError(t, err)
	backup := filepath.Join(t.TempDir(), "backup")

	primary := StartCluster(t, 1, nil)
	RunLines(t, primary, "zone create moved.test --ns ns.example.net.", "acl add --zone moved.test --prefix 127.0.0.1 --allow transfer")
	follow := "primaries=" + strings.Replace(primary.Nodes[0].Query, ":", "@", 1)

	config := map[string]any{"cluster": "same", "secret_file": filepath.Join(t.TempDir(), "secret.key")}
	c := StartCluster(t, 1, config)
	RunLines(t, c, "key init-secret", "zone create moved.test "+follow)
	changePrimary := func(text string, refreshOptions ...string) {
		t.Helper()
		Run(t, primary, "record", "set", "www.moved.test", "TXT", text)
		Run(t, c, append([]string{"zone", "refresh", "moved.test"}, refreshOptions...)...)
		waitForMovedText(t, c.Nodes[0].Query, text)
	}
	changePrimary("first")

	// The serial jumps at a promotion, so the primary only meets it again if an operator sets its serial.
	returnWithSameSerial := func(text string) {
		t.Helper()
		previous := ServedSerial(c.Nodes[0], "moved.test.") - 1
		soa := fmt.Sprint("ns.example.net. h.example.net. ", previous, " 3600 900 1209600 300")
		Run(t, primary, "record", "set", "moved.test", "SOA", soa)
		Run(t, c, "zone", "set", "moved.test", follow)
		changePrimary(text, "--force")
	}

	dir := t.TempDir()
	text := Connect(t, c, "knot", "--all-zones", "--address", fmt.Sprint("127.0.0.1@", ports[0]))
	text = strings.Replace(text, "    dnssec-signing:", fmt.Sprintf("    storage: %q\n    dnssec-signing:", dir), 1)
	knot := otherservers.Knot.StartForTest(t, otherservers.Setup{Dir: dir, Port: ports[0], Config: text})
	Run(t, c, "backup", backup)
	promote := func() {
		t.Helper()
		RunLines(t, c, "zone set moved.test primaries=", "record set www.moved.test TXT promoted")
		waitForMovedText(t, knot.Addr, "promoted")
	}

	// A return to the primary, and a later serial there.
	promote()
	returnWithSameSerial("second")
	WantTexts(t, waitForSerialWarning(t, c, true), "at its primary")
	testenv.Until(t, "the secondary does not count as current", func() bool {
		propagation, _ := c.Run("zone", "propagation", "-c", c.Config, "moved.test")
		return strings.Contains(propagation, "a replaced version also had serial")
	})
	changePrimary("third")
	waitForMovedText(t, knot.Addr, "third")
	waitForSerialWarning(t, c, false)

	// A forced transfer, and a promotion, whose jump leaves that serial behind.
	promote()
	returnWithSameSerial("fourth")
	Run(t, c, "zone", "set", "moved.test", "primaries=")
	waitForMovedText(t, knot.Addr, "fourth")
	waitForSerialWarning(t, c, false)

	// The operator states that no secondary has the replaced version.
	returnWithSameSerial("fifth")
	waitForSerialWarning(t, c, true)
	Run(t, c, "zone", "set", "moved.test", "used-serial=")
	waitForSerialWarning(t, c, false)

	// That was wrong. A new cluster of the same name knows none of this, and finds it by comparing the records.
	c = StartEmptyCluster(t, config)
	Run(t, c, "restore", "--yes", backup)
	waitForSerialWarning(t, c, true)
}

// Knot DNS moves from a trial to a cluster whose zone has the same serial, and other records.
func TestSecondaryThatKeepsTheZoneOfATrialIsReported(t *testing.T) {
	SkipIfSigned(t, "the signer changes the serials")
	t.Parallel()
	RequireServers(t, otherservers.Knot)
	ports, err := eidertest.FreePorts(1)
	require.NoError(t, err)
	dir := t.TempDir()

	start := func(name string) (*eidertest.Cluster, otherservers.Setup) {
		c := StartCluster(t, 1, map[string]any{"secret_file": filepath.Join(t.TempDir(), "secret.key")})
		RunLines(t, c, "key init-secret", "zone create moved.test --ns ns.example.net.", "record set www.moved.test TXT "+name)
		RunLines(t, c, "view set office 10.0.0.0/8", "record set www.moved.test@office TXT office") // which Knot DNS does not get

		text := Connect(t, c, "knot", "moved.test", "--address", fmt.Sprint("127.0.0.1@", ports[0]))
		text = strings.Replace(text, "    dnssec-signing:", fmt.Sprintf("    storage: %q\n    dnssec-signing:", dir), 1)
		return c, otherservers.Setup{Dir: dir, Port: ports[0], Config: text}
	}

	_, setup := start("trial")
	knot := otherservers.Knot.StartForTest(t, setup)
	waitForMovedText(t, knot.Addr, "trial")
	knot.Stop()

	c, setup := start("production")
	knot = otherservers.Knot.StartForTest(t, setup)
	raiseSerialAsAdvised(t, c)
	waitForMovedText(t, knot.Addr, "production")
	waitForSerialWarning(t, c, false)
}

func waitForMovedText(t *testing.T, server, want string) {
	t.Helper()
	testenv.Until(t, fmt.Sprintf("%s has the text %q", server, want), func() bool {
		m, err := dns.Exchange(new(dns.Msg).SetQuestion("www.moved.test.", dns.TypeTXT), server)
		return err == nil && len(m.Answer) == 1 && strings.Contains(m.Answer[0].String(), want)
	})
}

func waitForSerialWarning(t *testing.T, c *eidertest.Cluster, want bool) (health string) {
	t.Helper()
	testenv.Until(t, fmt.Sprint("health reports the serial: ", want), func() bool {
		health, _ = c.Run("cluster", "health", "-c", c.Config) // its status is that of the warning
		return strings.Contains(health, "serial_reused") == want
	})
	return health
}

// raiseSerialAsAdvised waits for the warning about a primary zone, and runs its command.
func raiseSerialAsAdvised(t *testing.T, c *eidertest.Cluster) {
	t.Helper()
	advice := regexp.MustCompile("eider record set [^`]+").FindString(waitForSerialWarning(t, c, true))
	out, err := TryShell(t, c, fmt.Sprintf("EIDER_SOCKET=%q %s", c.Nodes[0].Socket, advice))
	require.NoError(t, err, "%q: %v\n%s", advice, err, out)
}
