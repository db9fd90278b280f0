package protocol_test

import (
	"strings"
	"testing"

	. "github.com/eider-dns/eider/cmd/eidertest/internal/e2e"
)

// ALIAS targets are not listed as checked addresses, and do not hide the addresses of pools.
func TestHealthChecksIgnoreAlias(t *testing.T) {
	t.Parallel()
	c := StartCluster(t, 1, nil)
	RunEider(t, c, "record", "set", "pool.zone.test", "60", "POOL", "192.0.2.10", "192.0.2.11", "check=https:/health")
	RunEider(t, c, "record", "set", "alias.zone.test", "60", "ALIAS", "www.zone.test")
	if out := RunEider(t, c, "check"); !strings.Contains(out, "192.0.2.10") || strings.Contains(out, "www.zone.test") {
		t.Errorf("eider check printed\n%s", out)
	}
	a := APIClient{T: t, Node: c.Nodes[0], Token: APIToken(t, c, "monitoring", "admin")}
	if got := healthChecks(a); len(got) != 2 {
		t.Errorf("health checks: got %+v, want two", got)
	}
	status, body, _ := a.Do("GET", "/eider/v1/zones/zone.test/pools", "")
	if status != 200 || !strings.Contains(body, `"answers":["192.0.2.10","192.0.2.11"]`) {
		t.Errorf("GET pools: %d %s", status, body)
	}
}
