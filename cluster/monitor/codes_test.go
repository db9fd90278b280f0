package monitor

import (
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// findInFile returns the matches of a pattern in a file of the repository.
func findInFile(t *testing.T, path, pattern string) [][]string {
	t.Helper()
	text, err := os.ReadFile("../../" + path)
	require.NoError(t, err)
	return regexp.MustCompile(pattern).FindAllStringSubmatch(string(text), -1)
}

func TestManualHasEveryCodeWithItsSeverity(t *testing.T) {
	t.Parallel()
	documented := map[string]Severity{}
	for _, m := range findInFile(t, "docs/problems.md", `(?m)^### (.+)\n\n(?:\*\*(\w+)\.\*\*)?`) {
		documented[m[1]] = Severity(strings.ToLower(m[2]))
		assert.Contains(t, severities, m[1], "docs/problems.md has an unknown code")
	}
	for code, severity := range Codes() {
		assert.Equal(t, severity, documented[code], "docs/problems.md needs an entry \"### %s\" that starts with the severity", code)
	}
}

// Each alert except the generic ones corresponds to a problem.
func TestAlertsAndCodesCorrespond(t *testing.T) {
	t.Parallel()
	codesOf := map[string][]string{}
	for _, row := range findInFile(t, "docs/reference/alerts.md", "(?m)^\\| `(\\w+)` \\|([^|]*)\\|") {
		for _, link := range regexp.MustCompile(`problems\.md#(\w+)`).FindAllStringSubmatch(row[2], -1) {
			codesOf[row[1]] = append(codesOf[row[1]], link[1])
		}
	}

	for _, rule := range findInFile(t, "examples/alerts.yml", `(?s)alert: (\w+)\n(.*?)labels: \{severity: (\w+)`) {
		alert := rule[1]
		expression := rule[2]
		isPage := rule[3] == "page"
		if strings.Contains(expression, "eider_problems{severity=") {
			continue
		}

		isCritical := false
		for _, code := range codesOf[alert] {
			assert.Contains(t, severities, code)
			isCritical = isCritical || severities[code] == Critical
		}
		assert.NotEmpty(t, codesOf[alert], "the problems of %s", alert)
		assert.Equal(t, isCritical, isPage, "whether %s pages", alert)
	}
}
