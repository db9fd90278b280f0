package eidertest_test

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

var (
	// outputComment matches the comment above a block of output, with its name and its patterns.
	outputComment = regexp.MustCompile(`<!-- output of ([^:]+):(?: varies (.+?))? -->`)
	// alwaysVaries matches times, dates, durations, log indexes, serials and the numbers of changes.
	alwaysVaries = regexp.MustCompile(`\d{4}-\d\d-\d\d([T ]\d\d:\d\d(:\d\d)?Z?)?|\b(\d+(\.\d+)?(µs|ms|s|m|h|d))+\b|` +
		`\b(index|serial|change)[= ]\d+(->\d+)?`)
	// targetOptions matches the options of a test, which suggested commands repeat.
	targetOptions = regexp.MustCompile(`( -n \w+)? (-c|--socket) /[\w./-]+`)
)

// withoutTarget removes the options that select the cluster from the suggested commands in out.
func withoutTarget(out string) string { return targetOptions.ReplaceAllString(out, "") }

// checkShownOutput fails the test unless out contains each block that the manual marks as the output
// of name. docs/development.md describes the comparison.
func checkShownOutput(t *testing.T, name, out string) {
	t.Helper()
	out = withoutTarget(out) // the manual's commands do not select a node
	blocks := markedBlocks(t, "output of "+name+":")
	if len(blocks) == 0 {
		t.Fatalf("the manual shows no output of %q", name)
	}
	for _, block := range blocks {
		comment := outputComment.FindStringSubmatch(block.comment)
		if comment == nil {
			t.Fatalf("%s: invalid comment %s", block.page, block.comment)
		}
		if !containsShown(out, block.text, strings.Fields(comment[2])) {
			t.Errorf("%s shows\n%s\nbut the output of %q is\n%s", block.page, block.text, name, out)
		}
	}
}

// containsShown reports whether out contains the lines of shown in the same order and without gaps.
// Text that matches one of the patterns may differ, and "..." stands for omitted text or lines.
func containsShown(out, shown string, patterns []string) bool {
	expr := `(?m)^`
	for line := range strings.Lines(normalizeOutput(shown, patterns)) {
		if line == "...\n" {
			expr += `(.*\n)*`
		} else {
			expr += strings.ReplaceAll(regexp.QuoteMeta(line), `\.\.\.`, `.*`)
		}
	}
	return regexp.MustCompile(expr).MatchString(normalizeOutput(out, patterns))
}

// normalizeOutput removes the widths of columns, empty lines and the text that varies between runs.
func normalizeOutput(text string, patterns []string) string {
	var lines strings.Builder
	for line := range strings.Lines(text) {
		if words := strings.Fields(line); len(words) > 0 {
			lines.WriteString(strings.Join(words, " ") + "\n")
		}
	}
	text = alwaysVaries.ReplaceAllString(lines.String(), "*")
	for _, pattern := range patterns {
		text = regexp.MustCompile("(?m)"+pattern).ReplaceAllString(text, "*")
	}
	return text
}

func TestShownOutputMayDifferOnlyInWhatVaries(t *testing.T) {
	t.Parallel()
	const out = "NODE  ROLE\nns1   leader\n\nns2   follower\nOK index=7 at 2026-01-02T03:04:05Z after 1m2.5s, 3 zones\n"
	for _, tt := range []struct {
		shown, varies string
		want          bool
	}{
		{"NODE     ROLE\nns1      leader\n", "", true},
		{"OK index=12 at 2027-11-12T13:14:15Z after 80ms, 3 zones\n", "", true},
		{"NODE ROLE\n...\nOK ... 3 zones\n", "", true},
		{"ns1 follower\nns2 leader\n", "leader|follower", true},
		{"ns1 follower\n", "", false},
		{"NODE ROLE\nns2 follower\n", "", false},
		{"ns2 follower\n...\nns1 leader\n", "", false},
		{"OK ... 4 zones\n", "", false},
		{"NODE\n", "", false},
		{"ROLE\n", "", false},
	} {
		if got := containsShown(out, tt.shown, strings.Fields(tt.varies)); got != tt.want {
			t.Errorf("%q, where %q varies: got %t, want %t", tt.shown, tt.varies, got, tt.want)
		}
	}
}

func TestManualOutputHasTests(t *testing.T) {
	t.Parallel()
	files, err := filepath.Glob("*_test.go")
	must(t, err)
	var tests strings.Builder
	for _, file := range files {
		text, err := os.ReadFile(file)
		must(t, err)
		tests.Write(text)
	}
	for _, block := range markedBlocks(t, "output") {
		comment := outputComment.FindStringSubmatch(block.comment)
		if comment == nil || !strings.Contains(tests.String(), `checkShownOutput(t, "`+comment[1]+`",`) {
			t.Errorf("%s: no test calls checkShownOutput for %s", block.page, block.comment)
		}
	}
}

// The blocks named "example" run on one node, and print the output that the manual shows. Unlike in
// the walkthrough, commands may fail, since the manual also shows errors.
func TestManualExamples(t *testing.T) {
	t.Parallel()
	skipIfSigned(t, "it shows unsigned zones")
	c := startCluster(t, 1, map[string]any{"secret_file": "secret.key"})
	run(t, c, "zone", "load", exampleZone(t))
	dir := t.TempDir()
	must(t, os.Symlink(eider, filepath.Join(dir, "eider")))
	out, _ := runProgram(t, []string{"PATH=" + dir + ":" + os.Getenv("PATH"), "EIDER_SOCKET=" + c.Nodes[0].Socket}, "",
		"sh", "-c", "cd "+c.Dir+"\neider key init-secret -c "+c.Config+"\neider zone create example.com\n"+
			strings.Join(manualBlocks(t, "example:"), ""))
	checkShownOutput(t, "example", out)
}

// The plans in docs/zone-sync.md are those of a zone that others also write to.
func TestManualZoneSync(t *testing.T) {
	t.Parallel()
	skipIfSigned(t, "it shows an unsigned zone")
	c := startCluster(t, 1, nil)
	dir := t.TempDir()
	must(t, os.Symlink(eider, filepath.Join(dir, "eider")))
	out, _ := runProgram(t, []string{"PATH=" + dir + ":" + os.Getenv("PATH"), "EIDER_SOCKET=" + c.Nodes[0].Socket}, "",
		"sh", "-c", "cd "+dir+`
		mkdir zones
		write() { printf '%s\n' '$TTL 3600' '@ SOA ns1 admin 1 3600 900 1209600 300' '@ NS ns1' "$@" > zones/example.com.zone; }
		write 'ns1 A 192.0.2.1' 'www A 192.0.2.10'
		eider zone sync --owner git --yes zones
		eider record add old.example.com A 192.0.2.79
		eider record add --owner k8s www.example.com A 192.0.2.77
		write 'ns1 60 A 192.0.2.1' 'old A 192.0.2.79' 'www A 192.0.2.11'
		eider zone sync --owner git --out plan.json zones
		eider record ttl --force www.example.com A 120
		eider zone sync --plan plan.json --yes
		eider record add --expires 1h pc.example.com A 192.0.2.78
		write 'ns1 A 192.0.2.1' 'pc CNAME ns1'
		eider zone sync --owner git --check zones`)
	checkShownOutput(t, "sync", out)
}
