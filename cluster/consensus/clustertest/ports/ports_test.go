package ports

import (
	"bytes"
	"net"
	"os"
	"os/exec"
	"runtime"
	"strconv"
	"sync"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// A port is not returned again before all others, even if nothing is listening on it.
func TestPortsAreUnique(t *testing.T) {
	seen := map[int]bool{}
	for range 3 * blockSize / 4 {
		list, err := Free(4)
		require.NoError(t, err)
		for _, port := range list {
			require.False(t, seen[port], "whether port %d was returned before", port)
			require.GreaterOrEqual(t, port, firstPort)
			require.Less(t, port, lastPort)
			seen[port] = true
		}
	}
}

const otherEnv = "EIDER_PORTS_OTHER"

// Another process does not receive the same ports. It runs the same test.
func TestPortsAreUniqueAcrossProcesses(t *testing.T) {
	if os.Getenv(otherEnv) != "" {
		list, err := Free(2 * blockSize)
		require.NoError(t, err)
		for _, port := range list {
			os.Stdout.WriteString("port " + strconv.Itoa(port) + "\n")
		}
		return
	}
	list, err := Free(2 * blockSize)
	require.NoError(t, err)
	cmd := exec.Command(os.Args[0], "-test.run", "^TestPortsAreUniqueAcrossProcesses$")
	cmd.Env = append(os.Environ(), otherEnv+"=1")
	out, err := cmd.CombinedOutput()
	require.NoError(t, err, string(out))
	require.Equal(t, 2*blockSize, bytes.Count(out, []byte("port ")), "other process")
	for _, port := range list {
		assert.False(t, bytes.Contains(out, []byte("port "+strconv.Itoa(port)+"\n")), "two processes received port %d", port)
	}
}

// After all blocks are used, a process reuses its own ports.
func TestPortsAreReused(t *testing.T) {
	for range 2 {
		list, err := Free(maxBlocks * blockSize / 2)
		require.NoError(t, err, "%d ports", len(list))
		require.Len(t, list, maxBlocks*blockSize/2, "%d ports", len(list))
	}
	assert.LessOrEqual(t, len(reserved.blocks), maxBlocks)
}

// A port is free as soon as it is returned, even while other goroutines start commands.
func TestCommandsDoNotInheritProbes(t *testing.T) {
	if runtime.GOOS != "linux" {
		t.Skip("probes exclude forks on Linux only")
	}
	var commands sync.WaitGroup
	done := make(chan struct{})
	defer commands.Wait()
	defer close(done)
	for range 4 {
		commands.Go(func() {
			for {
				select {
				case <-done:
					return
				default:
					_ = exec.Command("true").Run()
				}
			}
		})
	}
	// Each port is used once, since the commands also inherit the sockets of this loop.
	for range maxBlocks * blockSize / 3 {
		list, err := Free(1)
		require.NoError(t, err)
		p, err := net.ListenPacket("udp", address("127.0.0.1", list[0]))
		require.NoError(t, err)
		p.Close()
	}
}
