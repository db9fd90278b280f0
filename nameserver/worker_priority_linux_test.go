package nameserver

import (
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/miekg/dns"
	"golang.org/x/sys/unix"

	"github.com/eider-dns/eider/nameserver/scheduling"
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
		if err != nil {
			t.Fatalf("%s has no valid nice value: %v", path, err)
		}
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
	if err != nil {
		t.Fatal(err)
	}
	raised := max(-20, 20-own+nice)
	wait := func(what string, done func() bool) {
		t.Helper()
		for end := time.Now().Add(testTimeout); !done(); time.Sleep(time.Millisecond) {
			if time.Now().After(end) {
				t.Fatalf("timeout: %s", what)
			}
		}
	}
	none := func() bool {
		n, main := niceOf(t, raised)
		return !preference.Nice || n == 0 || (n == 1 && main)
	}
	wait("the probing thread has ended", none)
	before, _ := niceOf(t, raised)
	t.Run("serving", func(t *testing.T) {
		s, _ := serve(t, Options{Addrs: []string{"127.0.0.1:0"}, UDPWorkers: workers, WorkerNice: nice})
		wait("all workers are counted", func() bool { return s.Stats().Workers[preference.String()] == workers })
		if n, _ := niceOf(t, raised); preference.Nice && n != before+workers {
			t.Errorf("%d threads have nice %d, want %d", n, raised, before+workers)
		}
	})
	wait("no thread with a higher priority is left", none)
	s, addrs := serve(t, Options{Addrs: []string{"127.0.0.1:0"}, UDPWorkers: workers})
	m := new(dns.Msg)
	_, _, err = (&dns.Client{Timeout: testTimeout}).Exchange(m.SetQuestion("www.example.org.", dns.TypeA), addrs[0].String())
	if err != nil {
		t.Fatal(err)
	}
	if w := s.Stats().Workers; len(w) != 0 || !none() {
		t.Errorf("without WorkerNice, workers have priority by %v", w)
	}
}
