package deployment_test

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cmd/eidertest"
	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
)

const (
	// manualVersion is the version in the commands of the manual.
	manualVersion = "1.8.0"
	// nextVersion is the target of an upgrade from it.
	nextVersion = "1.8.1"
)

// The commands of docs/containers.md start a single node and a cluster, upgrade the cluster and
// remove a node, with podman and with examples/compose.yaml.
func TestLongManualContainers(t *testing.T) {
	eidertest.Long(t)
	t.Parallel()
	RequireTools(t, "podman", "podman-compose", "dig")
	RequireNamespaces(t)

	blocks := ManualBlocks(t, "containers:")
	require.Len(t, blocks, 6)

	load := blocks[0]
	singleNode := blocks[1]
	compose := blocks[2]
	podman := blocks[3]
	change := blocks[4]
	upgrade := strings.ReplaceAll(ManualBlock(t, "upgrade containers:"), manualVersion, nextVersion)
	remove := blocks[5]
	files := strings.Join(ManualBlocks(t, "container files:"), "")

	dir := t.TempDir()
	makeImage(t, dir, manualVersion)
	makeImage(t, dir, nextVersion)
	examples, err := filepath.Abs("../../../examples")
	require.NoError(t, err)
	require.NoError(t, os.Symlink(examples, filepath.Join(dir, "examples")))

	script := strings.Join([]string{
		// Another node serves a change a moment after it was acknowledged.
		`dig() { for _ in $(seq 600); do answer=$(command dig "$@") && [ -n "$answer" ] && break; sleep 0.2; done; echo "$answer"; }`,
		load, singleNode,
		tour(t, shippedNode{
			exec: "podman exec ns", query: "127.0.0.1:53", secret: "/var/lib/eider/secret.key", restart: "podman restart ns",
		}),
		"podman rm -f ns",
		files, podman, change, "podman rm -f ns1 ns2 ns3", "podman volume rm ns1 ns2 ns3",
		compose, change,
		tour(t, shippedNode{
			exec: "podman exec ns1", query: "127.0.0.1:5301", secret: "/etc/eider/secret.key", restart: "podman restart ns1",
		}),
		"volumes=$(podman volume inspect eider-ca --format '{{.Mountpoint}}' | sed 's,/eider-ca/.*,,')",
		"echo keys of the CA: $(cd $volumes && find . -name ca.key)",
		strings.ReplaceAll(load, manualVersion, nextVersion),
		// If the new image rejects the configuration, no node is restarted.
		"started() { podman inspect --format '{{.State.Running}} {{.State.StartedAt}}' ns1 ns2 ns3; }; before=$(started)",
		`sed -i 's/"cluster"/"auto_zoen": true, &/' $volumes/ns*-config/_data/cluster-config.json`,
		strings.TrimSpace(upgrade) + " || echo stopped with status $?",
		`[ "$(started)" = "$before" ] && echo untouched; sed -i 's/"auto_zoen": true, //' $volumes/ns*-config/_data/cluster-config.json`,
		upgrade, `echo images $(podman inspect --format '{{.ImageName}}' ns1 ns2 ns3 | grep -c ` + nextVersion + `)`, remove,
		"podman exec ns1 eider record add more.example.org A 192.0.2.78",
		"echo removed $(dig @127.0.0.1 -p 5302 +short more.example.org A)",
	}, "\n")

	hostScript, err := filepath.Abs("testdata/containers.sh")
	require.NoError(t, err)
	cmd := exec.Command("unshare", append(UnshareFlags, "bash", hostScript)...)
	cmd.Dir = dir
	cmd.Stdin = strings.NewReader(script)
	out, err := cmd.CombinedOutput()
	require.NoError(t, err, "the commands of the manual failed:\n%s", out)

	output := "\n" + string(out)
	for _, want := range []string{"keys of the CA: ./eider-ca/_data/tls/ca.key", "stopped with status 1", "untouched", "images 3"} {
		assert.Contains(t, output, "\n"+want+"\n")
	}
	assert.Equal(t, 2, strings.Count(output, "\n192.0.2.77\n"), output)
	WantTexts(t, output, "\n192.0.2.10\n", "\nremoved 192.0.2.78\n")
}
