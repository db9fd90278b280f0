package main

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"
)

const (
	// threadDumpDelay is the time after which an unanswered query triggers a thread dump. It is
	// longer than delays on a busy host and shorter than probeTimeout.
	threadDumpDelay = probeTimeout / 2
	// maxThreadDumps is the limit per run.
	maxThreadDumps = 20
	// threadDumpFile is written next to the node logs.
	threadDumpFile = "waiting.txt"
)

// dumpIfSlow dumps the node's threads unless cancel is called within threadDumpDelay. The cause of
// a delay cannot be determined afterwards.
func (p *probe) dumpIfSlow(name string) (cancel func()) {
	t := time.AfterFunc(threadDumpDelay, func() {
		if pid := p.n.Pid(); pid != 0 && p.n.snapshot().state == up {
			p.s.dumpThreads(fmt.Sprintf("%.3f node %s has not answered %s for %v", p.s.now().Seconds(), p.n.ID, name, threadDumpDelay), pid)
		}
	})
	return func() { t.Stop() }
}

// dumpThreads records the system load and the state of each thread of a process from proc(5). Only
// root can read the kernel stacks.
func (s *session) dumpThreads(title string, pid int) {
	s.mu.Lock()
	s.threadDumps++
	overLimit := s.threadDumps > maxThreadDumps
	s.mu.Unlock()
	if overLimit {
		return
	}

	var b strings.Builder
	fmt.Fprintln(&b, title)
	for _, file := range []string{"loadavg", "pressure/cpu", "pressure/io", "pressure/memory"} {
		text, _ := os.ReadFile(filepath.Join("/proc", file))
		fmt.Fprintf(&b, "%s: %s\n", file, strings.ReplaceAll(strings.TrimSpace(string(text)), "\n", "; "))
	}

	threads, _ := filepath.Glob(fmt.Sprintf("/proc/%d/task/*", pid))
	for _, dir := range threads {
		read := func(file string) string {
			text, _ := os.ReadFile(filepath.Join(dir, file))
			return strings.TrimSpace(string(text))
		}
		state := read("stat")
		if _, rest, ok := strings.Cut(state, ") "); ok {
			state = rest[:min(1, len(rest))]
		}
		fmt.Fprintf(&b, "thread %s %s in %s, ran and waited ns %s, system call %s\n%s\n",
			filepath.Base(dir), state, read("wchan"), read("schedstat"), read("syscall"), read("stack"))
	}

	f, err := os.OpenFile(filepath.Join(s.dir, threadDumpFile), os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o644)
	if err != nil {
		s.logf("%v", err)
		return
	}
	_, err = f.WriteString(b.String() + "\n")
	if err := errors.Join(err, f.Close()); err != nil {
		s.logf("%v", err)
	}
}
