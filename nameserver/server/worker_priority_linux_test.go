package server

import (
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"

	"github.com/eider-dns/eider/store/util/scheduling"
	"github.com/eider-dns/eider/store/util/testenv"
)

// niceOf returns the number of threads with a nice value, and whether the main thread is one of
// them: the runtime keeps that thread, unused, after a goroutine that was locked to it ends.
func niceOf(t *testing.T, value int) (n int, main bool) {
	t.Helper()
	paths, err := filepath.Glob("/proc/self/task/*/stat")
	if err != nil || len(paths) == 0 {
		t.Skipf("no threads in /proc: %v", err)
	}

	for _, path := range paths {
		b, err := os.ReadFile(path)
		if err != nil {
			continue // the thread has ended
		}
		_, rest, _ := strings.Cut(string(b), ") ") // the preceding name may contain spaces
		nice, err := strconv.Atoi(strings.Fields(rest)[16])
		require.NoError(t, err, "%s has no valid nice value", path)
		if nice == value {
			n++
			main = main || filepath.Base(filepath.Dir(path)) == strconv.Itoa(os.Getpid())
		}
	}

	return n, main
}

// Only the threads of UDP workers get a higher priority, as far as this process may raise it. They
// are counted by the result, and end with their workers.
func TestWorkerPriority(t *testing.T) {
	const workers, nice = 3, -5
	probe := make(chan scheduling.Preference)
	go func() { // determines what is permitted here, on a thread that ends with the goroutine
		probe <- scheduling.PrioritizeWorker(nice)
	}()
	preference := <-probe

	own, err := unix.Getpriority(unix.PRIO_PROCESS, 0) // the system call returns 20 minus the nice value
	require.NoError(t, err)

	raised := max(-20, 20-own+nice)
	noneRaised := func() bool {
		if !preference.Nice {
			return true
		}
		n, main := niceOf(t, raised)
		return n == 0 || (n == 1 && main)
	}

	testenv.Until(t, "the probing thread has ended", noneRaised)
	before, _ := niceOf(t, raised)

	t.Run("WorkerNice raises the priority of each worker", func(t *testing.T) {
		s, _ := serve(t, Options{Addrs: []string{"127.0.0.1:0"}, UDPWorkers: workers, WorkerNice: nice})
		testenv.Until(t, "all workers are counted", func() bool { return s.Stats().Workers[preference.String()] == workers })

		n, _ := niceOf(t, raised)
		if preference.Nice {
			assert.Equal(t, before+workers, n)
		}
	})

	testenv.Until(t, "no thread with a higher priority is left", noneRaised)

	t.Run("no priority is raised by default", func(t *testing.T) {
		s, addrs := serve(t, Options{Addrs: []string{"127.0.0.1:0"}, UDPWorkers: workers})

		exchangeRaw(t, "udp", addrs[0].String(), packed(t, addressQuery("www.example.org.")))

		assert.Empty(t, s.Stats().Workers)
		assert.True(t, noneRaised())
	})
}
