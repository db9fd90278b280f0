package nodes_test

import (
	"fmt"
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/require"

	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
)

// eiderAfter returns a program that runs a shell command and then eider.
func eiderAfter(t *testing.T, command string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "eider")
	syscall.ForkLock.RLock() // a child of another test would keep the file open: ETXTBSY
	defer syscall.ForkLock.RUnlock()
	require.NoError(t, os.WriteFile(path, fmt.Appendf(nil, "#!/bin/sh -e\n%s\nexec '%s' \"$@\"\n", command, Binary), 0o755))
	return path
}

func TestNodeStartsWorksAndStopsWhileItsLogIsBlocked(t *testing.T) {
	t.Parallel()
	c := NewCluster(t, 1, nil)
	node := c.Nodes[0]
	pipe := filepath.Join(c.Dir, "log")
	require.NoError(t, syscall.Mkfifo(pipe, 0o600))
	fd, err := syscall.Open(pipe, syscall.O_RDWR|syscall.O_NONBLOCK|syscall.O_CLOEXEC, 0)
	require.NoError(t, err)
	defer syscall.Close(fd)
	for err == nil {
		_, err = syscall.Write(fd, make([]byte, 4096))
	}
	require.ErrorIs(t, err, syscall.EAGAIN)
	node.Bin = eiderAfter(t, fmt.Sprintf("exec 2>'%s'", pipe))
	require.NoError(t, os.WriteFile(ZoneFile(c), []byte(ZoneText), 0o644))
	require.NoError(t, node.Start("-z", ZoneFile(c), "--log-level", "debug"))
	WaitData(t, node, "www.zone.test.", dns.TypeA, "192.0.2.80")
	WantLine(t, node, "ADD: new.zone.test A 192.0.2.7", "OK")
	_, err = node.Stop()
	require.NoError(t, err)
}
