package migration_test

import (
	"bytes"
	"encoding/json"
	"errors"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cmd/eidertest"
	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
	"github.com/eider-dns/eider/cmd/eidertest/helpers/otherservers"
	"github.com/eider-dns/eider/store/util/testenv"
)

// startReferenceServer starts a third-party server with a dump of the cluster's example.org zone.
// Not all servers can read the original file, which uses $GENERATE.
func startReferenceServer(t *testing.T, c *eidertest.Cluster, m *otherservers.Make) *otherservers.Server {
	t.Helper()
	RequireServers(t, m)
	zone := otherservers.Zone{
		Apex: "example.org",
		File: WriteFile(t, filepath.Join(t.TempDir(), "example.org.zone"), Run(t, c, "zone", "dump", "example.org")),
	}
	if m == otherservers.NSD {
		zone.More = "  provide-xfr: 127.0.0.1 NOKEY\n"
	}
	setup := otherservers.Setup{Dir: t.TempDir(), Zones: []otherservers.Zone{zone}}
	if m == otherservers.PowerDNS {
		setup.Options = "dname-processing=yes\n"
	}
	s := m.StartForTest(t, setup)
	testenv.Until(t, m.Name+" has the zone", func() bool { return FirstAnswer(s.Addr, "sip1.example.org", dns.TypeA) != "" })
	return s
}

// `eider compare` finds no differences between a cluster and other servers with the same zone.
// After a change, it reports the differences by cause.
func TestCompare(t *testing.T) {
	t.Parallel()
	SkipIfSigned(t, "the other servers do not sign")
	c := StartCluster(t, 1, nil)
	Run(t, c, "zone", "load", ExampleZone(t))
	addr := "@" + c.Nodes[0].Query

	t.Run("no differences", func(t *testing.T) {
		for _, m := range []*otherservers.Make{otherservers.NSD, otherservers.Knot, otherservers.BIND, otherservers.PowerDNS} {
			t.Run(m.Name, func(t *testing.T) {
				t.Parallel()
				old := startReferenceServer(t, c, m)

				out := Run(t, c, "compare", "@"+old.Addr, addr, "--zone", "example.org", "--rate", "0")
				assert.Regexp(t, `^\d\d\d queries, 0 differences`, out)
				if m != otherservers.NSD {
					return
				}

				all := RunEider(t, c, "compare", "@"+old.Addr, addr, "--transfer", "example.org")
				assert.Equal(t, firstWord(out), firstWord(all), "with --transfer")

				all = RunEider(t, c, "compare", old.Addr, addr, "--zone-file", ExampleZone(t))
				assert.Equal(t, firstWord(out), firstWord(all), "with --zone-file")
			})
		}
	})

	old := startReferenceServer(t, c, otherservers.Knot)
	Run(t, c, "record", "remove", "web.example.org", "CNAME")
	Run(t, c, "record", "set", "mail.example.org", "3600", "A", "192.0.2.26")
	list := filepath.Join(t.TempDir(), "list")
	WriteFile(t, list, "www.example.org A\nwww.example.org A\nweb.example.org A\nmail.example.org A\nwww.example.net A\n")

	t.Run("differences by cause", func(t *testing.T) {
		out, err := c.Run("compare", "@"+old.Addr, addr, list, "--settle", "0s")

		for _, want := range []string{
			"4 queries, 2 differences", "1  rcode (OLD NOERROR, NEW NXDOMAIN)", "- web.example.org. 3600 IN CNAME www.example.org.",
			"1  answer:", "- mail.example.org. 3600 IN A 192.0.2.25", "+ mail.example.org. 3600 IN A 192.0.2.26",
		} {
			assert.Contains(t, out, want)
		}
		assert.Equal(t, 1, exitCode(err))
	})

	t.Run("the end of --for is an error only before the end of a list", func(t *testing.T) {
		args := []string{"compare", "@" + old.Addr, addr, "--for", "300ms", "--rate", "1"}

		ofList, err := c.Run(append(args, "--zone-file", ExampleZone(t))...)
		ofLiveQueries, _ := c.Run(append(args, "--dnstap", filepath.Join(c.Dir, "tap"))...)

		assert.Equal(t, 1, exitCode(err))
		assert.Contains(t, ofList, "is incomplete")
		assert.Contains(t, ofLiveQueries, "no queries to compare")
	})

	t.Run("differences as JSON", func(t *testing.T) {
		out, err := c.Run("compare", "@"+old.Addr, addr, list, "--settle", "0s", "--json")

		assert.Equal(t, 1, exitCode(err))
		lines := strings.Split(strings.TrimSpace(out), "\n")
		require.Len(t, lines, 3)

		var difference struct{ Name, Cause string }
		require.NoError(t, json.Unmarshal([]byte(lines[0]), &difference))
		assert.NotEmpty(t, difference.Name)
		assert.NotEmpty(t, difference.Cause)

		var summary struct {
			Summary struct{ Questions, Differences int }
		}
		require.NoError(t, json.Unmarshal([]byte(lines[2]), &summary))
		assert.Equal(t, 2, summary.Summary.Differences)
	})
}

func firstWord(s string) string {
	word, _, _ := strings.Cut(s, " ")
	return word
}

func exitCode(err error) int {
	if exitErr, ok := errors.AsType[*exec.ExitError](err); ok {
		return exitErr.ExitCode()
	}
	return 0
}

// With --dnstap, live client queries are replayed against another server.
func TestCompareShadow(t *testing.T) {
	t.Parallel()
	SkipIfSigned(t, "the other server does not sign")

	socket := filepath.Join(t.TempDir(), "dnstap.sock")
	c := NewCluster(t, 1, map[string]any{})
	SetNodeConfig(t, c, c.Nodes[0].ID, map[string]any{"dnstap": map[string]any{"to": socket}})
	require.NoError(t, c.StartAll("-z", ExampleZone(t)))
	WaitData(t, c.Nodes[0], "sip1.example.org.", dns.TypeA, "192.0.2.31")
	other := startReferenceServer(t, c, otherservers.Knot)

	cmd := exec.Command(Binary, "compare", "@"+c.Nodes[0].Query, "@"+other.Addr, "--dnstap", socket)
	var out bytes.Buffer
	cmd.Stdout = &out
	cmd.Stderr = &out
	require.NoError(t, eidertest.StartBound(cmd))
	testenv.Until(t, "the node is connected to dnstap", func() bool {
		return MetricValue(t, c.Nodes[0], "eider_dnstap_connected") == 1
	})

	for _, name := range []string{"www.example.org.", "sip1.example.org.", "nothing.example.org."} {
		_, err := c.Nodes[0].Ask("udp", name, dns.TypeA)
		require.NoError(t, err)
	}

	// `eider compare` queries the node too, so each query is logged twice. It skips the duplicates.
	testenv.Until(t, "the queries were logged", func() bool { return MetricValue(t, c.Nodes[0], "eider_dnstap_sent_total") >= 6 })
	require.NoError(t, cmd.Process.Signal(syscall.SIGINT))

	require.NoError(t, cmd.Wait(), "output: %s", &out)
	assert.Contains(t, out.String(), " queries, 0 differences")
	assert.NotRegexp(t, "^0 ", out.String())
}
