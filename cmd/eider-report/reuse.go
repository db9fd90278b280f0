package main

import (
	"bytes"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"
)

// ciTest is a test in a stage of `.ci/run all`. Without a name, it is the whole stage.
type ciTest struct{ stage, name string }

// ciRecord is the record of a stage that has passed. .ci/run writes it, and describes the format.
type ciRecord struct {
	commit, goVersion, passedAt string
	seed                        uint64
	took                        time.Duration
	tests                       []testResult
}

// testResult is a line of the results of cmd/internal/testlog.
type testResult struct{ Action, Test string }

// cleanCommit matches the commit in the version of a binary, unless it has the suffix -dirty.
var cleanCommit = regexp.MustCompile(`, commit ([0-9a-f]{12,}),`)

// reusableRecords returns the records in dir, by stage, that have tested the source of a binary.
// Unless seed is 0, they also have that seed.
func reusableRecords(dir, version string, seed uint64) map[string]ciRecord {
	commit := cleanCommit.FindStringSubmatch(version)
	if dir == "" || commit == nil {
		return nil
	}

	// An untracked file can be part of the binary, but does not show in its version.
	changes, err := exec.Command("git", "status", "--porcelain", "--untracked-files=normal").Output()
	if err != nil || len(changes) > 0 {
		return nil
	}

	records := map[string]ciRecord{}
	files, _ := os.ReadDir(dir) // it is missing if CI has not run here
	for _, file := range files {
		stage, ok := strings.CutSuffix(file.Name(), ".passed")
		if !ok {
			continue
		}

		record, err := readRecord(filepath.Join(dir, stage))
		if err != nil {
			fmt.Printf("the record of the stage %s is not used: %v\n", stage, err)
			continue
		}
		if strings.HasPrefix(record.commit, commit[1]) && (seed == 0 || record.seed == seed) {
			records[stage] = record
		}
	}
	return records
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

// reuse returns the results of CI as a run of the stage, if they include all of s.inCI.
func (s *stage) reuse(records map[string]ciRecord) (done run, ok bool) {
	done = run{stage: s, outcome: reused}
	var commands []string
	for _, test := range s.inCI {
		record, ok := records[test.stage]
		if !ok || (test.name != "" && !record.hasPassed(test.name)) {
			return run{}, false
		}

		line := fmt.Sprintf("the stage %s passed at %s after %v, with seed %d and %s",
			test.stage, record.passedAt, record.took, record.seed, record.goVersion)
		if test.name != "" {
			line = test.name + " in " + line
		}
		done.stats = append(done.stats, line)
		commands = append(commands, fmt.Sprintf("SEED=%d .ci/run all %s", record.seed, test.stage))
	}

	done.command = strings.Join(slices.Compact(commands), "\n")
	return done, len(s.inCI) > 0
}
