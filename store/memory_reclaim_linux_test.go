package store

import (
	"bytes"
	"context"
	"errors"
	"os"
	"os/exec"
	"runtime/debug"
	"strconv"
	"syscall"
	"testing"
	"unsafe"
)

// hugeKB returns the memory of this process in huge pages, in KB.
func hugeKB(t *testing.T) int {
	t.Helper()
	b, err := os.ReadFile("/proc/self/smaps_rollup")
	if err != nil {
		t.Skip(err)
	}
	for line := range bytes.Lines(b) {
		if f := bytes.Fields(line); len(f) > 1 && string(f[0]) == "AnonHugePages:" {
			n, err := strconv.Atoi(string(f[1]))
			if err != nil {
				t.Fatal(err)
			}
			return n
		}
	}
	t.Skip("the kernel does not report huge pages")
	return 0
}

// aloneEnv is set in the process that runs a single test.
const aloneEnv = "EIDER_TEST_ALONE"

// After loading, a large store uses huge pages if the kernel supports them. The test needs a
// process of its own, since the holes that others leave in the heap get no huge pages.
func TestLargeStoreUsesHugePages(t *testing.T) {
	if os.Getenv(aloneEnv) == "" {
		cmd := exec.Command(os.Args[0], "-test.run=^"+t.Name()+"$", "-test.v")
		cmd.Env = append(os.Environ(), aloneEnv+"=1")
		out, err := cmd.CombinedOutput()
		if err != nil {
			t.Fatalf("the test failed in its own process: %v\n%s", err, out)
		}
		if bytes.Contains(out, []byte("--- SKIP")) {
			t.Skipf("%s", out)
		}
		return
	}
	const hugePage, madvCollapse = 2 << 20, 25
	b, err := syscall.Mmap(-1, 0, 2*hugePage, syscall.PROT_READ|syscall.PROT_WRITE, syscall.MAP_ANON|syscall.MAP_PRIVATE)
	if err != nil {
		t.Skip(err)
	}
	defer syscall.Munmap(b)
	for i := range b {
		b[i] = 1
	}
	at := (uintptr(unsafe.Pointer(&b[0])) + hugePage - 1) &^ (hugePage - 1)
	if _, _, errno := syscall.Syscall(syscall.SYS_MADVISE, at, hugePage, madvCollapse); errno != 0 {
		t.Skipf("this kernel provides no huge pages: %v", errno)
	}
	setting, err := os.ReadFile("/sys/kernel/mm/transparent_hugepage/enabled")
	if err != nil || bytes.Contains(setting, []byte("[never]")) {
		t.Skip("the operator has disabled huge pages")
	}
	first := open(t)
	fill(t, first, 60_000)
	if err := errors.Join(first.Fold(LogPosition{}), first.Close()); err != nil {
		t.Fatal(err)
	}
	s, err := Open(first.path, Options{NoSync: true})
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	first = nil
	debug.FreeOSMemory() // so that there is no garbage between the loaded data
	before := hugeKB(t)
	if err := s.Load(context.Background()); err != nil {
		t.Fatal(err)
	}
	s.background.Wait()
	if after := hugeKB(t); after < before+hugePage>>10 {
		t.Errorf("%d KiB in huge pages after a load, %d before", after, before)
	}
}
