package deployment_test

import (
	"net"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cmd/eidertest"
	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
)

// As a Type=notify service (sd_notify(3)), a node reports startup, readiness and shutdown.
func TestSystemdNotify(t *testing.T) {
	t.Parallel()
	if runtime.GOOS == "windows" {
		t.Skip("Windows has no systemd")
	}

	dir, err := os.MkdirTemp("", "eider") // socket paths must be short
	require.NoError(t, err)
	defer os.RemoveAll(dir)
	systemd, err := net.ListenUnixgram("unixgram", &net.UnixAddr{Name: filepath.Join(dir, "s"), Net: "unixgram"})
	require.NoError(t, err)
	defer systemd.Close()

	waitNotification := func(want string) {
		t.Helper()
		require.NoError(t, systemd.SetReadDeadline(time.Now().Add(eidertest.Patience)))
		b := make([]byte, 4096)
		for text := ""; ; {
			n, err := systemd.Read(b)
			require.NoError(t, err, "wanted %q after %q", want, text)
			text = string(b[:n])
			if strings.Contains(text+"\n", want+"\n") {
				return
			}
		}
	}

	c := NewCluster(t, 1, nil)
	node := c.Nodes[0]
	node.Env = append(node.Env, "NOTIFY_SOCKET="+filepath.Join(dir, "s"))
	require.NoError(t, node.Start())
	waitNotification("READY=1")
	waitNotification("STATUS=ready")

	_, err = node.Stop()
	require.NoError(t, err)
	waitNotification("STOPPING=1")
}
