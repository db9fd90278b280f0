package zones_test

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"testing"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"

	"github.com/eider-dns/eider/cmd/eidertest"
	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
)

func TestLineThatTheTerminalHasCutIsRefused(t *testing.T) {
	t.Parallel()
	terminals := NewNodeTerminals(t, 1, "master")
	terminal := terminals.Start(0)
	terminal.Press("", "type ADD: ")

	terminal.Press("ADD: long.zone.test TXT "+strings.Repeat("word ", 1000)+"\n", "ERROR: the terminal has cut the line")

	assert.Empty(t, terminals.Nodes[0].Data("long.zone.test.", dns.TypeTXT))
}

func TestFirstLineWaitsForTheZoneFileOfItsNode(t *testing.T) {
	t.Parallel()
	c := NewCluster(t, 1, map[string]any{"timeouts": map[string]any{"propose": "60s"}})
	WriteFile(t, ZoneFile(c), ZoneText+"$GENERATE 1-5000 host$ A 192.0.2.1\n")
	require.NoError(t, c.Nodes[0].Start("-z", ZoneFile(c)))

	require.NoError(t, c.Nodes[0].Type("REMOVE: host5000.zone.test A\n"))
	WaitOutput(t, "\n", c.Nodes[0].Output)

	assert.Regexp(t, "^OK ", c.Nodes[0].Output())
}

func TestSecondStartNamesTheRunningProcess(t *testing.T) {
	t.Parallel()
	c := StartCluster(t, 1, nil)
	process := fmt.Sprint("process ", c.Nodes[0].Pid())

	t.Run("with its data directory", func(t *testing.T) {
		MustFail(t, c, process, "node", "-c", c.Config)
	})
	t.Run("with only its ports", func(t *testing.T) {
		require.NoError(t, os.Rename(c.Nodes[0].Socket, c.Nodes[0].Socket+".moved"))
		defer os.Rename(c.Nodes[0].Socket+".moved", c.Nodes[0].Socket)

		MustFail(t, c, process, "node", "-c", c.Config, "-d", "other")
	})
}

// fullPipe returns a pipe on which each write blocks.
func fullPipe(t *testing.T) *os.File {
	r, w, err := os.Pipe()
	require.NoError(t, err)
	t.Cleanup(func() { r.Close() })
	t.Cleanup(func() { w.Close() })

	size, err := unix.FcntlInt(w.Fd(), unix.F_GETPIPE_SZ, 0)
	require.NoError(t, err)
	_, err = w.Write(make([]byte, size))
	require.NoError(t, err)
	return w
}

func TestOneSignalStopsANodeWhoseOutputIsNotRead(t *testing.T) {
	t.Parallel()
	c := NewCluster(t, 1, map[string]any{"auto_zone": true, "timeouts": map[string]any{"propose": "60s"}})
	ctx, cancel := context.WithTimeout(t.Context(), eidertest.Patience)
	defer cancel()

	node := exec.CommandContext(ctx, Binary, "node", "-c", c.Config)
	node.Dir = c.Dir
	node.Stdin = strings.NewReader("ADD: www.zone.test A 192.0.2.1\n")
	node.Stdout = fullPipe(t)
	node.Stderr = fullPipe(t)
	require.NoError(t, eidertest.StartBound(node))
	WaitData(t, c.Nodes[0], "www.zone.test.", dns.TypeA, "192.0.2.1")

	require.NoError(t, node.Process.Signal(unix.SIGTERM))

	assert.NoError(t, node.Wait())
}
