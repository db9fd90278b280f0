package deployment_test

import (
	"crypto/x509"
	"fmt"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cluster/config/pki"
	"github.com/eider-dns/eider/cmd/eidertest"
	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
	"github.com/eider-dns/eider/nameserver/resolver/resolvertest"
	"github.com/eider-dns/eider/store/util/testenv"
)

// alertChecker evaluates the alert expressions of examples/alerts.yml in Prometheus.
type alertChecker struct {
	*testing.T
	api   string
	rules string
}

// waitAlert waits until an alert fires or resolves. It ignores the alert's "for" duration.
func (a alertChecker) waitAlert(alert string, fires bool) {
	a.Helper()
	expr := regexp.MustCompile(`(?m)alert: ` + alert + `\n +expr: (.+(?:\n {10}.+)*)$`).FindStringSubmatch(a.rules)
	if expr == nil {
		a.Fatalf("unknown alert %s", alert)
	}
	if err := eidertest.Until(alert, func() bool {
		response := httpBody(a.api + "/query?query=" + url.QueryEscape(expr[1]))
		return strings.Contains(response, `"status":"success"`) && strings.Contains(response, `"metric"`) == fires
	}); err != nil {
		a.Errorf("%v; want firing = %v", err, fires)
	}
}

// The advice in docs/reference/alerts.md resolves each alert. The test triggers the alerts on a node that
// Prometheus monitors with examples/alerts.yml.
func TestManualAlerts(t *testing.T) {
	t.Parallel()
	prometheus := RequireProgram(t, "prometheus", "Debian: prometheus")
	rules, err := os.ReadFile("../../../examples/alerts.yml")
	require.NoError(t, err)
	c := NewCluster(t, 1, map[string]any{
		"tls": map[string]any{"ca_file": "tls/ca.pem"}, "backup": map[string]any{"dir": "backups", "every": "1s", "keep": 1},
	})
	node := c.Nodes[0]
	RunEider(t, c, "certificate", "init", "-c", c.Config)
	require.NoError(t, node.Start())
	LeaderIndex(t, c)
	a := alertChecker{t, startPrometheus(t, prometheus, node), string(rules)}
	for _, alert := range []string{
		"EiderNoBackup", "EiderCertificateEnds", "EiderZonesNotPulled", "EiderZonesExpired", "EiderDown", "EiderNoLeader",
		"EiderCriticalProblem",
	} {
		a.waitAlert(alert, false)
	}

	ManualRow(t, "reference/alerts", "`EiderNoBackup`")
	backupDir := filepath.Join(c.Dir, "backups")
	hasBackup := func() bool { files, err := os.ReadDir(backupDir); return err == nil && len(files) > 0 }
	testenv.Until(t, "the first backup exists", hasBackup)
	require.NoError(t, os.Rename(backupDir, backupDir+".away"))
	require.NoError(t, os.WriteFile(backupDir, nil, 0o600))
	a.waitAlert("EiderNoBackup", true)
	require.NoError(t, os.Remove(backupDir))
	testenv.Until(t, "a backup exists", hasBackup)
	a.waitAlert("EiderNoBackup", false)

	advice := ManualRow(t, "reference/alerts", "`EiderCertificateEnds`")
	assert.Contains(t, advice, "(../problems.md#certificate_expiring)")
	file := func(name string) string { return filepath.Join(c.Dir, "tls", name) }
	ca, err := pki.LoadCA(file("ca.pem"), file("ca.key"))
	require.NoError(t, err)
	const day = 24 * time.Hour
	aged, key, err := ca.Issue(pki.Name{Cluster: "eider", Role: pki.RoleNode, ID: "0"}, nil, time.Now().Add(-360*day), 365*day)
	require.NoError(t, err)
	require.NoError(t, pki.WritePair(file("node-0.pem"), file("node-0.key"), []*x509.Certificate{aged}, key, true))
	a.waitAlert("EiderCertificateEnds", true)
	RunShell(t, c, "eider certificate node 0 --force -c "+c.Config)
	a.waitAlert("EiderCertificateEnds", false)

	a.waitAlert("EiderProblem", false)
	RunShell(t, c, "eider token add soon --expires 1h")
	a.waitAlert("EiderProblem", true)
	RunShell(t, c, "eider token remove soon")
	a.waitAlert("EiderProblem", false)

	// A primary that is down.
	free, err := eidertest.FreePorts(1)
	require.NoError(t, err)
	addr := fmt.Sprintf("127.0.0.1:%d", free[0])
	RunShell(t, c, "eider zone create pulled.test primaries="+strings.Replace(addr, ":", "@", 1))
	a.waitAlert("EiderZonesNotPulled", true)
	a.waitAlert("EiderZonesExpired", true)
	out := RunShell(t, c, "eider cluster status; true")
	assert.Contains(t, out, "transfer of zone pulled.test. failed", "cluster status does not report the cause")
	assert.Contains(t, out, "connection refused", "cluster status does not report the cause")
	response := dns.HandlerFunc(func(w dns.ResponseWriter, q *dns.Msg) {
		m := new(dns.Msg).SetReply(q)
		m.Authoritative = true
		const soa = "SOA ns. h. 100 60 60 600 60"
		texts := []string{soa}
		if q.Question[0].Qtype == dns.TypeAXFR {
			texts = append(texts, "NS ns.", soa)
		}
		for _, text := range texts {
			rr, _ := dns.NewRR("pulled.test. 60 " + text)
			m.Answer = append(m.Answer, rr)
		}
		w.WriteMsg(m)
	})
	for _, network := range []string{"tcp", "udp"} {
		resolvertest.Start(t, &dns.Server{Addr: addr, Net: network, Handler: response})
	}
	RunShell(t, c, "eider zone refresh pulled.test")
	a.waitAlert("EiderZonesNotPulled", false)
	a.waitAlert("EiderZonesExpired", false)

	ManualRow(t, "reference/alerts", "`EiderDown`")
	node.Kill()
	a.waitAlert("EiderDown", true)
	a.waitAlert("EiderHealthUnknown", true)
	require.NoError(t, node.Start())
	a.waitAlert("EiderDown", false)
	a.waitAlert("EiderHealthUnknown", false)
}
