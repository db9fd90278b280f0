package main

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"
)

// ciRecord is the record of a stage that has passed. .ci/run writes it, and describes the format.
type ciRecord struct {
	commit, goVersion, passedAt string
	seed                        uint64
	took                        time.Duration
	tests                       []testResult
}

// testResult is a line of the results of cmd/internal/testlog.
type testResult struct{ Action, Test string }

// readPage returns the page for the records in dir that have tested the current source.
func readPage(dir string, stages []string) (*page, error) {
	commit, err := testedCommit()
	if err != nil {
		return nil, err
	}

	p := &page{commit: commit, stages: stages, records: map[string]ciRecord{}}
	for _, stage := range stages {
		record, err := readRecord(filepath.Join(dir, stage))
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return nil, fmt.Errorf("record of the stage %s: %w", stage, err)
		}
		if record.commit == commit {
			p.records[stage] = record
		}
	}
	return p, nil
}

// testedCommit returns the current commit, or an error if the working tree differs from it.
func testedCommit() (string, error) {
	changes, err := exec.Command("git", "status", "--porcelain", "--untracked-files=normal").Output()
	if err != nil {
		return "", fmt.Errorf("git status: %w", err)
	}
	if len(changes) > 0 {
		return "", errors.New("the source has uncommitted changes or untracked files; commit or remove them, and run .ci/run all")
	}

	commit, err := exec.Command("git", "rev-parse", "HEAD").Output()
	return strings.TrimSpace(string(commit)), err
}

// readRecord reads the two files of a stage, whose path has no extension.
func readRecord(path string) (r ciRecord, err error) {
	line, err := os.ReadFile(path + ".passed")
	if err != nil {
		return r, err
	}

	var seconds int
	if _, err := fmt.Sscan(string(line), &r.commit, &r.seed, &r.goVersion, &r.passedAt, &seconds); err != nil {
		return r, err
	}
	r.took = time.Duration(seconds) * time.Second

	results, err := os.ReadFile(path + ".json")
	if err != nil {
		return r, err
	}
	for decoder := json.NewDecoder(bytes.NewReader(results)); decoder.More(); {
		var result testResult
		if err := decoder.Decode(&result); err != nil {
			return r, err
		}
		r.tests = append(r.tests, result)
	}
	return r, nil
}

// hasPassed reports whether a test has passed with all its subtests. A stage also passes if it skips
// tests, for example because a program is missing.
func (r ciRecord) hasPassed(name string) bool {
	isIncomplete := func(t testResult) bool { return strings.HasPrefix(t.Test, name+"/") && t.Action != "pass" }
	return slices.Contains(r.tests, testResult{Action: "pass", Test: name}) && !slices.ContainsFunc(r.tests, isIncomplete)
}

// count returns the number of tests and subtests with an outcome.
func (r ciRecord) count(action string) (n int) {
	for _, test := range r.tests {
		if test.Action == action {
			n++
		}
	}
	return n
}
