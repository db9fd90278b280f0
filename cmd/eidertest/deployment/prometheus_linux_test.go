package deployment_test

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cmd/eidertest"
	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
	"github.com/eider-dns/eider/cmd/eidertest/helpers/otherservers"
)

// monitorWithPrometheus follows docs/monitoring.md. Prometheus runs on the operator's computer, in
// another network namespace than the nodes. Only ns3 gets http_auth, so that one run covers both recipes.
func (h *installedHosts) monitorWithPrometheus() {
	t := h.t
	dir := filepath.Join(h.dist, "prod")
	prometheus, err := exec.LookPath("prometheus")
	if err != nil {
		t.Skip("prometheus is not installed: checked everything but docs/monitoring.md")
	}
	blocks := ManualBlocks(t, "prometheus:")
	openPort := ManualBlock(t, "open the port:")
	config := blocks[0]
	addToken := blocks[1]
	withToken := blocks[2]
	h.run(addToken, "cp tls/ca.pem .", strings.Replace(openPort, "ns1 ns2 ns3", "ns1 ns2", 1))
	h.editConfig("\"http_auth\": true, \"nodes\": {\n")
	h.run(strings.Replace(openPort, "ns1 ns2 ns3", "ns3", 1))

	_, job, _ := strings.Cut(config, "scrape_configs:\n")
	config = "global: {scrape_interval: 3s}\n" + config + strings.Replace(job, "eider", "protected", 1) + withToken
	rules, err := os.ReadFile("../../../examples/alerts.yml")
	require.NoError(t, err)
	require.NoError(t, os.WriteFile(filepath.Join(dir, "alerts.yml"), rules, 0o644))
	require.NoError(t, os.WriteFile(filepath.Join(dir, "prometheus.yml"), []byte(config), 0o644))
	const addr = "127.0.0.1:9090"
	server, err := otherservers.Run("prometheus", dir, addr, prometheus, "--config.file="+filepath.Join(dir, "prometheus.yml"),
		"--storage.tsdb.path="+t.TempDir(), "--web.listen-address="+addr)
	require.NoError(t, err)
	defer server.Stop()
	waitErr := eidertest.Until("Prometheus has scraped all nodes", func() bool {
		series := httpBody("http://" + addr + "/api/v1/query?query=eider_raft_leader_known")
		return strings.Count(series, `"job":"eider"`) == 2 && strings.Count(series, `"job":"protected"`) == 1
	})
	require.NoError(t, waitErr, "%s\n%s", httpBody("http://"+addr+"/api/v1/targets"), server.LogTail())
	got := httpBody("http://192.0.2.1:8080/eider/v1/zones")
	assert.Contains(t, got, "plain HTTP only from this host", "the API at the open port")
	got = h.run("ssh ns1 eider web")
	assert.Contains(t, got, "ssh -N -L 8080:localhost:8080", "no tunnel to the web interface")
}
