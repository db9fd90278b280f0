package metrics

import (
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/prometheus/client_golang/prometheus"
)

// The rules in examples/alerts.yml use only existing metrics and labels.
func TestAlertsNameMetrics(t *testing.T) {
	rules, err := os.ReadFile("../../../examples/alerts.yml")
	if err != nil {
		t.Fatal(err)
	}
	descs := make(chan *prometheus.Desc, 200)
	new(collector).Describe(descs)
	close(descs)
	known := map[string]string{}
	for d := range descs {
		name, _, _ := strings.Cut(strings.TrimPrefix(d.String(), `Desc{fqName: "`), `"`)
		_, labels, _ := strings.Cut(d.String(), "variableLabels: ")
		known[name] = labels
	}
	found := regexp.MustCompile(`\b(eider_[a-z_]+)(?:\{([a-z_]+)=)?`).FindAllStringSubmatch(string(rules), -1)
	if len(found) < 20 {
		t.Fatalf("found only %d metrics in the rules", len(found))
	}
	for _, m := range found {
		labels, ok := known[m[1]]
		if !ok || !strings.Contains(labels, m[2]) {
			t.Errorf("the rules use %s, which does not exist or lacks the label %q", m[1], m[2])
		}
	}
}
