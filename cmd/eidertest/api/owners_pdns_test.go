package api_test

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
	"github.com/eider-dns/eider/store/util/testenv"
)

// Limited clients that delete all unknown records converge, and leave the rest of the zone intact.
func TestLimitedPowerDNSClientsShareZone(t *testing.T) {
	t.Parallel()
	c := StartCluster(t, 1, nil)
	var clients []APIClient

	for _, name := range []string{"one", "two"} {
		clients = append(clients, APIClient{T: t, Node: c.Nodes[0], Token: APIToken(t, c, name, "rules")})
		Run(t, c, "acl", "add", "--zone", "zone.test", "--token", name, "--allow", "update", "--own", "-n", "0")
		Run(t, c, "acl", "add", "--zone", "zone.test", "--token", name, "--allow", "update", "--own", "--type", "ALIAS", "-n", "0")
	}

	records := func() (text string) {
		for line := range strings.Lines(Run(t, c, "record", "list", "--zone", "zone.test", "-n", "0")) {
			if !strings.Contains(line, "\tSOA\t") {
				text += line
			}
		}
		return text
	}

	before := records()
	for round, wants := range [][2]map[string]string{
		{
			{
				"app.zone.test. A":   "192.0.2.1",
				"app.zone.test. TXT": `"v=DKIM1\; k=rsa"`,
				"app.zone.test. LOC": "31 58 52.100 S 115 49 11.700 E 20.00m 10.00m 10.00m 2.00m",
			},
			{"shop.zone.test. ALIAS": "app.zone.test.", "web.zone.test. HTTPS": "1 . alpn=h3,h2 ipv4hint=192.0.2.1"},
		},
		{{"app.zone.test. CNAME": "shop.zone.test."}, {"shop.zone.test. A": "192.0.2.2"}},
		{{}, {}},
	} {
		for i, client := range clients {
			changed, warning := client.SyncLikeOctoDNS(wants[i])
			assert.NotZero(t, changed, "round %d, client %d: %s", round, i, warning)
			assert.NotContains(t, warning, "records of others", "round %d, client %d", round, i)
		}

		// A second run finds nothing to change.
		for i, client := range clients {
			changed, _ := client.SyncLikeOctoDNS(wants[i])
			assert.Zero(t, changed, "round %d, client %d", round, i)
		}
	}

	assert.Equal(t, before, records())
}

// Unless it is told to ignore them, dnscontrol deletes the SOA and NS records in every run.
func TestLimitedClientsDeleteAtTheApex(t *testing.T) {
	t.Parallel()
	c := StartCluster(t, 1, nil)
	client := APIClient{T: t, Node: c.Nodes[0], Token: APIToken(t, c, "control", "rules")}
	Run(t, c, "acl", "add", "--zone", "zone.test", "--token", "control", "--allow", "update", "--own", "-n", "0")
	client.SyncLikeOctoDNS(map[string]string{"zone.test. TXT": `"own"`})
	WaitData(t, c.Nodes[0], "zone.test.", dns.TypeTXT, `"own"`)
	const deletion = `{"name":"zone.test.","changetype":"DELETE","type":%q}`
	body := fmt.Sprintf(`{"rrsets":[`+deletion+","+deletion+","+deletion+"]}", "SOA", "NS", "TXT")
	status, text, header := client.Do("PATCH", OwnersZonePath, body)
	require.Equal(t, http.StatusNoContent, status, text)
	require.Empty(t, header.Get("Eider-Warning"))
	WaitData(t, c.Nodes[0], "zone.test.", dns.TypeTXT)
	WaitData(t, c.Nodes[0], "zone.test.", dns.TypeNS, "ns1.zone.test.")
}

// dnscontrol lists the keys of a zone before it plans, and skips the zone if that is refused.
func TestLimitedClientListsPublicKeys(t *testing.T) {
	t.Parallel()
	c := StartCluster(t, 1, map[string]any{"secret_file": "secret.key"})
	Run(t, c, "key", "init-secret")
	Run(t, c, "zone", "set", "zone.test", "dnssec=on")
	Run(t, c, "zone", "create", "other.test")
	client := APIClient{T: t, Node: c.Nodes[0], Token: APIToken(t, c, "control", "rules")}
	Run(t, c, "acl", "add", "--zone", "zone.test", "--token", "control", "--allow", "update", "--own", "-n", "0")
	testenv.Until(t, "an active key is listed", func() bool {
		status, text, _ := client.Do("GET", OwnersZonePath+"/cryptokeys", "")
		require.Equal(t, http.StatusOK, status, "listing the keys: got %d %s, want 200", status, text)
		return strings.Contains(text, `"active":true,"published":true`)
	})
	status, text, _ := client.Do("GET", "/api/v1/servers/localhost/zones/other.test./cryptokeys", "")
	assert.Equal(t, http.StatusNotFound, status, "a zone without a rule: %d %s", status, text)
}
