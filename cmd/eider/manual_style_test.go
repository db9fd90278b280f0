package main

import (
	"fmt"
	"os"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/eider-dns/eider/store/record"
)

// Pages for operators describe the current release. Tests, measurements and the differences between
// releases each have one page.
func TestLintUserPagesOmitProjectDetails(t *testing.T) {
	lintOnly(t)
	var commits []string
	for _, r := range record.PastReleases() {
		commits = append(commits, r.Commit)
	}
	rules := []struct {
		pattern *regexp.Regexp
		except  []string
		advice  string
	}{
		{regexp.MustCompile(`\b(Test|Benchmark)[A-Z]\w+|\bgo test\b|eider-bench`), nil, "move it to performance.md or development.md"},
		{regexp.MustCompile(`(?i)\bformerly\b`), nil, "describe only the current behavior"},
		{regexp.MustCompile(`(?i)\bfeature\s+level`), []string{"upgrades.md", "glossary.md", "metrics.md"}, "move it to upgrades.md"},
		{regexp.MustCompile(`\b(release\s+0\.\d|` + strings.Join(commits, "|") + `)`), []string{"upgrades.md"}, "move it to upgrades.md"},
		{regexp.MustCompile(`\s0\.[1-5]\.0\b`), []string{"upgrades.md"}, "move it to upgrades.md"},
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
	page, err := os.ReadFile("../../docs/reference/upgrades.md")
	if err != nil {
		t.Fatal(err)
	}
	for _, r := range record.PastReleases() {
		if row := fmt.Sprintf("| %s | `%s` | %d |", r.Version, r.Commit, r.Level); !strings.Contains(string(page), row) {
			t.Errorf("docs/reference/upgrades.md has no row with %q", row)
		}
	}
}
