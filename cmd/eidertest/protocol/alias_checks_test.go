package protocol_test

import (
	"fmt"
	"testing"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/assert"

	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
	"github.com/eider-dns/eider/nameserver/resolver/resolvertest"
)

// ALIAS targets are not listed as checked addresses, and do not hide the addresses of pools.
func TestHealthChecksIgnoreAlias(t *testing.T) {
	t.Parallel()
	c := StartCluster(t, 1, nil)
	RunEider(t, c, "record", "set", "pool.zone.test", "60", "POOL", "192.0.2.10", "192.0.2.11", "check=https:/health")
	RunEider(t, c, "record", "set", "alias.zone.test", "60", "ALIAS", "www.zone.test")
	out := RunEider(t, c, "check")
	assert.Contains(t, out, "192.0.2.10")
	assert.NotContains(t, out, "www.zone.test")
	a := APIClient{T: t, Node: c.Nodes[0], Token: APIToken(t, c, "monitoring", "admin")}
	got := healthChecks(a)
	assert.Len(t, got, 2, "health checks: got %+v, want two", got)
	status, body, _ := a.Do("GET", "/eider/v1/zones/zone.test/pools", "")
	assert.Equal(t, 200, status, "GET pools")
	assert.Contains(t, body, `"answers":["192.0.2.10","192.0.2.11"]`, "GET pools")
}

func TestFailedFamilyOfAnAliasIsAWarningOnlyIfItsNameHadIt(t *testing.T) {
	t.Parallel()
	onlyIPv6 := func(q dns.Question, m *dns.Msg) {
		if q.Qtype != dns.TypeAAAA {
			m.Rcode = dns.RcodeServerFailure
			return
		}
		m.Answer = append(m.Answer, resolvertest.RR(q.Name+" 60 AAAA 2001:db8::1"))
	}
	c := StartCluster(t, 1, map[string]any{"resolvers": []string{resolvertest.Serve(t, onlyIPv6).String()}})
	health := func() string {
		out, _ := c.Run("cluster", "health", "--json", "-c", c.Config)
		return out
	}

	// There are more targets than health lists.
	for i := range 6 {
		WantLine(t, c.Nodes[0], fmt.Sprintf("ADD: new%d.zone.test ALIAS lb%[1]d.provider.test.", i), "OK")
	}
	WaitOutput(t, "1 more ALIAS target ", health)
	assert.NotContains(t, health(), `"warning"`)

	// The addresses of this target are known, and replace the A record at once.
	Run(t, c, "record", "set", "www.zone.test", "ALIAS", "lb5.provider.test.")
	WaitOutput(t, `"warning"`, health)
}
