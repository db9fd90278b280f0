package e2e

import (
	"regexp"
	"slices"
	"strings"
	"testing"
)

// alwaysVaries matches times, dates, durations, log indexes, serials and the numbers of changes.
const alwaysVaries = `\d{4}-\d\d-\d\d([T ]\d\d:\d\d(:\d\d)?Z?)?|\b(\d+(\.\d+)?(µs|ms|s|m|h|d))+\b|` +
	`\b(index|serial|change)[= ]\d+(->\d+)?`

var (
	// OutputComment matches the comment above a block of output, with its name and its patterns.
	OutputComment = regexp.MustCompile(`<!-- output of ([^:]+):(?: varies (.+?))? -->`)
	// targetOptions matches the options of a test, which suggested commands repeat.
	targetOptions = regexp.MustCompile(`( -n \w+)? (-c|--socket) /[\w./-]+`)
)

// WithoutTarget removes the options that select the cluster from the suggested commands in out.
func WithoutTarget(out string) string { return targetOptions.ReplaceAllString(out, "") }

// CheckShownOutput fails the test unless out contains each block that the manual marks as the output
// of name. docs/project/development.md describes the comparison.
func CheckShownOutput(t *testing.T, name, out string) {
	t.Helper()
	out = WithoutTarget(out) // the manual's commands do not select a node
	blocks := MarkedBlocks(t, "output of "+name+":")
	if len(blocks) == 0 {
		t.Fatalf("the manual shows no output of %q", name)
	}
	for _, block := range blocks {
		comment := OutputComment.FindStringSubmatch(block.Comment)
		if comment == nil {
			t.Fatalf("%s: invalid comment %s", block.Page, block.Comment)
		}
		if !ContainsShown(out, block.text, strings.Fields(comment[2])) {
			t.Errorf("%s shows\n%s\nbut the output of %q is\n%s", block.Page, block.text, name, out)
		}
	}
}

// ContainsShown reports whether out contains the lines of shown in the same order and without gaps.
// Text that matches one of the patterns may differ, and "..." stands for omitted text or lines.
func ContainsShown(out, shown string, patterns []string) bool {
	// With one expression, each pattern sees the original text, even an ID that looks like a duration.
	alternatives := slices.Concat(patterns, []string{alwaysVaries})
	varies := regexp.MustCompile("(?m)" + strings.Join(alternatives, "|"))

	expr := `(?m)^`
	for line := range strings.Lines(normalizeOutput(shown, varies)) {
		if line == "...\n" {
			expr += `(.*\n)*`
		} else {
			expr += strings.ReplaceAll(regexp.QuoteMeta(line), `\.\.\.`, `.*`)
		}
	}
	return regexp.MustCompile(expr).MatchString(normalizeOutput(out, varies))
}

// normalizeOutput removes the widths of columns, empty lines and the text that varies between runs.
func normalizeOutput(text string, varies *regexp.Regexp) string {
	var lines strings.Builder
	for line := range strings.Lines(text) {
		if words := strings.Fields(line); len(words) > 0 {
			lines.WriteString(strings.Join(words, " ") + "\n")
		}
	}
	return varies.ReplaceAllString(lines.String(), "*")
}
