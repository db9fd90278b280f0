package eidertest_test

import (
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"github.com/miekg/dns"

	"github.com/eider-dns/eider/cmd/eidertest"
)

// setNodeConfig sets keys of a node in the cluster configuration.
func setNodeConfig(t *testing.T, c *eidertest.Cluster, id string, keys map[string]any) {
	t.Helper()
	b, err := os.ReadFile(c.Config)
	must(t, err)
	var conf map[string]any
	must(t, json.Unmarshal(b, &conf))
	maps.Copy(conf["nodes"].(map[string]any)[id].(map[string]any), keys)
	b, err = json.Marshal(conf)
	must(t, err)
	must(t, os.WriteFile(c.Config, b, 0o644))
}

// startDnstapCapture starts fstrm_capture. The returned function stops it and returns the capture
// as decoded by dnstap-ldns.
func startDnstapCapture(t *testing.T, listenArgs ...string) (stop func() string) {
	t.Helper()
	file := filepath.Join(t.TempDir(), "queries.dnstap")
	cmd := exec.Command(requireProgram(t, "fstrm_capture", "Debian: fstrm-bin"),
		append(listenArgs, "-t", "protobuf:dnstap.Dnstap", "-w", file)...)
	must(t, eidertest.StartBound(cmd))
	terminate := func() { _ = cmd.Process.Signal(syscall.SIGTERM); _ = cmd.Wait() }
	t.Cleanup(terminate)
	return func() string {
		terminate()
		out, err := runProgram(t, nil, "", requireProgram(t, "dnstap-ldns", "Debian: dnstap-ldns"), "-y", "-r", file)
		must(t, err)
		return out
	}
}

// fstrm_capture receives queries and responses over a Unix socket and over TCP, and dnstap-ldns
// decodes them. A node tolerates the loss of the reader and reconnects.
func TestDnstap(t *testing.T) {
	t.Parallel()
	requireProgram(t, "fstrm_capture", "Debian: fstrm-bin")
	requireProgram(t, "dnstap-ldns", "Debian: dnstap-ldns")
	c := newCluster(t, 2, nil)
	port, err := eidertest.FreePorts(1)
	must(t, err)
	socket := filepath.Join(t.TempDir(), "dnstap.sock")
	readers := [][]string{{"-u", socket}, {"-a", "127.0.0.1", "-p", strconv.Itoa(port[0])}}
	for i, to := range []string{socket, fmt.Sprintf("127.0.0.1:%d", port[0])} {
		setNodeConfig(t, c, c.Nodes[i].ID, map[string]any{"dnstap": map[string]any{"to": to}})
	}
	must(t, os.WriteFile(zoneFile(c), []byte(zone), 0o644))
	must(t, c.StartAll("-z", zoneFile(c)))
	for i, node := range c.Nodes {
		waitData(t, node, "www.zone.test.", dns.TypeA, "192.0.2.80")
		waitConnected := func(want int) {
			t.Helper()
			must(t, eidertest.Until(fmt.Sprintf("eider_dnstap_connected of node %s is %d", node.ID, want), func() bool {
				return metricValue(t, node, "eider_dnstap_connected") == want
			}))
		}
		for _, name := range []string{"first", "second"} {
			waitConnected(0)
			_, err := node.Ask("udp", name+"-away.zone.test.", dns.TypeMX) // buffered until a reader connects
			must(t, err)
			stop := startDnstapCapture(t, readers[i]...)
			waitConnected(1)
			before := metricValue(t, node, "eider_dnstap_sent_total")
			_, err = node.Ask("tcp", name+".wild.zone.test.", dns.TypeTXT)
			must(t, err)
			must(t, eidertest.Until("the query is sent", func() bool { return metricValue(t, node, "eider_dnstap_sent_total") > before }))
			got := stop()
			for _, want := range []string{
				"type: AUTH_RESPONSE", `identity: "` + node.ID + `"`, `version: "eider `, "socket_protocol: UDP",
				"socket_protocol: TCP", `query_address: "127.0.0.1"`,
				name + "-away.zone.test.\tIN\tMX", name + ".wild.zone.test.\tIN\tTXT", name + ".wild.zone.test.\t300\tIN\tTXT\t\"any\"",
			} {
				if !strings.Contains(got, want) {
					t.Errorf("node %s: %s reader: dnstap-ldns printed no %q in\n%s", node.ID, name, want, tail(got, 3000))
				}
			}
		}
		if lost := metricValue(t, node, `eider_tap_lost_total{reader="dnstap"}`); lost != 0 {
			t.Errorf("node %s: %d messages lost, although the ring buffer was not full", node.ID, lost)
		}
	}
}
