package protocol_test

import (
	"fmt"
	"math/rand/v2"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cmd/eidertest"
	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
	"github.com/eider-dns/eider/cmd/eidertest/helpers/otherservers"
	"github.com/eider-dns/eider/store/util/testenv"
)

// NSD and Knot follow a zone that is set up as in docs/secondaries.md. A rollback of 1,000 random
// changes reaches them as one IXFR with a higher serial. They also follow when the zone is deleted
// and set up again, because its serial continues.
func TestSecondariesFollowRollback(t *testing.T) {
	t.Parallel()
	names := []string{"nsd", "knot"}
	RequireServers(t, otherservers.NSD, otherservers.Knot)

	c := NewCluster(t, 3, map[string]any{"secret_file": "secret.key"})
	large := secondaryZone // large enough that the rollback is smaller than the zone
	for i := range 200 {
		large += fmt.Sprintf("rest%d TXT \"%s\"\n", i, strings.Repeat("r", 100))
	}
	require.NoError(t, os.WriteFile(ZoneFile(c), []byte(large), 0o644))
	require.NoError(t, c.Nodes[0].Start("-z", ZoneFile(c)))
	require.NoError(t, c.Nodes[1].Start())
	require.NoError(t, c.Nodes[2].Start())
	for _, node := range c.Nodes {
		WaitData(t, node, "www.zone.test.", dns.TypeA, "192.0.2.80")
	}

	// The commands of the manual allow transfers and NOTIFY.
	ports, err := eidertest.FreePorts(len(names))
	require.NoError(t, err)
	Run(t, c, "key", "init-secret")
	secret := ""
	var zoneCommands [][]string // their rules and settings end with the zone
	replacer := strings.NewReplacer("example.com", "zone.test", "198.51.100.7%",
		fmt.Sprintf("127.0.0.1@%d%%", ports[0]), "198.51.100.8%", fmt.Sprintf("127.0.0.1@%d%%", ports[1]))

	for line := range strings.Lines(ManualBlock(t, "transfers:")) {
		line, _, _ = strings.Cut(line, "#")
		args := strings.Fields(replacer.Replace(strings.TrimPrefix(line, "eider ")))
		out := Run(t, c, args...)
		if strings.HasPrefix(line, "eider key export") {
			found := regexp.MustCompile(`secret "?([A-Za-z0-9+/=]+)`).FindStringSubmatch(out)
			require.NotNil(t, found, out)
			secret = found[1]
		}
		if args[0] != "key" {
			zoneCommands = append(zoneCommands, args)
		}
	}
	allowListZone := []string{"acl", "add", "--zone", "zone.test", "--prefix", "127.0.0.1", "--allow", "transfer"}
	Run(t, c, allowListZone...)

	var primaries []string
	for _, node := range c.Nodes {
		_, port := HostPort(t, node)
		primaries = append(primaries, port)
	}
	var servers []*secondaryServer
	for i, name := range names {
		servers = append(servers,
			startSecondary(t, name, strconv.Itoa(ports[i]), secret, append(primaries[i:len(primaries):len(primaries)], primaries[:i]...)))
	}

	// waitInSync waits until all secondaries match node 0, and returns the zone.
	waitInSync := func(what string) (serial uint32, content string) {
		t.Helper()
		serial, content, err := ListZone(c.Nodes[0].Query, "")
		require.NoError(t, err)
		for _, s := range servers {
			got := ""
			testenv.Until(t, fmt.Sprintf("%s, %s has serial %d", what, s.name, serial), func() bool {
				if serialOf(s.query) != serial {
					return false
				}

				// An NSD process from before the last reload may still accept this connection while
				// its successor answers UDP.
				gotSerial, list, err := ListZone(s.query, "")
				got = list
				return err == nil && gotSerial == serial
			})
			require.Equal(t, content, got, "%s, %s", what, s.name)
		}
		return serial, content
	}

	transferCount := func(outcome string) (n int) {
		for _, node := range c.Nodes {
			n += MetricValue(t, node, `eider_transfers_total{outcome="`+outcome+`"}`)
		}
		return n
	}
	withoutSOASignature := func(content string) string { // it depends on the serial
		return regexp.MustCompile(`(?m)^.* in rrsig soa .*\n?`).ReplaceAllString(content, "")
	}
	first, original := waitInSync("at first")

	// The secondaries follow random changes.
	const changes = 1000
	rnd := rand.New(rand.NewPCG(20261121, 1))
	for batch := range 10 {
		node := c.Nodes[batch%3]
		var lines []string
		for range changes / 10 {
			owner := fmt.Sprintf("n%d.zone.test", rnd.IntN(40))
			lines = append(lines, []string{
				fmt.Sprintf("ADD: %s %d A 192.0.2.%d", owner, 60*(1+rnd.IntN(3)), rnd.IntN(4)),
				fmt.Sprintf("ADD: %s 60 TXT \"%d\"", owner, rnd.IntN(4)),
				fmt.Sprintf("REMOVE: %s A 192.0.2.%d", owner, rnd.IntN(4)),
				"REMOVE: " + owner,
			}[rnd.IntN(4)])
		}

		lines = append(lines, fmt.Sprintf("ADD: batch%d.zone.test 60 A 192.0.2.1", batch))
		for part := range slices.Chunk(lines, 50) { // larger batches may share a serial
			responses, err := node.Lines(part...)
			require.NoError(t, err)
			for i, response := range responses {
				require.Regexp(t, "^(OK|UNCHANGED|NOT-FOUND)", response, part[i])
			}
		}
	}

	waitSerial := func(serial uint32) {
		t.Helper()
		testenv.Until(t, "all nodes have the serial", func() bool {
			return serialOf(c.Nodes[0].Query) == serial && serialOf(c.Nodes[1].Query) == serial && serialOf(c.Nodes[2].Query) == serial
		})
	}
	waitSerial(max(serialOf(c.Nodes[0].Query), serialOf(c.Nodes[1].Query), serialOf(c.Nodes[2].Query)))
	changed, modified := waitInSync("after the changes")
	require.GreaterOrEqual(t, changed, first+changes/4)
	require.NotEqual(t, original, modified)

	// The rollback reaches them by IXFR.
	axfrBefore := transferCount("axfr")
	ixfrBefore := transferCount("ixfr")
	out := Run(t, c, "zone", "rollback", "zone.test", strconv.Itoa(int(first)), "-n", FollowerOf(t, c).ID)
	_, text, _ := strings.Cut(out, "serial=")
	rollbackSerial, err := strconv.ParseUint(strings.Fields(text)[0], 10, 32)
	require.NoError(t, err)
	waitSerial(uint32(rollbackSerial))
	serial, content := waitInSync("after the rollback")
	assert.Equal(t, uint32(rollbackSerial), serial)
	assert.Greater(t, serial, changed)
	assert.Equal(t, withoutSOASignature(original), withoutSOASignature(content))
	assert.GreaterOrEqual(t, transferCount("ixfr")-ixfrBefore, len(servers), "IXFRs")
	assert.Equal(t, 1, transferCount("axfr")-axfrBefore, "only waitInSync uses AXFR")

	// They follow a zone that is deleted and created again.
	Run(t, c, "zone", "delete", "zone.test")
	Run(t, c, "zone", "create", "zone.test")
	for _, args := range append(zoneCommands, allowListZone) {
		Run(t, c, args...)
	}
	Run(t, c, "record", "add", "new.zone.test", "60", "A", "192.0.2.99")
	waitSerial(max(serialOf(c.Nodes[0].Query), serialOf(c.Nodes[1].Query), serialOf(c.Nodes[2].Query)))
	recreated, content := waitInSync("after re-creation")
	assert.Greater(t, recreated, serial)
	assert.Contains(t, content, "new.zone.test.")
	assert.NotContains(t, content, "www.zone.test.")
}

// The response to an unauthorized NOTIFY does not reveal whether a zone exists or is a secondary
// zone.
func TestNotifyFromUnknownClients(t *testing.T) {
	t.Parallel()
	c := StartCluster(t, 1, nil)
	Run(t, c, "zone", "create", "pulled.test", "primaries=127.0.0.9@1")
	for _, network := range []string{"udp", "tcp"} {
		for _, zone := range []string{"pulled.test.", "zone.test.", "none.test.", "www.zone.test."} {
			packet, err := new(dns.Msg).SetNotify(zone).Pack()
			require.NoError(t, err)
			r, err := exchangeRaw(c.Nodes[0], network, packet)
			require.NoError(t, err)
			r.Question = nil
			r.Id = 0
			want := (dns.MsgHdr{Response: true, Opcode: dns.OpcodeNotify, Authoritative: true, Rcode: dns.RcodeRefused})
			assert.Equal(t, want, r.MsgHdr, zone)
			assert.Zero(t, len(r.Answer)+len(r.Ns)+len(r.Extra), zone)
		}
	}
}
