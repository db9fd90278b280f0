// Command eider-report runs the long tests one after another and writes a Markdown report: what
// ran, for how long, on which binary and seed, what failed, and how to reproduce it.
//
// Run it in the source tree of the binary. The exit status is 0 if all tests pass, 1 if one fails,
// and 2 for a usage error.
package main

import (
	"context"
	"crypto/sha256"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"
)

// options are the flags.
type options struct {
	bin   string
	time  time.Duration
	seed  uint64
	page  string
	logs  string
	only  string
	reuse string
}

func main() {
	var o options
	flag.StringVar(&o.bin, "eider", "bin/eider", "eider binary, built from this source tree")
	flag.DurationVar(&o.time, "for", 30*time.Minute, "total duration; tests that have started run to completion")
	flag.Uint64Var(&o.seed, "seed", 0, "seed for faults, zones and queries (0: derive it from the clock)")
	flag.StringVar(&o.page, "page", "dist/report.md", "path of the report")
	flag.StringVar(&o.logs, "logs", "bin/report", "directory for the output of failed runs")
	flag.StringVar(&o.only, "only", "", "comma-separated stages to run: "+strings.Join(stageNames(), ", "))
	flag.StringVar(&o.reuse, "reuse", "", "directory with the records of .ci/run all; stages that they cover are not repeated")
	flag.Parse()
	failed, err := o.report()
	if err != nil {
		fmt.Fprintln(os.Stderr, "eider-report:", err)
		os.Exit(2)
	}
	if failed > 0 {
		os.Exit(1)
	}
}

// report runs the selected stages, writes the report and returns the number of failed runs.
func (o options) report() (failed int, err error) {
	chosen, err := selectStages(o.only)
	if err != nil {
		return 0, err
	}
	if o.time <= 0 || flag.NArg() > 0 {
		return 0, errors.New("-for must be a positive duration such as 30m, and arguments are not accepted")
	}

	p := page{started: time.Now().UTC(), options: o}
	if p.version, p.sum, err = identify(o.bin); err != nil {
		return 0, err
	}
	if o.seed == 0 {
		p.seed = uint64(time.Now().UnixNano()) % 1_000_000
	}

	ctx, cancel := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer cancel()

	shares := 0
	for _, s := range chosen {
		shares += s.share
	}

	records := reusableRecords(o.reuse, p.version, o.seed)
	for _, s := range chosen {
		if r, ok := s.reuse(records); ok {
			fmt.Printf("%s: taken from CI\n", s.name)
			p.runs = append(p.runs, r)
			continue
		}

		stageTime := o.time * time.Duration(s.share) / time.Duration(shares)
		for _, r := range s.runs(ctx, request{bin: o.bin, seed: p.seed, time: stageTime}) {
			if r.outcome == failedRun {
				failed++
				if err := r.saveLog(o.logs); err != nil {
					return failed, err
				}
			}
			p.runs = append(p.runs, r)
		}
		if ctx.Err() != nil {
			return failed, errors.New("interrupted: no report was written")
		}
	}

	p.took = time.Since(p.started)
	if err := os.MkdirAll(filepath.Dir(o.page), 0o755); err != nil {
		return failed, err
	}
	fmt.Printf("%s: %s\n", o.page, p.verdict())
	return failed, os.WriteFile(o.page, []byte(p.String()), 0o644)
}

// selectStages returns the stages named in only, or all if it is empty.
func selectStages(only string) (chosen []stage, err error) {
	if only == "" {
		return stages, nil
	}
	for name := range strings.SplitSeq(only, ",") {
		i := slices.Index(stageNames(), name)
		if i < 0 {
			return nil, fmt.Errorf("-only: unknown stage %q; valid stages: %s", name, strings.Join(stageNames(), ", "))
		}
		chosen = append(chosen, stages[i])
	}
	return chosen, nil
}

// identify returns the version and the SHA-256 of a binary.
func identify(bin string) (version, sum string, err error) {
	path, err := filepath.Abs(bin)
	if err != nil {
		return "", "", err
	}
	data, err := os.ReadFile(path)
	if err != nil {
		return "", "", fmt.Errorf("%w; run make build", err)
	}
	out, err := exec.Command(path, "version").Output()
	if err != nil {
		return "", "", fmt.Errorf("%s version: %w", bin, err)
	}
	return strings.TrimSpace(string(out)), fmt.Sprintf("%x", sha256.Sum256(data)), nil
}
