package main

import (
	"fmt"
	"regexp"
	"runtime"
	"strings"
	"time"
)

// page is the content of a report.
type page struct {
	options
	started time.Time
	took    time.Duration
	version string
	sum     string
	runs    []run
}

// The report shows the error lines and the last lines of a failed run's output.
const (
	maxErrorLines = 20
	tailLines     = 20
)

var errorLine = regexp.MustCompile(`\b(FAIL|RED|UNEXPLAINED|panic:|DATA RACE)\b|^ +\w+_test\.go:\d+:|^=== seed |^a change is refused: `)

func (p *page) count(want outcome) (n int) {
	for _, r := range p.runs {
		if r.outcome == want {
			n++
		}
	}
	return n
}

func (p *page) verdict() string {
	text := fmt.Sprintf("%d of %d runs failed", p.count(failedRun), len(p.runs))
	if p.count(failedRun) == 0 {
		text = "nothing failed"
	}
	if n := p.count(notRun); n > 0 {
		text += fmt.Sprintf(", %d could not be run", n)
	}
	if n := p.count(reused); n > 0 {
		text += fmt.Sprintf(", %d taken from CI", n)
	}
	return text
}

func (p *page) String() string {
	var b strings.Builder
	w := func(format string, args ...any) { fmt.Fprintf(&b, format+"\n", args...) }

	w("# How this build was tested\n")
	w("**Summary: %s.**\n", p.verdict())
	w("| | |\n|---|---|")
	w("| build | %s |", p.version)
	w("| SHA-256 of the binary | `%s` |", p.sum)
	w("| host | %s/%s, %d CPUs |", runtime.GOOS, runtime.GOARCH, runtime.NumCPU())
	w("| started | %s |", p.started.Format(time.RFC3339))
	w("| duration | %v |", p.took.Round(time.Second))
	w("| seed | %d |", p.seed)
	w("| to reproduce | `make report REPORT=%v SEED=%d` |\n", p.time, p.seed)

	if p.count(reused) > 0 {
		w("The stages marked *from CI* did not run for this report. `.ci/run all` has passed their tests")
		w("on its own builds of the same commit, with the fixed sizes of CI. The results below name these tests and their seeds.\n")
	}

	w("| stage | runs | duration | failed | what a pass shows |\n|---|---|---|---|---|")
	for _, runs := range p.byStage() {
		if runs[0].outcome == reused {
			w("| %s | from CI | | 0 | %s |", runs[0].stage.name, runs[0].stage.shows)
			continue
		}

		var took time.Duration
		failed := 0
		for _, r := range runs {
			took += r.took
			if r.outcome == failedRun {
				failed++
			}
		}

		result := fmt.Sprint(failed)
		if runs[0].outcome == notRun {
			result = "not run: " + strings.Join(runs[0].stats, "; ")
		}
		w("| %s | %d | %v | %s | %s |", runs[0].stage.name, len(runs), took.Round(time.Second), result, runs[0].stage.shows)
	}

	for _, r := range p.runs {
		if r.outcome == failedRun {
			w("\n## Failed: %s, seed %d\n", r.stage.name, r.seed)
			w("```sh\n%s\n```\n", r.command)
			w("The full output is in `%s`. Excerpt:\n", r.log)
			w("```text\n%s\n```", excerpt(r.output))
		}
	}

	w("\n## Results")
	for _, runs := range p.byStage() {
		w("\n### %s\n\n```sh\n%s\n```\n", runs[0].stage.name, runs[0].command)
		if len(runs) > 1 {
			w("Repeated up to seed %d.\n", runs[len(runs)-1].seed)
		}
		w("```text")
		for _, r := range runs {
			w("%s", strings.Join(r.stats, "\n"))
		}
		w("```")
	}
	return b.String()
}

// byStage groups the runs by stage, in order.
func (p *page) byStage() (list [][]run) {
	for _, r := range p.runs {
		if n := len(list); n == 0 || list[n-1][0].stage != r.stage {
			list = append(list, nil)
		}
		list[len(list)-1] = append(list[len(list)-1], r)
	}
	return list
}

// excerpt returns the first error lines and the last lines of output.
func excerpt(output string) string {
	lines := strings.Split(strings.TrimSpace(output), "\n")
	tail := lines[max(0, len(lines)-tailLines):]
	first := matching(errorLine, strings.Join(lines[:len(lines)-len(tail)], "\n"))
	return strings.Join(append(first[:min(len(first), maxErrorLines)], tail...), "\n")
}
