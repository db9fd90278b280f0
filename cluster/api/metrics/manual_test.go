package metrics

import (
	flags "flag"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/prometheus/client_golang/prometheus"
)

var updateDocs = flags.Bool("update", false, "update the metrics in docs/reference/metrics.md")

const (
	metricsPage     = "../../../docs/reference/metrics.md"
	generatedMarker = "<!-- From here on `make docs` writes the page, from what the metrics say of themselves. -->\n"
)

var descPattern = regexp.MustCompile(`fqName: "([^"]*)", help: "((?:[^"\\]|\\.)*)".*variableLabels: \{([^}]*)\}`)

// descriptions returns name, help and labels of each metric, sorted by name.
func descriptions(t *testing.T) (list [][3]string) {
	t.Helper()
	descs := make(chan *prometheus.Desc, 1000)
	new(collector).Describe(descs)
	close(descs)
	for d := range descs {
		m := descPattern.FindStringSubmatch(d.String())
		if m == nil {
			t.Fatalf("missing name or help in %s", d)
		}
		list = append(list, [3]string{m[1], strings.ReplaceAll(m[2], `\"`, `"`), m[3]})
	}
	slices.SortFunc(list, func(a, b [3]string) int { return strings.Compare(a[0], b[0]) })
	return slices.Compact(list)
}

// docs/reference/metrics.md lists every metric. `make docs` updates it.
func TestMetricsPage(t *testing.T) {
	old, err := os.ReadFile(metricsPage)
	if err != nil {
		t.Fatal(err)
	}
	head, _, ok := strings.Cut(string(old), generatedMarker)
	if !ok {
		t.Fatalf("%s has no line %q", metricsPage, generatedMarker)
	}
	page := head + generatedMarker + "\n| metric | labels | description |\n|---|---|---|\n"
	for _, m := range descriptions(t) {
		labels := strings.ReplaceAll(m[2], ",", ", ")
		if labels != "" {
			labels += " "
		}
		page += fmt.Sprintf("| `%s` | %s| %s |\n", m[0], labels, strings.NewReplacer("|", `\|`, "<", `\<`, "*", `\*`).Replace(m[1]))
	}
	if page == string(old) {
		return
	}
	if !*updateDocs {
		t.Fatalf("%s is outdated: run `make docs` and commit the page", metricsPage)
	}
	if err := os.WriteFile(metricsPage, []byte(page), 0o644); err != nil {
		t.Fatal(err)
	}
}

// All metrics in the manual exist.
func TestManualNamesMetrics(t *testing.T) {
	pages, err := filepath.Glob("../../../docs/*.md")
	if err != nil {
		t.Fatal(err)
	}
	nested, err := filepath.Glob("../../../docs/*/*.md")
	if err != nil {
		t.Fatal(err)
	}
	known := descriptions(t)
	for _, page := range append(pages, nested...) {
		text, err := os.ReadFile(page)
		if err != nil {
			t.Fatal(err)
		}
		for _, name := range regexp.MustCompile(`\beider_[a-z_]+\b(=|\.go)?`).FindAllString(string(text), -1) {
			if strings.ContainsAny(name, "=.") {
				continue // an Ansible variable or a file
			}
			if !slices.ContainsFunc(known, func(m [3]string) bool { return m[0] == name }) {
				t.Errorf("%s contains the unknown metric %s", page, name)
			}
		}
	}
}
