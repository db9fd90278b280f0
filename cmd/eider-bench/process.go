package main

import (
	"bufio"
	"bytes"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"time"

	"golang.org/x/sys/unix"
)

// processTree returns pid and its descendants. NSD forks.
func processTree(pid int) []int {
	out := []int{pid}
	stats, _ := filepath.Glob("/proc/[0-9]*/stat")
	parents := map[int][]int{}
	for _, path := range stats {
		b, err := os.ReadFile(path)
		if err != nil {
			continue // it has exited
		}
		rest := b[bytes.LastIndexByte(b, ')')+1:] // the command name may contain any character
		f := strings.Fields(string(rest))
		if len(f) < 2 {
			continue
		}
		child, _ := strconv.Atoi(filepath.Base(filepath.Dir(path)))
		parent, _ := strconv.Atoi(f[1])
		parents[parent] = append(parents[parent], child)
	}
	for i := 0; i < len(out); i++ {
		out = append(out, parents[out[i]]...)
	}
	return out
}

// cpuTime returns the user and system time of the processes. It includes threads that have exited,
// such as those with which Knot signs.
func cpuTime(pids []int) (total time.Duration, err error) {
	for _, pid := range pids {
		used, err := readClock(int32(^pid<<3 | 2)) // the result of clock_getcpuclockid(3) on Linux
		if err != nil {
			return 0, fmt.Errorf("read the CPU time of process %d: %w", pid, err)
		}
		total += used
	}
	return total, nil
}

func readClock(clock int32) (time.Duration, error) {
	var now unix.Timespec
	err := unix.ClockGettime(clock, &now)
	return time.Duration(now.Nano()), err
}

// runCommand runs a command without a time limit. It returns the standard output, followed by the
// standard error, and the CPU time.
func runCommand(cmd *exec.Cmd) (output []byte, cpu time.Duration, err error) {
	var diagnostics bytes.Buffer
	cmd.Stderr = &diagnostics
	output, err = cmd.Output()
	output = append(output, diagnostics.Bytes()...)
	if err != nil {
		return nil, 0, fmt.Errorf("%s: %w\n%s", cmd, err, tail(string(output)))
	}
	return output, cmd.ProcessState.UserTime() + cmd.ProcessState.SystemTime(), nil
}

// cpuDuring returns the CPU time that processes use while work runs, and the duration of work.
func cpuDuring(pids []int, work func() error) (cpu, elapsed time.Duration, err error) {
	start := time.Now()
	used, err := cpuOfServers([][]int{pids}, work)
	if err != nil {
		return 0, 0, err
	}
	return used[0], time.Since(start), nil
}

// cpuOfServers returns the CPU time that the processes of each server use while work runs.
func cpuOfServers(servers [][]int, work func() error) (used []time.Duration, err error) {
	before := make([]time.Duration, len(servers))
	for i, pids := range servers {
		if before[i], err = cpuTime(pids); err != nil {
			return nil, err
		}
	}

	if err := work(); err != nil {
		return nil, err
	}

	for i, pids := range servers {
		after, err := cpuTime(pids)
		if err != nil {
			return nil, err
		}
		used = append(used, after-before[i])
	}
	return used, nil
}

// schedulerStats returns the CPU time of the current threads, and the number of times that they were scheduled.
func schedulerStats(pids ...int) (cpu time.Duration, scheduled int64, err error) {
	for _, pid := range pids {
		tasks, err := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/schedstat", pid))
		if err != nil || len(tasks) == 0 {
			return 0, 0, fmt.Errorf("read the CPU time of process %d: no /proc/%d/task/*/schedstat", pid, pid)
		}
		for _, path := range tasks {
			b, err := os.ReadFile(path)
			if err != nil {
				continue // the thread has exited
			}
			var running, waiting, count int64
			if _, err := fmt.Sscan(string(b), &running, &waiting, &count); err != nil {
				return 0, 0, fmt.Errorf("read %s: %w", path, err)
			}
			cpu = cpu + time.Duration(running)
			scheduled = scheduled + count
		}
	}
	return cpu, scheduled, nil
}

