//go:build unix

package zones_test

import (
	"net"
	"os"
	"os/exec"
	"os/signal"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cmd/eidertest"
	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
)

// A restore leaves no copies of the data if its terminal or the reader of its output is gone.
func TestRestoreRemovesTemporaryCopies(t *testing.T) {
	t.Parallel()
	c := StartCluster(t, 1, nil)
	RunLines(t, c, "backup saved")

	// command returns a restore, and checks its temporary directory at the end of the test.
	command := func(t *testing.T, socket string) *exec.Cmd {
		dir := t.TempDir()
		t.Cleanup(func() {
			left, err := os.ReadDir(dir)
			require.NoError(t, err)
			assert.Empty(t, left, "temporary files")
		})

		cmd := exec.CommandContext(t.Context(), c.Bin, "restore", "--socket", socket, "saved")
		cmd.Dir = c.Dir
		cmd.Env = append(os.Environ(), "TMPDIR="+dir)
		return cmd
	}

	t.Run("SIGPIPE", func(t *testing.T) {
		reader, writer, err := os.Pipe()
		require.NoError(t, err)
		defer writer.Close()

		require.NoError(t, reader.Close())
		cmd := command(t, c.Nodes[0].Socket)
		cmd.Stdout = writer
		require.NoError(t, cmd.Run())
	})

	t.Run("SIGHUP", func(t *testing.T) {
		if signal.Ignored(syscall.SIGHUP) {
			signal.Notify(make(chan os.Signal, 1), syscall.SIGHUP) // otherwise the command would ignore it, too
		}
		silent, err := net.ListenUnix("unix", &net.UnixAddr{Name: c.Nodes[0].Socket + "2"})
		require.NoError(t, err)
		defer silent.Close()

		require.NoError(t, silent.SetDeadline(time.Now().Add(eidertest.Patience)))
		cmd := command(t, silent.Addr().String())
		require.NoError(t, cmd.Start())
		conn, err := silent.Accept() // the command has copied the backup and waits for a response
		require.NoError(t, err)
		defer conn.Close()

		require.NoError(t, cmd.Process.Signal(syscall.SIGHUP))
		err = cmd.Wait()
		assert.Equal(t, 1, cmd.ProcessState.ExitCode(), "the command ended with %v", err)
	})
}
