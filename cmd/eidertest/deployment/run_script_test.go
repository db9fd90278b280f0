package deployment_test

import (
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cmd/eidertest"
	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
	"github.com/eider-dns/eider/store/util/testenv"
)

// Ctrl-C signals both a node and the script that started it, which then sends SIGTERM. The node
// must still stop cleanly.
func TestInterruptThenTerminate(t *testing.T) {
	t.Parallel()
	c := StartCluster(t, 1, nil)
	node := c.Nodes[0]
	for range 5 {
		before := len(node.Log())
		node.Signal(syscall.SIGINT)
		// Two signals that arrive together are handled as one, so SIGTERM is sent during the shutdown.
		for deadline := time.Now().Add(eidertest.Patience); !node.Wait(100 * time.Microsecond); {
			if strings.Contains(node.Log()[before:], "msg=stopping") {
				node.Signal(syscall.SIGTERM)
			}
			require.False(t, time.Now().After(deadline), "the node does not stop")
		}
		assert.Contains(t, node.Log()[before:], "msg=stopped", "the node did not stop cleanly")
		require.NoError(t, node.Start())
		testenv.Until(t, "the node runs again", func() bool { return strings.Contains(node.Log()[before:], "leader known") })
	}
}

// `make run` immediately reports that a port is in use. Each node writes a log. A first run leaves no
// cluster with that port, and a later one keeps the data.
func TestRunScriptWithPortInUse(t *testing.T) {
	t.Parallel()
	workspace, remapPorts := exampleWorkspace(t)
	config, err := os.ReadFile("../../../cluster-config.json")
	require.NoError(t, err)
	text := remapPorts(string(config))
	require.NoError(t, os.WriteFile(filepath.Join(workspace, "cluster-config.json"), []byte(text), 0o644))
	addrs := regexp.MustCompile(`"raft_loc": "([^"]+)"`).FindAllStringSubmatch(text, -1)
	other, err := net.Listen("tcp", addrs[1][1])
	require.NoError(t, err)
	defer other.Close()

	cmd := exec.Command("sh", "examples/run.sh", "bin/eider")
	cmd.Dir = workspace
	cmd.WaitDelay = 10 * time.Second
	start := time.Now()
	out, err := cmd.CombinedOutput()
	elapsed := time.Since(start)

	want := "run: another program uses " + addrs[1][1] + "; stop it, or change that port in cluster-config.json\n"
	assert.Error(t, err)
	assert.LessOrEqual(t, elapsed, 50*time.Second)
	assert.Equal(t, want, string(out))
	log, err := os.ReadFile(filepath.Join(workspace, "eider-data", "2.log"))
	require.NoError(t, err)
	assert.Contains(t, string(log), "node=2", "the log of a node")

	dataDir := filepath.Join(workspace, "eider-data", "2")
	require.NoError(t, os.Mkdir(dataDir, 0o700)) // fails if the first run has left it
	again := exec.Command("sh", "examples/run.sh", "bin/eider")
	again.Dir = workspace
	out, _ = again.CombinedOutput() // the output is checked
	WantTexts(t, string(out), "move eider-data/ away")
	_, err = os.Stat(dataDir)
	require.NoError(t, err)
}
