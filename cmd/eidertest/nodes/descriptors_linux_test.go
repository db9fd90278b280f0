package nodes_test

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"

	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
	"github.com/eider-dns/eider/store/util/testenv"
)

func TestHealthNamesNodeWithoutFileDescriptors(t *testing.T) {
	t.Parallel()
	c := StartCluster(t, 3, nil)
	pid := c.Nodes[1].Pid()
	var limit unix.Rlimit
	require.NoError(t, unix.Prlimit(pid, unix.RLIMIT_NOFILE, nil, &limit))
	testenv.Until(t, "health names node 1", func() bool {
		require.NoError(t, unix.Prlimit(pid, unix.RLIMIT_NOFILE, &unix.Rlimit{Cur: 3, Max: limit.Max}, nil))
		defer unix.Prlimit(pid, unix.RLIMIT_NOFILE, &limit, nil) // node 0 may have to connect again
		out, _ := c.Run("cluster", "health", SocketOption(c.Nodes[0]))
		return strings.Contains(out, "CRITICAL descriptors_exhausted: node 1")
	})
}
