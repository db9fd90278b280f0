package protocol_test

import (
	"bytes"
	"encoding/binary"
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cmd/eider-conformance/gen"
	"github.com/eider-dns/eider/cmd/eider-conformance/peer"
	"github.com/eider-dns/eider/cmd/eidertest"
	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
	"github.com/eider-dns/eider/store/util/testenv"
)

// The default seed is fixed, so that a failure points to a code change rather than to new random
// zones.
var stableSeed = flag.Uint64("stable-seed", testenv.Seed(20261121), "seed for TestResponsesAreByteStable; 0 picks a new one")

const (
	stableFamilies = 8
	stableChanges  = 400 // one log entry each
	stableQueries  = 250 // per zone family
)

// Nodes at the same serial return identical bytes, except for the ID, cookie and NSID. This holds
// whether a node applied the log, read its checkpoint, installed a snapshot or loaded a dump.
func TestResponsesAreByteStable(t *testing.T) {
	t.Parallel()
	seed := *stableSeed
	if seed == 0 {
		seed = uint64(time.Now().UnixNano())
	}
	t.Logf("seed %d", seed)
	rnd := rand.New(rand.NewPCG(seed, 1))

	c := StartCluster(t, 3, map[string]any{"limits": map[string]any{"trailing_entries": 50, "snapshot_entries": 100}})
	families, files := writeFamilies(t, c.Dir, seed)
	loadZones(t, c, files)

	leader := LeaderIndex(t, c)
	applied := c.Nodes[leader]
	restarted := c.Nodes[(leader+1)%3]
	lagging := c.Nodes[(leader+2)%3]
	testenv.Until(t, "the zones at node "+lagging.ID, func() bool {
		var behind, ahead NodeStatus
		return lagging.Get("/v1/status", &behind) == nil && applied.Get("/v1/status", &ahead) == nil && behind.Applied == ahead.Applied
	})

	// One node misses so many changes that it needs a snapshot.
	lagging.Kill()
	succeeded := 0
	for _, line := range randomChangeLines(rnd, families, stableChanges) {
		response, err := c.Nodes[(leader+rnd.IntN(2))%3].Line(line)
		require.NoError(t, err)
		if strings.HasPrefix(response, "OK") {
			succeeded++
		}
	}
	require.GreaterOrEqual(t, succeeded, stableChanges/4)

	testenv.Until(t, "the log is compacted", func() bool {
		var s struct {
			FirstLog uint64 `json:"log_first"`
		}
		return applied.Get("/v1/status", &s) == nil && s.FirstLog > 200
	})
	require.NoError(t, lagging.Start())
	testenv.Until(t, "a snapshot at node "+lagging.ID, func() bool {
		return strings.Contains(lagging.Log(), "installed a snapshot")
	})

	// Another node reads its checkpoint.
	_, err := restarted.Stop()
	require.NoError(t, err)
	require.NoError(t, restarted.Start())
	RequireSameStores(t, c)

	// A second cluster gets the same content through different operations, from a dump.
	other := StartCluster(t, 1, nil)
	var dumps []string
	for _, f := range families {
		for _, z := range f.Zones {
			out, err := c.Run("zone", "dump", "-c", c.Config, "-n", applied.ID, "--", z.Apex)
			require.NoError(t, err)
			dumps = append(dumps, zoneArg(t, filepath.Join(other.Dir, fmt.Sprintf("dump%d", len(dumps))), z.Apex, out))
		}
	}

	loadZones(t, other, dumps)
	// A cookie takes space in a response, so wait until every node has the cookie secret.
	for _, n := range append(other.Nodes, c.Nodes...) {
		testenv.Until(t, "a cookie of node "+n.ID, func() bool {
			return cookieOf(ExchangeOnce(t, DialFrom(t, n, "127.0.0.1"),
				NewQuery("www.zone.test.", "0102030405060708"), 5*time.Second)) != ""
		})
	}

	var udp, tcp []gen.Question
	for _, f := range families {
		for _, q := range f.Questions(seed, stableQueries) {
			if q.TCP {
				tcp = append(tcp, q)
			} else {
				udp = append(udp, q)
			}
		}
	}

	for _, list := range [][]gen.Question{udp, tcp} {
		packets := stablePackets(rnd, list)
		want := stableResponses(t, applied, packets, list[0].TCP)
		for _, tt := range []struct {
			state string
			node  *eidertest.Node
		}{
			{state: "restarted", node: restarted},
			{state: "restored from a snapshot", node: lagging},
			{state: "in another cluster, loaded from a dump", node: other.Nodes[0]},
		} {
			differ := 0
			for i, got := range stableResponses(t, tt.node, packets, list[0].TCP) {
				if !bytes.Equal(got, want[i]) {
					differ++
					if differ <= 3 {
						t.Errorf("%v: a node %s answers\n%x, want\n%x\n%s",
							list[i], tt.state, got, want[i], messageText(got)+messageText(want[i]))
					}
				}
			}
			t.Logf("tcp %v: %d responses of a node %s: %d differ", list[0].TCP, len(list), tt.state, differ)
		}
	}
}

