package protocol_test

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cmd/eidertest"
	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
	"github.com/eider-dns/eider/cmd/eidertest/helpers/otherservers"
	"github.com/eider-dns/eider/store/util/testenv"
)

// matrixZone is a zone of the matrix. If its primary keeps a journal, secondaries receive
// incremental transfers, otherwise full ones.
type matrixZone struct {
	signing string // the setting "dnssec"; empty: unsigned
	hosts   int
	history bool
}

// Number of names in a small zone, and in one that needs several messages and, if signed, several
// log entries.
const smallMatrixZone, largeMatrixZone = 5, 1500

func matrixZones() (zones []matrixZone) {
	for _, history := range []bool{false, true} {
		for _, hosts := range []int{smallMatrixZone, largeMatrixZone} {
			for _, signing := range []string{"", "on,nsec", "on,nsec3"} {
				zones = append(zones, matrixZone{signing, hosts, history})
			}
		}
	}
	return zones
}

func (z matrixZone) apex() string {
	transfer := "whole"
	if z.history {
		transfer = "differences"
	}
	return fmt.Sprintf("%s-%d-%s.test", cmp.Or(strings.TrimPrefix(z.signing, "on,"), "unsigned"), z.hosts, transfer)
}

// text returns the zone file. Its refresh interval is one second, since not all servers send
// NOTIFY.
func (z matrixZone) text() string {
	var b strings.Builder
	fmt.Fprintf(&b, "$ORIGIN %s.\n$TTL 300\n@ SOA ns1 hostmaster 5 1 1 1209600 300\n@ NS ns1\nns1 A 192.0.2.1\n"+
		"*.wild TXT any\nchild NS ns.child\nns.child A 192.0.2.53\n",
		z.apex())
	for i := range z.hosts {
		fmt.Fprintf(&b, "h%d A 10.0.%d.%d\n", i, i>>8, i&255)
	}
	return b.String()
}

// matrixServers are the servers between the two clusters: secondaries of the first, primaries of the
// second. in and out report whether they support incremental transfers. The exceptions:
//
//   - NSD sends full transfers, unless it is at least 4.5 and configured to store differences.
//   - PowerDNS always sends full transfers, and requests them unless a zone has the metadata IXFR.
var matrixServers = []struct {
	*otherservers.Make
	in, out       bool
	options, zone string
}{
	{
		otherservers.BIND, true, true,
		"  notify no;\n  allow-transfer { 127.0.0.1; };\n  min-refresh-time 1;\n  serial-query-rate 1000;\n" +
			"  transfers-in 50;\n  transfers-per-ns 50;\n  max-ixfr-ratio unlimited;\n",
		"",
	},
	{otherservers.Knot, true, true, "", ""},
	{otherservers.NSD, true, false, "", "  provide-xfr: 127.0.0.1 NOKEY\n"},
	{
		otherservers.PowerDNS, false, false,
		"secondary=yes\nallow-axfr-ips=127.0.0.1\nallow-notify-from=127.0.0.1\nquery-local-address=127.0.0.1\n", "",
	},
}

// matrixRelay is another server and a node that is its secondary.
type matrixRelay struct {
	name    string
	out     bool
	server  *otherservers.Server
	cluster *eidertest.Cluster
}

// countIncrements returns the number of incremental transfers that a node sent and received.
func countIncrements(t *testing.T, c *eidertest.Cluster) (sent, received int) {
	t.Helper()
	return MetricValue(t, c.Nodes[0], `eider_transfers_total{outcome="ixfr"}`),
		MetricValue(t, c.Nodes[0], `eider_secondary_transfers_total{by="ixfr"}`)
}

