package deployment_test

import (
	"bufio"
	"net"
	"net/http"
	"os/exec"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
)

// Without a configuration, a node on a terminal prints a sign-in link and commands that work. If
// another program has the default port of the web interface, the node uses a free one.
// The test is not parallel, since it needs the default ports.
func TestFirstStartShowsNextSteps(t *testing.T) {
	for _, addr := range []string{"127.0.0.1:4321", "127.0.0.1:10053"} {
		l, err := net.Listen("tcp", addr)
		if err != nil {
			t.Skip("the default ports are in use:", err)
		}
		l.Close()
	}
	if l, err := net.Listen("tcp", "127.0.0.1:10083"); err == nil {
		defer l.Close()
	}

	ptmx, terminal := OpenTerminal(t)
	node := exec.Command(Binary, "node")
	node.Dir = t.TempDir()
	node.Stderr = terminal
	node.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	require.NoError(t, node.Start())
	defer func() { _ = node.Process.Kill(); _ = node.Wait() }()

	require.NoError(t, ptmx.SetReadDeadline(time.Now().Add(2*time.Minute)))
	var screen, commands string
	for lines := bufio.NewScanner(ptmx); !strings.Contains(screen, "Ctrl-C"); screen += lines.Text() + "\n" {
		scanned := lines.Scan()
		require.True(t, scanned, "%v after:\n%s", lines.Err(), screen)
		if strings.Contains(lines.Text(), Binary) {
			commands += lines.Text() + "\n"
		}
	}

	// The link leads to the web interface.
	page := regexp.MustCompile(`(http://127\.0\.0\.1:\d+/ui/)#link=\S+`).FindStringSubmatch(screen)
	require.NotNil(t, page, "no sign-in link in\n%s", screen)
	require.NotContains(t, screen, "level=INFO")

	response, err := http.Get(page[1])
	require.NoError(t, err)
	response.Body.Close()
	assert.Equal(t, http.StatusOK, response.StatusCode)

	// The suggested commands work.
	shell := exec.Command("sh", "-ec", commands)
	shell.Dir = node.Dir
	out, err := shell.CombinedOutput()
	require.NoError(t, err, "%s", out)
	assert.Contains(t, string(out), "192.0.2.1\n", commands)

	// The node has created its secret, and scripts that create one still work.
	shell = exec.Command("sh", "-ec", `"$0" zone create signed.test dnssec=on; cp eider-data/secret.key first
		"$0" key init-secret; cmp first eider-data/secret.key; stat -c mode=%a eider-data/secret.key`, Binary)
	shell.Dir = node.Dir
	out, err = shell.CombinedOutput()
	require.NoError(t, err, "%s", out)
	assert.Contains(t, string(out), "mode=600", "signing a zone")
}
