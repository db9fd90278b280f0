package deployment_test

import (
	"io"
	"net/http"
	"regexp"
	"testing"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cmd/eidertest"
	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
)

// The HTTP listener serves current metrics and separate health and readiness endpoints.
func TestMetricsAndReadiness(t *testing.T) {
	t.Parallel()
	c := StartCluster(t, 1, nil)
	node := c.Nodes[0]
	get := func(path string) (int, string) {
		r, err := http.Get("http://" + node.HTTP + path)
		require.NoError(t, err)
		defer r.Body.Close()
		b, err := io.ReadAll(r.Body)
		require.NoError(t, err)
		return r.StatusCode, string(b)
	}

	for _, path := range []string{"/health", "/ready"} {
		code, body := get(path)
		assert.Equal(t, http.StatusOK, code, "GET %s: %s", path, body)
	}

	_, err := node.Ask("udp", "nobody.zone.test.", dns.TypeMX)
	require.NoError(t, err)
	_, err = node.Ask("tcp", "www.zone.test.", dns.TypeA)
	require.NoError(t, err)
	WantLine(t, node, "ADD: m.zone.test A 192.0.2.1", "OK")

	// The numbers of checkpoints and of retried queries depend on timing.
	wants := []string{
		`eider_dns_replies_total\{rcode="NXDOMAIN",transport="udp",type="MX"\} [1-9]`,
		`eider_dns_replies_total\{rcode="NOERROR",transport="tcp",type="A"\} [1-9]`,
		"eider_raft_leader 1\n",
		"eider_zones 1\n",
		"eider_apply_changes_total [1-9]",
		`eider_checkpoint_folds_total\{outcome="ok"\} [1-9]`,
		"eider_build_info",
	}

	has := func(body, want string) bool { return regexp.MustCompile("(?m)^" + want).MatchString(body) }
	var body string
	if err := eidertest.Until("all metrics are present", func() bool {
		_, body = get("/metrics")
		for _, want := range wants {
			if !has(body, want) {
				return false
			}
		}
		return true
	}); err != nil {
		for _, want := range wants {
			assert.True(t, has(body, want), "/metrics has no %s", want)
		}
		t.Log(body)
	}
}
