package browser_test

import (
	"fmt"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cmd/eidertest"
	"github.com/eider-dns/eider/cmd/eidertest/helpers/timelimit"
)

// The commands of the dialog add a node to a cluster of `eider setup --dir`, and the dialog follows it.
func TestLongAddNodeRecipe(t *testing.T) {
	eidertest.Long(t)
	t.Parallel()

	b := startBrowser(t)
	dir := t.TempDir()
	ports, err := eidertest.FreePorts(8)
	require.NoError(t, err)

	command := func(id, line string) *exec.Cmd {
		cmd := exec.Command(timelimit.Command(eider), strings.Fields(line)...)
		cmd.Dir = filepath.Join(dir, id)
		return cmd
	}

	run := func(id, line string) string {
		out, err := command(id, line).CombinedOutput()
		require.NoError(t, err, "eider %s: %s", line, out)
		return string(out)
	}
	start := func(id string) {
		node := command(id, "node -c cluster-config.json")
		require.NoError(t, eidertest.StartBound(node))
		t.Cleanup(func() { node.Process.Kill(); node.Wait() })
		run(id, "cluster wait -c cluster-config.json")
	}

	run("", fmt.Sprintf("setup --dir a a=127.0.0.1:%d:%d:%d --http-port %d", ports[0], ports[1], ports[2], ports[3]))
	start("a")
	token := regexp.MustCompile(`eider_\S+`).FindString(run("a", "token add alice --role admin"))

	p := openSignedIn(t, b, &eidertest.Node{HTTP: fmt.Sprintf("127.0.0.1:%d", ports[3])}, token)
	p.open("#/nodes")
	p.click("Add node")
	address := fmt.Sprintf("127.0.0.1:%d:%d:%d", ports[4], ports[5], ports[6])
	p.typeInto("dialog input[name=id]", "b")
	p.typeInto("dialog input[name=address]", address)
	p.waitForText("b=" + address)
	p.inspect("invite-node")

	invited := run("a", strings.TrimPrefix(eval[string](p, `document.querySelector('dialog pre').textContent`), "sudo eider"))
	run("", fmt.Sprintf("%s --http-port %d", regexp.MustCompile(`setup --join .*`).FindString(invited), ports[7]))
	p.waitForText("The node is admitted")

	start("b")
	p.waitForText("is a member and up to date")
}
