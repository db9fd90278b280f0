package protocol_test

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"syscall"
	"testing"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cmd/eidertest"
	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
	"github.com/eider-dns/eider/store/util/testenv"
)

// startDnstapCapture starts fstrm_capture. The returned function stops it and returns the capture
// as decoded by dnstap-ldns.
func startDnstapCapture(t *testing.T, listenArgs ...string) (stop func() string) {
	t.Helper()
	file := filepath.Join(t.TempDir(), "queries.dnstap")
	cmd := exec.Command(RequireProgram(t, "fstrm_capture", "Debian: fstrm-bin"),
		append(listenArgs, "-t", "protobuf:dnstap.Dnstap", "-w", file)...)
	require.NoError(t, eidertest.StartBound(cmd))
	terminate := func() { _ = cmd.Process.Signal(syscall.SIGTERM); _ = cmd.Wait() }
	t.Cleanup(terminate)
	return func() string {
		terminate()
		out, err := RunProgram(t, nil, "", RequireProgram(t, "dnstap-ldns", "Debian: dnstap-ldns"), "-y", "-r", file)
		require.NoError(t, err)
		return out
	}
}

// fstrm_capture receives queries and responses over a Unix socket and over TCP, and dnstap-ldns
// decodes them. A node tolerates the loss of the reader and reconnects.
func TestDnstap(t *testing.T) {
	t.Parallel()
	RequireProgram(t, "fstrm_capture", "Debian: fstrm-bin")
	RequireProgram(t, "dnstap-ldns", "Debian: dnstap-ldns")

	c := NewCluster(t, 2, nil)
	port, err := eidertest.FreePorts(1)
	require.NoError(t, err)
	socket := filepath.Join(t.TempDir(), "dnstap.sock")
	readers := [][]string{{"-u", socket}, {"-a", "127.0.0.1", "-p", strconv.Itoa(port[0])}}
	for i, to := range []string{socket, fmt.Sprintf("127.0.0.1:%d", port[0])} {
		SetNodeConfig(t, c, c.Nodes[i].ID, map[string]any{"dnstap": map[string]any{"to": to}})
	}
	require.NoError(t, os.WriteFile(ZoneFile(c), []byte(ZoneText), 0o644))
	require.NoError(t, c.StartAll("-z", ZoneFile(c)))

	for i, node := range c.Nodes {
		WaitData(t, node, "www.zone.test.", dns.TypeA, "192.0.2.80")
		waitConnected := func(want int) {
			t.Helper()
			testenv.Until(t, fmt.Sprintf("eider_dnstap_connected of node %s is %d", node.ID, want), func() bool {
				return MetricValue(t, node, "eider_dnstap_connected") == want
			})
		}

		for _, name := range []string{"first", "second"} {
			waitConnected(0)
			_, err := node.Ask("udp", name+"-away.zone.test.", dns.TypeMX) // buffered until a reader connects
			require.NoError(t, err)

			stop := startDnstapCapture(t, readers[i]...)
			waitConnected(1)
			before := MetricValue(t, node, "eider_dnstap_sent_total")
			_, err = node.Ask("tcp", name+".wild.zone.test.", dns.TypeTXT)
			require.NoError(t, err)
			testenv.Until(t, "the query is sent", func() bool { return MetricValue(t, node, "eider_dnstap_sent_total") > before })

			got := stop()
			for _, want := range []string{
				"type: AUTH_RESPONSE", `identity: "` + node.ID + `"`, `version: "eider `, "socket_protocol: UDP",
				"socket_protocol: TCP", `query_address: "127.0.0.1"`,
				name + "-away.zone.test.\tIN\tMX", name + ".wild.zone.test.\tIN\tTXT", name + ".wild.zone.test.\t300\tIN\tTXT\t\"any\"",
			} {
				assert.Contains(t, got, want, "node %s", node.ID)
			}
		}

		assert.Zero(t, MetricValue(t, node, `eider_tap_lost_total{reader="dnstap"}`), "node %s", node.ID)
	}
}
