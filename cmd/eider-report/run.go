package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"time"
)

type outcome string

const (
	passed    outcome = "nothing"
	failedRun outcome = "failed"
	notRun    outcome = "not run"
	reused    outcome = "from CI" // it has passed there
)

// run is one execution of a stage's command.
type run struct {
	stage   *stage
	seed    uint64
	command string
	took    time.Duration
	outcome outcome
	stats   []string // statistics from the output, or the reason why it was not run
	output  string
	log     string // file with the full output, if it failed
}

// gracePeriod is the extra time a command gets to build and to finish on a busy host. After that it
// is considered hung and fails.
const gracePeriod = time.Hour

// runs executes the stage at least once, and repeats it until its time is up if s.repeat is set.
func (s *stage) runs(ctx context.Context, r request) (list []run) {
	end := time.Now().Add(r.time)
	for {
		fmt.Printf("%s, %v\n", s.name, r)
		done := s.run(ctx, r)
		list = append(list, done)

		if !s.repeat || done.outcome == notRun || ctx.Err() != nil {
			return list
		}

		// Start another run only if there is time for at least half of it.
		if time.Until(end) < done.took/2 {
			return list
		}
		r.seed++
	}
}

func (s *stage) run(ctx context.Context, r request) run {
	done := run{stage: s, seed: r.seed, command: strings.Join(s.command(r), " "), outcome: passed}
	ctx, cancel := context.WithTimeout(ctx, r.time+gracePeriod)
	defer cancel()

	// Use a process group, since `go` does not forward signals to its children.
	cmd := exec.CommandContext(ctx, "sh", "-c", done.command)
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGTERM) }
	cmd.WaitDelay = time.Minute

	start := time.Now()
	out, err := cmd.CombinedOutput()
	done.took = time.Since(start)
	done.output = string(out)
	done.stats = matching(s.statsLine, done.output)
	if err == nil {
		return done
	}

	done.outcome = failedRun
	if s.missingProgram != nil {
		if missing := s.missingProgram.FindString(done.output); missing != "" {
			done.outcome = notRun
			done.stats = []string{missing}
		}
	}
	if errors.Is(ctx.Err(), context.DeadlineExceeded) {
		done.output += fmt.Sprintf("\ntimed out after %v\n", done.took.Round(time.Second))
	}
	return done
}

// saveLog writes the run's output to a file in dir.
func (r *run) saveLog(dir string) error {
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return err
	}
	r.log = filepath.Join(dir, fmt.Sprintf("%s-%d.log", r.stage.name, r.seed))
	return os.WriteFile(r.log, []byte(r.output), 0o644)
}

// matching returns the lines of text that match re, trimmed.
func matching(re *regexp.Regexp, text string) (list []string) {
	for line := range strings.Lines(text) {
		line = strings.TrimRight(line, "\n")
		if re.MatchString(line) {
			list = append(list, strings.TrimSpace(line))
		}
	}
	return list
}