// writeFamilies writes random zones and returns the arguments for `zone load`.
func writeFamilies(t *testing.T, dir string, seed uint64) (families []*gen.Family, args []string) {
	t.Helper()
	for number := 1; number <= stableFamilies; number++ {
		f := gen.NewFamily(seed, number)
		families = append(families, f)
		for i, z := range f.Zones {
			args = append(args, zoneArg(t, filepath.Join(dir, fmt.Sprintf("f%d-%d", number, i)), z.Apex, z.Text()))
		}
	}
	return families, args
}

func zoneArg(t *testing.T, path, apex, text string) string {
	t.Helper()
	require.NoError(t, os.WriteFile(path, []byte(text), 0o644))
	return apex + "=" + path
}

func loadZones(t *testing.T, c *eidertest.Cluster, args []string) {
	t.Helper()
	out, err := c.Run(append([]string{"zone", "load", "-c", c.Config, "-n", "0", "--quiet", "--lenient", "--"}, args...)...)
	require.NoError(t, err, "zone load: %v\n%s", err, out)
}

// randomChangeLines returns lines that remove, re-add and add records in the unsigned zones, since the
// others refuse all changes. Some lines are invalid and will be refused.
func randomChangeLines(rnd *rand.Rand, families []*gen.Family, n int) []string {
	var unsigned []*gen.Zone
	for _, f := range families {
		for _, z := range f.Zones {
			if z.Sign == nil {
				unsigned = append(unsigned, z)
			}
		}
	}

	var lines, removed []string
	for len(lines) < n {
		z := unsigned[rnd.IntN(len(unsigned))]
		rr := z.Plain[rnd.IntN(len(z.Plain))]
		switch rnd.IntN(4) {
		case 0:
			removed = append(removed, gen.Line(rr))
			lines = append(lines, "REMOVE: "+gen.Line(rr))
		case 1:
			if len(removed) > 0 {
				lines = append(lines, "ADD: "+removed[rnd.IntN(len(removed))])
			}
		case 2:
			lines = append(lines, fmt.Sprintf("ADD: %s\t%d\tIN\tA\t192.0.2.%d", z.Apex, rr.Header().Ttl, rnd.IntN(16)))
		case 3:
			lines = append(lines, fmt.Sprintf("ADD: x%d.%s\t300\tIN\tTXT\t\"%d\"", rnd.IntN(8), z.Apex, rnd.IntN(16)))
		}
	}
	return lines
}

// stablePackets encodes the queries. About a quarter of those with EDNS also request NSID and carry
// a client cookie.
func stablePackets(rnd *rand.Rand, list []gen.Question) [][]byte {
	packets := make([][]byte, len(list))
	for i, q := range list {
		packets[i] = q.Packet()
		if q.EDNS && rnd.IntN(4) == 0 {
			p := append(packets[i], 0, dns.EDNS0NSID, 0, 0, 0, dns.EDNS0COOKIE, 0, 8, 1, 2, 3, 4, 5, 6, 7, 8)
			binary.BigEndian.PutUint16(p[len(packets[i])-2:], uint16(len(p)-len(packets[i])))
			packets[i] = p
		}
	}
	return packets
}

// stableResponses returns a node's responses without the parts that may differ between nodes.
func stableResponses(t *testing.T, n *eidertest.Node, packets [][]byte, tcp bool) [][]byte {
	t.Helper()
	responses, err := (&peer.Server{Name: "node " + n.ID, Addr: n.Query, Log: n.Log}).Ask(packets, tcp)
	require.NoError(t, err)
	for i, r := range responses {
		require.GreaterOrEqual(t, len(r), 12, "node %s did not respond to %x", n.ID, packets[i])
		responses[i] = stripNodeSpecific(r)
	}
	return responses
}

// stripNodeSpecific removes the ID, cookie and NSID from a response. Eider puts the OPT record
// last, so its options are located from the end.
func stripNodeSpecific(r []byte) []byte {
	r[0] = 0
	r[1] = 0
	var m dns.Msg
	if m.Unpack(r) != nil || m.IsEdns0() == nil {
		return r
	}
	kept := []byte{}
	size := 0
	for _, o := range m.IsEdns0().Option {
		data, length := optionData(o)
		size += 4 + length
		kept = append(kept, data...)
	}
	start := len(r) - size
	return append(append(r[:start-2:start-2], byte(len(kept)>>8), byte(len(kept))), kept...)
}

// optionData returns the part of an option that is compared, and the option's original length.
func optionData(o dns.EDNS0) (kept []byte, length int) {
	switch o := o.(type) {
	case *dns.EDNS0_NSID:
		return nil, len(o.Nsid) / 2
	case *dns.EDNS0_COOKIE:
		return nil, len(o.Cookie) / 2
	case *dns.EDNS0_EDE:
		return binary.BigEndian.AppendUint16([]byte{0, dns.EDNS0EDE}, o.InfoCode), 2 + len(o.ExtraText)
	}
	panic(fmt.Sprintf("unexpected option: %v", o))
}

func messageText(p []byte) string {
	var m dns.Msg
	if err := m.Unpack(p); err != nil {
		return err.Error() + "\n"
	}
	return m.String()
}