// A process is idle if it needs at most one part in idleShare of a core, usually during idleWindow.
// That allows for the hundredth of a core with which a node revalidates signed zones.
const (
	idleWindow = 3 * time.Second
	idleShare  = 30
)

// timeUntilIdleFor waits for a window in which processes are idle, and returns their CPU time before it.
func timeUntilIdleFor(window time.Duration, pids []int) (time.Duration, error) {
	before, err := cpuTime(pids)
	if err != nil {
		return 0, err
	}
	for start := time.Now(); time.Since(start) < loadWait; {
		time.Sleep(window)
		after, err := cpuTime(pids)
		if err != nil || after-before <= window/idleShare {
			return before, err
		}
		before = after
	}
	return 0, fmt.Errorf("the processes %v are still busy after %v", pids, loadWait)
}

// memory returns the total and the anonymous proportional set size of the processes, in MB.
func memory(pids []int) (all, anonymous float64) {
	for _, pid := range pids {
		kb, err := rollup(pid)
		if err != nil {
			continue
		}
		all += float64(kb["Pss:"])
		anonymous += float64(kb["Pss_Anon:"])
	}
	return all / 1024, anonymous / 1024
}

// rollup returns the fields of /proc/PID/smaps_rollup, in KiB.
func rollup(pid int) (map[string]int, error) {
	f, err := os.Open(fmt.Sprintf("/proc/%d/smaps_rollup", pid))
	if err != nil {
		return nil, err
	}
	defer f.Close()
	kb := map[string]int{}
	s := bufio.NewScanner(f)
	for s.Scan() {
		if fields := strings.Fields(s.Text()); len(fields) >= 2 {
			kb[fields[0]], _ = strconv.Atoi(fields[1])
		}
	}
	return kb, s.Err()
}

// memoryPeak is the highest anonymous memory that any of some processes has had in a sample, in MB.
type memoryPeak struct {
	mu sync.Mutex
	mb int
}

// watch samples the processes until stop is called.
func (p *memoryPeak) watch(interval time.Duration, pids func() []int) (stop func()) {
	return inBackground(func(stopped <-chan struct{}) {
		for ; !isClosed(stopped); time.Sleep(interval) {
			p.mu.Lock()
			for _, pid := range pids() {
				p.mb = max(p.mb, procMB(pid, "RssAnon"))
			}
			p.mu.Unlock()
		}
	})
}

// take returns the peak since the last call.
func (p *memoryPeak) take() int {
	p.mu.Lock()
	defer p.mu.Unlock()
	mb := p.mb
	p.mb = 0
	return mb
}

// costUntilIdle waits until a process is idle, and returns its CPU time and its peak memory.
func costUntilIdle(pid int) (cost, error) {
	cpu, err := timeUntilIdleFor(idleWindow, []int{pid})
	return cost{cpu: cpu, peakMB: peakResidentMB(pid)}, err
}

// peakResidentMB returns the largest resident size that a process has had, including mapped files.
func peakResidentMB(pid int) float64 { return float64(procKB(pid, "VmHWM")) / 1024 }

// procMB is procKB in whole MB.
func procMB(pid int, key string) int { return procKB(pid, key) >> 10 }

// procKB returns a field of /proc/PID/status in KiB, or 0 if it is unavailable.
func procKB(pid int, key string) int {
	b, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", pid))
	if err != nil {
		return 0
	}
	for line := range strings.Lines(string(b)) {
		if rest, ok := strings.CutPrefix(line, key+":"); ok {
			kb, _ := strconv.Atoi(strings.Fields(rest)[0])
			return kb
		}
	}
	return 0
}

// Servers and load generator are pinned to different cores.
const (
	loadCore   = "0"
	serverCore = "1"
)

// pin pins all threads of the processes to serverCore.
func (q *querySession) pin(pids []int) error {
	if !q.pinned {
		return nil
	}
	return pinTo(serverCore, pids)
}

// pinTo pins all threads of the processes to a core.
func pinTo(core string, pids []int) error {
	for _, pid := range pids {
		if out, err := exec.Command("taskset", "-a", "-c", "-p", core, strconv.Itoa(pid)).CombinedOutput(); err != nil {
			return fmt.Errorf("pin process %d: %w: %s", pid, err, out)
		}
	}
	return nil
}