// TestMatrix uses Eider as the primary and as the secondary of each other server, with unsigned and
// signed zones, small and large, in full and incremental transfers. Each change and each signature
// is transferred from one cluster through that server to another cluster. All three must have the
// same content.
func TestMatrix(t *testing.T) {
	SkipIfSigned(t, "it has signed and unsigned zones")

	zones := matrixZones()
	primary := matrixNode(t)
	for _, z := range zones {
		path := filepath.Join(primary.Dir, z.apex())
		require.NoError(t, os.WriteFile(path, []byte(z.text()), 0o644))
		Run(t, primary, "zone", "load", path)
		if !z.history {
			Run(t, primary, "zone", "set", z.apex(), "journal=bytes:1")
		}
		if z.signing != "" {
			Run(t, primary, "zone", "set", z.apex(), "dnssec="+z.signing)
		}
	}

	relays := matrixRelays(t, primary, zones)
	requireSame := func(when string, zones []matrixZone) {
		t.Helper()
		for _, z := range zones {
			sameAtRelays(t, when, primary, relays, z.apex())
		}
	}

	for _, z := range zones {
		if z.signing != "" {
			testenv.Until(t, z.apex()+" is signed", func() bool { return firstExpiration(primary, z.apex()) != "" })
		}
	}
	requireSame("at first", zones)

	for _, history := range []bool{false, true} {
		group := slices.DeleteFunc(slices.Clone(zones), func(z matrixZone) bool { return z.history != history })
		sentBefore, _ := countIncrements(t, primary)
		receivedBefore := map[string]int{}
		for _, r := range relays {
			_, receivedBefore[r.name] = countIncrements(t, r.cluster)
		}

		for _, change := range []struct{ name, lines string }{
			{name: "an added name", lines: "ADD: new.ZONE. 60 A 192.0.2.7"},
			{name: "an added name server", lines: "ADD: ZONE. 300 NS ns2.example.net."},
			{name: "a removed name and a changed address", lines: "REMOVE: h1.ZONE. A\nSET: h2.ZONE. 60 A 192.0.2.8"},
			{name: "a removed name server", lines: "REMOVE: ZONE. NS ns2.example.net."},
		} {
			for _, z := range group {
				WantLines(t, primary.Nodes[0], strings.Split(strings.ReplaceAll(change.lines, "ZONE", z.apex()), "\n")...)
			}
			requireSame(change.name, group)
		}
		resignZones(t, primary, group)
		requireSame("signed again", group)

		sent, _ := countIncrements(t, primary)
		assert.Equal(t, history, sent > sentBefore, "history %t", history)
		for _, r := range relays {
			_, received := countIncrements(t, r.cluster)
			assert.Equal(t, history && r.out, received > receivedBefore[r.name], "history %t", history)
		}
	}
}

// matrixNode starts a cluster of one node that allows zone transfers to all local clients.
func matrixNode(t *testing.T) *eidertest.Cluster {
	t.Helper()
	c := NewCluster(t, 1, map[string]any{"secret_file": "secret.key"})
	Run(t, c, "key", "init-secret")
	require.NoError(t, c.StartAll())
	Run(t, c, "cluster", "wait", "--leader")
	Run(t, c, "acl", "add", "--zone", "*", "--prefix", "127.0.0.0/8", "--allow", "transfer")
	return c
}

// matrixRelays starts the other servers as secondaries of a node, and a secondary of each.
func matrixRelays(t *testing.T, primary *eidertest.Cluster, zones []matrixZone) (relays []*matrixRelay) {
	t.Helper()
	var notify []string
	for _, m := range matrixServers {
		if _, err := m.Path(); err != nil {
			t.Logf("skipped: %v", err)
			continue
		}
		s := otherservers.Setup{Dir: t.TempDir(), Options: m.options}
		if m.Make == otherservers.PowerDNS { // it needs a database to serve signed zones
			db := filepath.Join(s.Dir, "dnssec.db")
			out, err := RunProgram(t, nil, "", RequireProgram(t, "pdnsutil", m.Debian), "--config-dir="+s.Dir, "create-bind-db", db)
			require.NoError(t, err, "pdnsutil create-bind-db failed:\n%s", out)
			s.Options += "bind-dnssec-db=" + db + "\n"
		}

		for _, z := range zones {
			s.Zones = append(s.Zones, otherservers.Zone{
				Apex:      z.apex(),
				File:      filepath.Join(s.Dir, z.apex()),
				Primaries: []string{primary.Nodes[0].Query},
				More:      m.zone,
			})
		}

		r := &matrixRelay{name: m.Name, out: m.out, server: m.StartForTest(t, s), cluster: matrixNode(t)}
		notify = append(notify, strings.Replace(r.server.Addr, ":", "@", 1))
		relays = append(relays, r)
	}
	if relays == nil {
		t.Skip("none of the other servers is installed")
	}

	for _, z := range zones {
		Run(t, primary, "zone", "set", z.apex(), "notify=only:"+strings.Join(notify, ","))
		for _, r := range relays {
			Run(t, r.cluster, "zone", "create", z.apex(), "primaries="+strings.Replace(r.server.Addr, ":", "@", 1))
		}
	}
	return relays
}

