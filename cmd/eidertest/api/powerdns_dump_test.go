package api_test

import (
	"fmt"
	"net/http"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
)

func TestPowerDNSZoneFromADumpHasItsOwnersAndLeases(t *testing.T) {
	t.Parallel()
	c := StartCluster(t, 1, nil)
	token := APIClient{T: t, Node: c.Nodes[0], Token: APIToken(t, c, "ops", "admin")}
	const dump = "; zone d.test., serial 1\n$TTL 60\n@ SOA ns.example.net. admin 1 2h 15m 2w 5m\n@ NS ns.example.net.\n" +
		"; owner=dhcp expires=2100-01-01T00:00:00Z\npc A 192.0.2.5\n" +
		"; expires=2020-01-01T00:00:00Z\ngone A 192.0.2.6\n" +
		"www A 192.0.2.2\n"

	request := fmt.Sprintf(`{"name":"d.test.","kind":"Native","zone":%q}`, dump)
	status, body, _ := token.DoWithRetry("POST", "/api/v1/servers/localhost/zones", request)

	require.Equal(t, http.StatusCreated, status, body)
	records := Run(t, c, "record", "list", "--zone", "d.test")
	assert.Regexp(t, `192.0.2.5\s+; owner=dhcp expires=`, records)
	assert.Regexp(t, `(?m)192.0.2.2$`, records)
	assert.NotContains(t, records, "gone")
}
