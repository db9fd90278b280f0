package main

import (
	"fmt"
	"math"
	"os"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/eider-dns/eider/cluster"
	"github.com/eider-dns/eider/store/record"
)

// Pages for operators describe the current release. Tests, measurements and the differences between
// releases each have one page.
func TestUserPagesOmitProjectDetails(t *testing.T) {
	var commits []string
	for level := range uint16(math.MaxUint8) {
		if commit := record.Release(level); commit != "" {
			commits = append(commits, commit)
		}
	}
	rules := []struct {
		pattern *regexp.Regexp
		except  []string
		advice  string
	}{
		{regexp.MustCompile(`\b(Test|Benchmark)[A-Z]\w+|\bgo test\b|eider-bench`), nil, "move it to performance.md or development.md"},
		{regexp.MustCompile(`(?i)\bformerly\b`), nil, "describe only the current behavior"},
		{regexp.MustCompile(`(?i)\bfeature\s+level`), []string{"members.md", "concepts.md", "metrics.md"}, "move it to members.md"},
		{regexp.MustCompile(`\b(release\s+0\.\d|` + strings.Join(commits, "|") + `)`), []string{"members.md"}, "move it to members.md"},
	}
	eachSource(t, func(name, text string) {
		page := path.Base(name)
		if !isManualPage(name) || path.Dir(name) == "docs/project" {
			return
		}
		for _, rule := range rules {
			if found := rule.pattern.FindString(text); found != "" && !slices.Contains(rule.except, page) {
				t.Errorf("%s mentions %q: %s", name, found, rule.advice)
			}
		}
	})
}

func TestUpgradePageListsEveryRelease(t *testing.T) {
	page, err := os.ReadFile("../../docs/members.md")
	if err != nil {
		t.Fatal(err)
	}
	for level := range uint16(math.MaxUint8) {
		commit := record.Release(level)
		version := strings.TrimPrefix((&cluster.Upgrade{From: level}).Back(), "release ")
		if row := fmt.Sprintf("| %s | `%s` | %d |", version, commit, level); commit != "" && !strings.Contains(string(page), row) {
			t.Errorf("docs/members.md has no row with %q", row)
		}
	}
}
