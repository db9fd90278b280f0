package deployment_test

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cluster/config/installed"
	"github.com/eider-dns/eider/cmd/eidertest"
	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
	"github.com/eider-dns/eider/store/util/testenv"
)

// startPodNode starts one node with the environment that the chart gives it.
func startPodNode(t *testing.T) (c *eidertest.Cluster, podEnv string) {
	t.Helper()
	c = NewCluster(t, 1, map[string]any{"secret_file": "secret.key"})
	podEnv = installed.PodConfigVariable + "=" + c.Config
	c.Nodes[0].Env = append(c.Nodes[0].Env, podEnv)

	require.NoError(t, c.StartAll())
	LeaderIndex(t, c)
	return c, podEnv
}

func TestClientsNeverGetTheAddressOfAPod(t *testing.T) {
	t.Parallel()
	c, _ := startPodNode(t)
	RunLines(t, c, "key init-secret", "zone create example.org --ns ns.example.net.")
	const followNodes = "zone mname example.org update.example.org --follow-nodes"
	output := func(line string) func() string {
		return func() string {
			out, _ := c.Run(strings.Fields(line)...) // only the text counts
			return out
		}
	}

	for _, line := range []string{
		"connect bind example.org --address 127.0.0.1@9", "connect lego example.org", "zone list --format unbound", followNodes,
	} {
		MustFail(t, c, "service.publicAddresses", strings.Fields(line)...)
	}

	// The node takes the addresses without a reload.
	EditConfig(t, c, nil, map[string]any{"public_addrs": []string{"192.0.2.1"}})
	WaitOutput(t, "stub-addr: 192.0.2.1@53", output("zone list --format unbound"))
	RunLines(t, c, followNodes)
	testenv.Until(t, "health has no complaint", func() bool {
		return !strings.Contains(output("cluster health")(), "public_address_missing")
	})

	// Without them, the name keeps its records.
	EditConfig(t, c, nil, map[string]any{"public_addrs": []string{}})
	WaitOutput(t, "the name update.example.org. no longer follows the nodes", output("cluster health"))
	require.Regexp(t, `^update\.example\.org\.\s.*\sA\s192\.0\.2\.1\s[^\n]*\n$`, Run(t, c, "record", "list", "update.example.org"))
}

// The working directory of a container has the configuration of the image, which lists another node.
func TestCommandsInAPodIgnoreTheConfigurationOfTheImage(t *testing.T) {
	t.Parallel()
	c, podEnv := startPodNode(t)
	image := t.TempDir()
	WriteFile(t, filepath.Join(image, "cluster-config.json"),
		`{"nodes": {"image": {"raft_loc": "127.0.0.1:4321", "query_loc": ":10053"}}}`)
	inPod := "cd '" + image + "' && eider "

	WantTexts(t, RunShell(t, c, inPod+"config check", podEnv), "OK "+c.Config)
	WantTexts(t, RunShell(t, c, inPod+"cluster recover -n 0", podEnv), "needs no recovery")

	// Other manifests set only EIDER_SOCKET.
	WantTexts(t, RunShell(t, c, inPod+"cluster recover -n 0"), "needs no recovery")
	out, err := TryShell(t, c, inPod+"cluster recover --yes -n 1")
	require.Error(t, err)
	WantTexts(t, out, "the node on this host is 0")
}
