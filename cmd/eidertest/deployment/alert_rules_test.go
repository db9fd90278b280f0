package deployment_test

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cluster/monitor"
	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
)

// alertCase returns a test for promtool. It expects exactly the given alerts, each as "NAME SEVERITY CODE",
// after a node has reported series for 50 minutes. The values have promtool's notation START+STEP.
func alertCase(name string, series map[string]string, alerts ...string) map[string]any {
	var input, want []any
	for metric, values := range series {
		metric = strings.Replace(metric, "{", `{job="eider-api",instance="ns1",`, 1)
		input = append(input, map[string]any{"series": metric, "values": values + "x50"})
	}
	for _, alert := range alerts {
		var labels []string
		for i, value := range strings.Fields(alert) {
			labels = append(labels, fmt.Sprintf("%s=%q", []string{"alertname", "severity", "code"}[i], value))
		}
		want = append(want, map[string]any{"labels": "{" + strings.Join(labels, ",") + "}", "value": 1})
	}
	return map[string]any{"name": name, "interval": "1m", "input_series": input, "promql_expr_test": []any{map[string]any{
		"expr": `max by (alertname, severity, code) (ALERTS{alertstate="firing"})`, "eval_time": "50m", "exp_samples": want,
	}}}
}

// Every problem except a notice fires an alert, whatever the other metrics show. Without a problem,
// short lifetimes and past failures fire none.
func TestAlertsFollowHealth(t *testing.T) {
	t.Parallel()
	promtool := RequireProgram(t, "promtool", "Debian: prometheus")
	withProblems := func(count string, series map[string]string) map[string]string {
		for code, severity := range monitor.Codes() {
			series[fmt.Sprintf("eider_problems{code=%q,severity=%q}", code, severity)] = count + "+0"
		}
		return series
	}
	ambiguous := func() map[string]string {
		return map[string]string{
			`eider_dnssec_expiry_seconds{}`:                     "600000+0",
			`eider_tls_certificate_expires_seconds{of="http"}`:  "500000+0",
			`eider_tls_certificate_expires_seconds{of="query"}`: "80000+0",
			`eider_tls_reload_failures_total{}`:                 "0 1+0",
			`eider_store_rewrites_total{}`:                      "0 1+0",
			`eider_files_set_aside{}`:                           "1+0",
			`eider_backup_failures_total{}`:                     "0 1+0",
			`eider_checkpoint_folds_total{outcome="error"}`:     "0+0x45 1+0",
			`eider_notify_outcomes_total{outcome="failed"}`:     "0+1",
			`eider_secondary_zones_expired{}`:                   "1+0", // during the first transfer
		}
	}
	specific := []string{
		"EiderSignaturesEnd page", "EiderCertificateEnds page", "EiderNoBackup warn", "EiderDisk page",
		"EiderSecondariesSilent warn", "EiderZonesExpired page", "EiderDiskDamage warn",
	}
	var generic []string
	for code, severity := range monitor.Codes() {
		switch severity {
		case monitor.Critical:
			generic = append(generic, "EiderCriticalProblem page "+code)
		case monitor.Warning:
			generic = append(generic, "EiderProblem warn "+code)
		}
	}
	rules, err := filepath.Abs("../../../examples/alerts.yml")
	require.NoError(t, err)
	text, err := json.Marshal(map[string]any{"rule_files": []string{rules}, "tests": []any{
		alertCase("only health shows the problems", withProblems("1", map[string]string{}), generic...),
		alertCase("healthy", withProblems("0", ambiguous())),
		alertCase("health confirms the metrics", withProblems("1", ambiguous()), append(specific, generic...)...),
		alertCase("health is unknown", ambiguous(), append(specific, "EiderHealthUnknown page")...),
		alertCase("no target is left", nil, "EiderHealthUnknown page"),
	}})
	require.NoError(t, err)
	path := filepath.Join(t.TempDir(), "tests.yml")
	require.NoError(t, os.WriteFile(path, text, 0o600))
	out, err := exec.Command(promtool, "test", "rules", path).CombinedOutput()
	assert.NoError(t, err, "promtool test rules failed: %v\n%s", err, out)
}