// sameAtRelays waits until a zone has the same serial everywhere, and requires the same content.
func sameAtRelays(t *testing.T, when string, primary *eidertest.Cluster, relays []*matrixRelay, zone string) {
	t.Helper()
	var wg sync.WaitGroup
	for _, r := range relays {
		wg.Go(func() {
			for _, to := range []struct {
				name,
				addr string
			}{{name: r.name, addr: r.server.Addr}, {name: "the node behind " + r.name, addr: r.cluster.Nodes[0].Query}} {
				var want, got []string
				var wanted, serial uint32
				err := eidertest.Until("the serial of the primary", func() bool {
					want, wanted = TransferOf(primary.Nodes[0].Query, zone, "")
					got, serial = TransferOf(to.addr, zone, "")
					return wanted == serial && serial != 0
				})
				if !assert.NoError(t, err, "%s, %s, %s: %v: it has %d, the primary %d", zone, when, to.name, err, serial, wanted) {
					continue
				}

				got, want = withoutParamTTL(got), withoutParamTTL(want)
				if !slices.Equal(got, want) {
					assert.Fail(t, "the zones differ", "%s, %s, %s: at serial %d it lacks %q and has %q",
						zone, when, to.name, serial, missingLines(want, got), missingLines(got, want))
				}
			}
		})
	}

	wg.Wait()
	if t.Failed() {
		t.FailNow()
	}
}

// withoutParamTTL removes the TTL of NSEC3PARAM records. PowerDNS changes it, and no resolver uses
// it.
func withoutParamTTL(lines []string) (list []string) {
	for _, line := range lines {
		if words := strings.Split(line, "\t"); len(words) > 4 && (words[3] == "nsec3param" || strings.HasPrefix(words[4], "nsec3param ")) {
			line = strings.Join(slices.Delete(words, 1, 2), "\t")
		}
		list = append(list, line)
	}
	slices.Sort(list)
	return list
}

// missingLines returns the first lines that are not in others.
func missingLines(lines, others []string) []string {
	lines = slices.DeleteFunc(slices.Clone(lines), func(line string) bool { return slices.Contains(others, line) })
	return lines[:min(len(lines), 5)]
}

// resignZones replaces all signatures of the zones, and waits until no old signature is left.
func resignZones(t *testing.T, primary *eidertest.Cluster, zones []matrixZone) {
	t.Helper()
	before := map[string]string{}
	for _, z := range zones {
		if z.signing != "" {
			before[z.apex()] = firstExpiration(primary, z.apex())
			Run(t, primary, "zone", "set", z.apex(), "dnssec="+z.signing+",validity=62d")
		}
	}
	for zone, old := range before {
		testenv.Until(t, zone+" is signed again", func() bool { return firstExpiration(primary, zone) > old })
	}
}

// firstExpiration returns the earliest signature expiration of a zone (RFC 4034 section 3.2).
func firstExpiration(c *eidertest.Cluster, zone string) (first string) {
	lines, _ := TransferOf(c.Nodes[0].Query, zone, "")
	for _, line := range lines {
		if words := strings.Fields(line); len(words) > 8 && words[3] == "rrsig" && (first == "" || words[8] < first) {
			first = words[8]
		}
	}
	return first
}
