package main

import (
	"bufio"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/store/record"
)

// historyFile lists every operation and its outcome. It is written next to the node logs.
const historyFile = "history.txt"

// report prints the statistics and, if the run failed, the events that led to the failure.
func (s *session) report(healed time.Duration) (ok bool) {
	all := s.entries()
	outcomes := map[string]int{}
	changes := 0
	for _, e := range all {
		if e.isChange() {
			outcomes[e.out.String()]++
			changes++
		}
	}

	var sent, correct, excused, empty, reads, failedReads int
	levels := map[client.Consistency]int{}
	slowest := time.Duration(0)
	for _, p := range s.probes {
		sent += p.sent
		correct += p.correct
		excused += p.excused
		empty += p.empty
		slowest = max(slowest, p.slowest)
	}

	for _, c := range s.clients {
		reads += c.checked
		failedReads += c.failedReads
		for level, n := range c.reads {
			levels[level] += n
		}
	}

	s.mu.Lock()
	failures := slices.Clone(s.failures)
	counts := s.counts
	s.mu.Unlock()

	p := s.printLine
	p("chaos: seed %d, %d nodes, %.0f s total, healthy %.1f s after the last fault",
		s.seed, s.options.nodes, s.now().Seconds(), healed.Seconds())
	p("  faults   %d: %s", counts["faults"], faultList(counts))
	p("  changes  %d: %s", changes, countList(outcomes))
	p("  reads    %d local, %d session, %d linearizable; %d more failed or were unusable",
		levels[client.Local], levels[client.Session], levels[client.Linearizable], failedReads)
	p("  checked  %d RRsets by porcupine, %d markers, %d writes read back", counts["RRsets checked"], counts["markers"], reads)
	p("  lost %d, resurrected %d, unexpected %d, anomalies %d, out of order %d, diverged %d",
		counts["lost"], counts["resurrected"], counts["unexpected"], counts["anomalies"], counts["out of order"], counts["diverged"])
	p("  probes   %d: %d correct, %d while down or paused, %d after data loss, slowest %v",
		sent, correct, excused, empty, slowest.Round(time.Millisecond))
	p("  health   %s", s.observer.summary())

	if n := counts["stale responses"]; n > 0 {
		p("  stale    %d responses from the checkpoint while a killed node was replaying its log", n)
	}
	if n := counts["withheld responses"]; n > 0 {
		p("  withheld %d responses by nodes that had long lacked changes", n)
	}
	if took := slices.Sorted(slices.Values(s.failovers)); len(took) > 0 {
		p("  failover new leader %v (median), %v (worst of %d) after the leader's disk stalled",
			took[len(took)/2].Round(10*time.Millisecond), took[len(took)-1].Round(10*time.Millisecond), len(took))
	}
	for _, r := range s.repairs {
		p("  repaired %s", r)
	}

	if s.printVerdict(failures) {
		return true
	}

	p("schedule of seed %d:", s.seed)
	if s.disks != nil {
		for _, f := range s.plan() {
			p("  %v", f)
		}
	}
	s.printEvents()
	s.printHistory(all, failures)
	return false
}

func (s *session) printLine(format string, args ...any) { fmt.Fprintf(s.out, format+"\n", args...) }

// printVerdict prints the failures and reports whether there are none.
func (s *session) printVerdict(failures []string) (passed bool) {
	if len(failures) == 0 {
		s.printLine("  green")
		return true
	}
	s.printLine("  RED: %d failures, %d shown", s.failed, len(failures))
	for _, f := range failures {
		s.printLine("  FAIL %s", f)
	}
	return false
}

func (s *session) printEvents() { s.printLine("events:\n  %s", strings.Join(s.events, "\n  ")) }

// saveLogs writes each node's log to the run's directory.
func (s *session) saveLogs() {
	for _, n := range s.nodes {
		if err := os.WriteFile(filepath.Join(s.dir, n.ID+".log"), []byte(n.Log()), 0o644); err != nil {
			s.printLine("%v", err)
		}
	}
}

// printHistory prints the operations on the names in failures and writes all to historyFile.
func (s *session) printHistory(all []entry, failures []string) {
	const maxLines = 200
	text := strings.Join(failures, "\n")
	printed := 0

	path := filepath.Join(s.dir, historyFile)
	file, err := os.Create(path)
	if err != nil {
		fmt.Fprintln(s.out, err)
		return
	}
	defer file.Close()

	w := bufio.NewWriter(file)
	defer func() {
		if err := w.Flush(); err != nil {
			fmt.Fprintln(s.out, "failed to write the history:", err)
		}
	}()

	fmt.Fprintln(s.out, "history of the names above:")
	for _, e := range all {
		fmt.Fprintln(w, e)
		named := e.description == "" && strings.Contains(text, e.op.rrset)
		for name := range strings.FieldsSeq(e.description) {
			named = named || (strings.HasSuffix(name, "."+apex) && strings.Contains(text, name))
		}
		if named && printed < maxLines {
			fmt.Fprintln(s.out, "  "+e.String())
			printed++
		}
	}

	s.saveLogs()
	fmt.Fprintf(s.out, "full history: %s; node logs and thread dumps of slow nodes (%s) are in the same directory\n", path, threadDumpFile)
}

func countList(counts map[string]int) string {
	order := []string{
		record.OK.String(), record.Unchanged.String(), record.NotFound.String(), record.Refused.String(), "not done", "unknown",
	}
	parts := make([]string, 0, len(order))
	for _, name := range order {
		parts = append(parts, fmt.Sprintf("%d %s", counts[name], name))
	}
	return strings.Join(parts, ", ")
}

func faultList(counts map[string]int) string {
	var parts []string
	for name, n := range counts {
		if kind, ok := strings.CutPrefix(name, "fault "); ok {
			parts = append(parts, fmt.Sprintf("%d %s", n, kind))
		}
	}
	slices.SortFunc(parts, func(a, b string) int { return strings.Compare(a[strings.Index(a, " "):], b[strings.Index(b, " "):]) })
	return strings.Join(parts, ", ")
}
