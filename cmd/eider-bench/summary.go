package main

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"time"
)

const summaryName = "summary"

// summaryPart is a benchmark with the flags that fit it into the time of the summary.
type summaryPart struct {
	name      string
	run       func(*session) error
	workloads string
	servers   string // empty means all

	eachFactor  float64 // multiplies -each
	halfRounds  bool
	withoutBase bool
	sideBySide  bool
}

var summaryParts = []summaryPart{
	{name: "queries", run: queries, workloads: "rate-2000,saturation,tcp-reused", servers: "eider,gdnsd,nsd,knot,bind", eachFactor: 0.5},
	{name: xdpWorkload, run: queries, workloads: xdpWorkload, servers: "eider,knot", eachFactor: 0.5},
	{name: "updates", run: updates, workloads: "1x1-leader,64x1", eachFactor: 0.75},
	{name: "etcd", run: updates, workloads: "etcd-1,etcd-64", eachFactor: 0.75},
	{name: "sign", run: signingBench, workloads: "sign", halfRounds: true, withoutBase: true},
	{name: "transfer-in", run: signingBench, workloads: "transfer-in"},
	{name: "replace", run: inputBench, workloads: "replace", halfRounds: true, sideBySide: true},
	{name: "catalog", run: feedBench, workloads: "catalog", halfRounds: true},
}

func summaryPartNames() (names []string) {
	for _, part := range summaryParts {
		names = append(names, part.name)
	}
	return names
}

// summary is the saved result of summaryBench and everydayBench, from which a page is written.
type summary struct {
	Host    string  `json:"host"`
	Load    string  `json:"load_average"` // before the last run
	IsTrial bool    `json:"trial"`        // the zones do not have the sizes that the chart names
	Figures figures `json:"figures"`
}

// newSummary returns a summary without figures, for a run that starts now.
func (s *session) newSummary() summary {
	return summary{Host: describeHost(), Load: loadAverage(), IsTrial: s.scale != 1 || s.delegations != defaultDelegations}
}

func (s summary) caption() string {
	if s.IsTrial {
		return "TRIAL with other zone sizes than those named. Measured on " + s.Host + "."
	}
	return "Measured on " + s.Host + "."
}

// summaryBench measures the figures of chartGroups, and updates the page of -chart.
func summaryBench(s *session) error {
	wanted, err := parseSelection(s.workloads, summaryPartNames(), "workload")
	if err != nil {
		return err
	}
	result := s.newSummary()

	for _, part := range summaryParts {
		if !slices.Contains(wanted, part.name) {
			continue
		}

		// One failure must not discard the other parts, which take minutes.
		if failure := part.run(s.forPart(part)); failure != nil {
			s.note(part.name, "failed: %v", failure)
			err = errors.Join(err, fmt.Errorf("%s: %w", part.name, failure))
		}
	}

	return errors.Join(err, s.publish(result))
}

// publish adds the figures of the session to a summary, and updates the page of -chart, if any.
func (s *session) publish(result summary) error {
	if s.chartPage == "" {
		return nil
	}
	result.Figures = s.figures()
	return result.publish(s.chartPage)
}

// forPart returns a session with the flags of a part. It shares the results with s.
func (s *session) forPart(part summaryPart) *session {
	own := *s
	own.workloads = part.workloads
	own.servers = cmp.Or(s.servers, part.servers)
	own.each = time.Duration(cmp.Or(part.eachFactor, 1) * float64(s.each))
	own.sideBySide = s.sideBySide || part.sideBySide

	if part.halfRounds {
		own.rounds = max(s.rounds/2, min(s.rounds, 2)) // it takes two rounds to reverse the order
	}
	if part.withoutBase {
		own.base = ""
	}
	return &own
}

// describeHost returns the number and the model of the cores.
func describeHost() string {
	model := runtime.GOARCH
	info, _ := os.ReadFile("/proc/cpuinfo") // without it, the architecture must do
	if match := regexp.MustCompile(`model name\s*: (.*)`).FindSubmatch(info); match != nil {
		model = strings.ReplaceAll(string(match[1]), "(R)", "")
	}
	return fmt.Sprintf("%d cores, %s", runtime.NumCPU(), model)
}

// withinFigureRegexp matches the line breaks within a figure of the indented JSON.
var withinFigureRegexp = regexp.MustCompile(`\n {6,}|\n {4}(})`)

// publish saves the summary next to a page, and updates the page. Saved figures that it lacks remain,
// unless they are from another host or other sizes.
func (s summary) publish(page string) error {
	saved, err := readSummary(page)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	for _, f := range saved.Figures {
		if saved.caption() == s.caption() && s.Figures.find(f.Name) == nil {
			s.Figures = append(s.Figures, f)
		}
	}
	slices.SortFunc(s.Figures, func(a, b *figure) int { return cmp.Compare(a.Name, b.Name) })

	encoded, err := json.MarshalIndent(s, "", "  ")
	if err != nil {
		return err
	}
	encoded = withinFigureRegexp.ReplaceAll(encoded, []byte("$1"))
	if err := os.WriteFile(withExtension(page, ".json"), append(encoded, '\n'), 0o644); err != nil {
		return err
	}
	return redrawChart(page)
}

// readSummary returns the summary that is saved next to a page.
func readSummary(page string) (saved summary, err error) {
	path := withExtension(page, ".json")
	encoded, err := os.ReadFile(path)
	if err != nil {
		return saved, err
	}

	if err := json.Unmarshal(encoded, &saved); err != nil {
		return saved, fmt.Errorf("read %s: %w", path, err)
	}
	return saved, nil
}

func withExtension(path, extension string) string {
	return strings.TrimSuffix(path, filepath.Ext(path)) + extension
}
