package monitor

import (
	"maps"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// findInFile returns the matches of a pattern in a file of the repository.
func findInFile(t *testing.T, path, pattern string) [][]string {
	t.Helper()
	text, err := os.ReadFile("../../" + path)
	if err != nil {
		t.Fatal(err)
	}
	return regexp.MustCompile(pattern).FindAllStringSubmatch(string(text), -1)
}

func TestManualHasEveryCodeWithItsSeverity(t *testing.T) {
	t.Parallel()
	documented := map[string]Severity{}
	for _, m := range findInFile(t, "docs/problems.md", `(?m)^### (.+)\n\n(?:\*\*(\w+)\.\*\*)?`) {
		documented[m[1]] = Severity(strings.ToLower(m[2]))
		if _, ok := severities[m[1]]; !ok {
			t.Errorf("docs/problems.md has the unknown code %s", m[1])
		}
	}
	for code, severity := range Codes() {
		if documented[code] != severity {
			t.Errorf("docs/problems.md needs an entry \"### %s\" that starts with the severity %s", code, severity)
		}
	}
}

// Each alert corresponds to a problem, and each problem except a notice triggers either its own
// alerts or a generic one.
func TestAlertsAndCodesCorrespond(t *testing.T) {
	t.Parallel()
	codesOf := map[string][]string{}
	for _, row := range findInFile(t, "docs/alerts.md", "(?m)^\\| `(\\w+)` \\|([^|]*)\\|") {
		for _, link := range regexp.MustCompile(`problems\.md#(\w+)`).FindAllStringSubmatch(row[2], -1) {
			codesOf[row[1]] = append(codesOf[row[1]], link[1])
		}
	}
	hasOwnAlert, excluded := map[string]bool{}, map[Severity][]string{}
	for _, rule := range findInFile(t, "examples/alerts.yml", `(?s)alert: (\w+)\n(.*?)labels: \{severity: (\w+)`) {
		alert, expression, isPage := rule[1], rule[2], rule[3] == "page"
		if generic := regexp.MustCompile(`eider_problems\{severity="(\w+)"`).FindStringSubmatch(expression); generic != nil {
			severity := Severity(generic[1])
			for _, m := range regexp.MustCompile(`code!~"([^"]*)"`).FindAllStringSubmatch(expression, -1) {
				excluded[severity] = append(excluded[severity], strings.Split(m[1], "|")...)
			}
			continue
		}
		isCritical := false
		for _, code := range codesOf[alert] {
			if _, ok := severities[code]; !ok {
				t.Errorf("docs/alerts.md has the unknown code %s", code)
			}
			hasOwnAlert[code], isCritical = true, isCritical || severities[code] == Critical
		}
		if len(codesOf[alert]) == 0 || isPage != isCritical {
			t.Errorf("docs/alerts.md must link %s to its problems, with a critical one exactly if it pages; it has %v",
				alert, codesOf[alert])
		}
	}
	for _, severity := range []Severity{Critical, Warning} {
		want := slices.DeleteFunc(slices.Sorted(maps.Keys(hasOwnAlert)), func(code string) bool { return severities[code] != severity })
		if got := slices.Sorted(slices.Values(excluded[severity])); !slices.Equal(got, want) {
			t.Errorf("the generic alert for the severity %s excludes %v, want the codes with their own alert: %v", severity, got, want)
		}
	}
}
