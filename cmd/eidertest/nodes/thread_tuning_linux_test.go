package nodes_test

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"runtime"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"

	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
	"github.com/eider-dns/eider/store/util/testenv"
)

// The Go runtime's sysmon thread has a large timer slack, so it wakes less often. UDP workers keep
// the default.
func TestSysmonTimerSlack(t *testing.T) {
	t.Parallel()
	switch {
	case os.Geteuid() != 0:
		t.Skip("requires CAP_SYS_NICE")
	case runtime.GOARCH != "amd64":
		t.Skip("the test uses amd64 system call numbers")
	}

	c := StartCluster(t, 1, nil)
	pid := c.Nodes[0].Pid()
	slack := func(thread string) string {
		b, err := os.ReadFile("/proc/" + thread + "/timerslack_ns")
		require.NoError(t, err)
		return strings.TrimSpace(string(b))
	}

	threadsInSyscall := func(call int) (threads []string) {
		list, err := os.ReadDir(fmt.Sprintf("/proc/%d/task", pid))
		require.NoError(t, err)
		for _, e := range list {
			b, err := os.ReadFile(fmt.Sprintf("/proc/%d/task/%s/syscall", pid, e.Name()))
			if err == nil && strings.HasPrefix(string(b), fmt.Sprintf("%d ", call)) {
				threads = append(threads, e.Name())
			}
		}

		return threads
	}

	testenv.Until(t, "sysmon sleeps", func() bool {
		threads := threadsInSyscall(unix.SYS_NANOSLEEP)
		return len(threads) == 1 && slack(threads[0]) == "2000000"
	})

	testenv.Until(t, "all workers wait", func() bool { return len(threadsInSyscall(unix.SYS_RECVMMSG)) == runtime.NumCPU() })
	for _, worker := range threadsInSyscall(unix.SYS_RECVMMSG) {
		assert.Equal(t, "50000", slack(worker), "timer slack of a worker, in ns")
	}
}

// With tune_threads set to false, all threads of a node have the same scheduling attributes.
func TestThreadTuningDisabled(t *testing.T) {
	t.Parallel()
	const workers = 2
	c := StartCluster(t, 1, map[string]any{"limits": map[string]any{"workers": workers, "tune_threads": false}})
	pid := c.Nodes[0].Pid()

	schedAttrs := func(thread int) string {
		b, err := os.ReadFile(fmt.Sprintf("/proc/%d/timerslack_ns", thread)) // readable only by root
		attr, attrErr := unix.SchedGetAttr(thread, 0)
		if attrErr != nil || errors.Is(err, fs.ErrNotExist) {
			return "" // the thread has exited
		}
		return fmt.Sprintf("%+v, slack %s", *attr, b)
	}

	first := schedAttrs(pid)
	testenv.Until(t, "all workers wait", func() bool {
		list, err := os.ReadDir(fmt.Sprintf("/proc/%d/task", pid))
		require.NoError(t, err)
		waiting := 0
		for _, e := range list {
			thread, err := strconv.Atoi(e.Name())
			require.NoError(t, err)
			attrs := schedAttrs(thread)
			if attrs != "" {
				require.Equal(t, first, attrs, "thread %d", thread)
			}
			b, err := os.ReadFile(fmt.Sprintf("/proc/%d/task/%d/syscall", pid, thread))
			if err == nil && strings.HasPrefix(string(b), fmt.Sprintf("%d ", unix.SYS_RECVMMSG)) {
				waiting++
			}
		}

		return waiting == workers
	})
}
