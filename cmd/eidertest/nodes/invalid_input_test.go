package nodes_test

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
	"github.com/eider-dns/eider/store/util/testenv"
)

// Garbage on any input changes nothing and does not stop the node. Inputs that have a response
// report the error. The fuzz targets of the packages go deeper; this test checks the assembled
// binary.
func TestRacedGarbageOnEveryInput(t *testing.T) {
	t.Parallel()
	c := StartCluster(t, 1, nil)
	node := c.Nodes[0]
	var before Digest
	require.NoError(t, node.Get("/v1/digest", &before))
	rnd := rand.New(rand.NewPCG(1, 2))

	junk := func(n int) []byte {
		b := make([]byte, n)
		for i := range b {
			b[i] = byte(rnd.Uint32())
		}
		return b
	}

	t.Run("lines", func(t *testing.T) {
		for _, line := range []string{
			"foo", "ADD:", "ADD: x", "ADD: zone.test A 1.2.3", "REMOVE: ..", "ADD: www.zone.test ANY 1", "ADD: \x00\x01 A 1.2.3.4",
			"ADD: " + strings.Repeat("a", 300) + ".zone.test A 1.2.3.4", "COMMIT", "ADD: www.zone.test TXT \"open",
		} {
			WantLine(t, node, line, "ERROR: ")
		}

		WantLine(t, node, "ADD: else.where A 1.2.3.4", "REFUSED: ")
		WantLine(t, node, "ADD: www.zone.test CNAME x.zone.test", "REFUSED: ")
		require.NoError(t, node.Type(string(junk(10_000))+"\nGARBAGE\n"))
		testenv.Until(t, "a response after the garbage", func() bool { return strings.Contains(node.Output(), "GARBAGE") })
	})

	t.Run("streams", func(t *testing.T) {
		for network, addr := range map[string]string{"unix": node.Socket, "tcp": node.Raft} {
			for i := range 50 {
				conn, err := net.Dial(network, addr)
				require.NoError(t, err)
				b := junk(1 + rnd.IntN(5000))
				if i == 0 {
					b = bytes.Repeat([]byte{'x'}, 1<<20) // an unterminated line
				}
				if i == 1 {
					b = []byte("GET /" + strings.Repeat("y", 1<<20) + " HTTP/1.1\r\n\r\n")
				}

				require.NoError(t, conn.SetDeadline(time.Now().Add(time.Second)))
				_, _ = conn.Write(b)
				_, _ = conn.Read(make([]byte, 100))
				conn.Close()
			}
		}

		conn, err := net.Dial("tcp", node.Query)
		require.NoError(t, err)
		_, _ = conn.Write(junk(5000))
		conn.Close()
	})

	t.Run("packets", func(t *testing.T) {
		conn, err := net.Dial("udp", node.Query)
		require.NoError(t, err)
		defer conn.Close()

		m := new(dns.Msg)
		m.SetQuestion("www.zone.test.", dns.TypeA)
		m.SetEdns0(1232, true)
		good, err := m.Pack()
		require.NoError(t, err)

		for range 20_000 {
			b := junk(rnd.IntN(100))
			if rnd.IntN(2) == 0 { // a valid query with a few bytes changed
				b = bytes.Clone(good)
				for range 1 + rnd.IntN(4) {
					b[rnd.IntN(len(b))] = byte(rnd.Uint32())
				}
			}

			_, _ = conn.Write(b)
		}
	})

	t.Run("zone files", func(t *testing.T) {
		dir := t.TempDir()
		for i, text := range []string{
			"", string(junk(3000)), ZoneText + "bad A 1.2.3\n", "$ORIGIN zone2.test.\n@ SOA a b 1 2 3 4 5\n", "$INCLUDE /dev/zero\n",
		} {
			file := filepath.Join(dir, fmt.Sprintf("bad%d.test.zone", i))
			require.NoError(t, os.WriteFile(file, []byte(text), 0o644))

			out, err := c.Run("zone", "load", "--socket", node.Socket, file)
			require.Error(t, err, "zone load of %.40q: %s", text, out)
			assert.Contains(t, out, "eider: zone load: ", "zone load of %.40q", text)
		}
	})

	t.Run("config", func(t *testing.T) {
		for _, text := range []string{
			"", "{", `{"nodes": {}}`, `{"nodes": {"0": {"raft_loc": "x", "query_loc": 5, "huh": 1}}}`,
			string(junk(1000)), `{"nodes":{"1":"127.0.0.1:4321"}}`,
		} {
			file := filepath.Join(t.TempDir(), "c.json")
			require.NoError(t, os.WriteFile(file, []byte(text), 0o644))

			out, err := exec.Command(Binary, "node", "-n", "0", "-c", file).CombinedOutput()
			require.Error(t, err, "config %.60q: %s", text, out)
			assert.Regexp(t, "^eider: ", string(out), "config %.60q", text)
			assert.NotContains(t, string(out), "goroutine", "config %.60q", text)
		}
	})

	var after Digest
	require.NoError(t, node.Get("/v1/digest", &after))
	if after.Digest != before.Digest && !strings.Contains(node.Log(), "OK") {
		// The digest includes the IDs of refused changes, so check the zone itself.
		out, err := c.Run("zone", "dump", "--socket", node.Socket, "zone.test")
		require.NoError(t, err)
		assert.Contains(t, out, "serial 10\n", "garbage changed the zone")
	}
	require.True(t, node.Running(), "garbage stopped the process")

	WaitData(t, node, "www.zone.test.", dns.TypeA, "192.0.2.80")
	WantLine(t, node, "ADD: still.zone.test A 192.0.2.7", "OK")
}

// Clusters of 1, 5 and 12 nodes start in any order. Each node accepts changes, and all serve them.
func TestClusterSizes(t *testing.T) {
	t.Parallel()
	for _, n := range []int{1, 5, 12} {
		if n == 12 && RaceEnabled {
			continue // twelve processes with the race detector are too much for two cores
		}

		t.Run(fmt.Sprint(n), func(t *testing.T) {
			c := NewCluster(t, n, nil)
			require.NoError(t, os.WriteFile(ZoneFile(c), []byte(ZoneText), 0o644))
			for _, i := range rand.Perm(n) {
				require.NoError(t, c.Nodes[i].Start("-z", ZoneFile(c)))
			}

			want := []string{}
			for i, node := range c.Nodes {
				WaitData(t, node, "www.zone.test.", dns.TypeA, "192.0.2.80")
				addr := fmt.Sprintf("192.0.2.%d", 100+i)
				testenv.Until(t, "a change at node "+node.ID, func() bool {
					got, err := node.Line("ADD: sizes.zone.test A " + addr)
					return err == nil && (strings.HasPrefix(got, "OK") || strings.HasPrefix(got, "UNCHANGED"))
				})

				want = append(want, addr)
			}

			for _, node := range c.Nodes {
				WaitData(t, node, "sizes.zone.test.", dns.TypeA, want...)
			}
		})
	}
}
