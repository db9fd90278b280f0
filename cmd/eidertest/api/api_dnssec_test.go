package api_test

import (
	"encoding/json"
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
	"github.com/eider-dns/eider/store/util/testenv"
)

// A PowerDNS client can enable DNSSEC and read the DS records for the parent zone.
func TestAPIDNSSEC(t *testing.T) {
	t.Parallel()
	c := StartCluster(t, 1, map[string]any{"secret_file": "secret.key"})
	api := APIClient{T: t, Node: c.Nodes[0], Token: APIToken(t, c, "robot", "admin")}
	const zone = "/api/v1/servers/localhost/zones/zone.test."

	want := func(method, path, body string, status int, text string) string {
		t.Helper()
		got, response, _ := api.Do(method, path, body)
		assert.Equal(t, status, got, "%s %s %s: %s", method, path, body, response)
		assert.Contains(t, response, text, "%s %s %s", method, path, body)
		return response
	}

	want("GET", "/api/v1/servers/localhost/config", "", 200, `-dnssec","value":"yes"`)

	// Signing needs the secret of the cluster.
	want("PUT", zone, `{"dnssec":true}`, 422, "eider key init-secret")
	want("GET", zone, "", 200, `"dnssec":false`)
	want("GET", "/eider/v1/zones/zone.test/dnssec", "", 200, `"state":"unsigned"`)
	want("POST", "/eider/v1/zones/zone.test/dnssec/roll", `{"ksk":true}`, 422, "does not sign the zone")

	Run(t, c, "key", "init-secret")
	want("PUT", zone, `{"dnssec":true}`, 204, "")
	want("PUT", zone, `{"dnssec":true,"account":"again"}`, 204, "")
	want("GET", zone, "", 200, `"dnssec":true`)

	// Generated records are listed only on request.
	for _, path := range []string{zone, "/eider/v1/zones/zone.test/rrsets"} {
		response := want("GET", path, "", 200, "www.zone.test.")
		assert.NotContains(t, response, "NSEC", path)
		assert.NotContains(t, response, "DNSKEY", path)
	}

	want("GET", "/eider/v1/zones/zone.test/rrsets?type=NSEC", "", 200, `"type":"NSEC"`)

	// The API shows the same key as the command.
	var keys []struct {
		ID      int
		KeyType string
		Active  bool
		DNSKEY  string
		DS      []string
	}

	require.NoError(t, json.Unmarshal([]byte(want("GET", zone+"/cryptokeys", "", 200, `"algorithm":"ECDSAP256SHA256"`)), &keys))
	require.Len(t, keys, 1)
	require.Equal(t, "csk", keys[0].KeyType)
	require.True(t, keys[0].Active)
	require.Len(t, keys[0].DS, 2)

	ds := Run(t, c, "dnssec", "ds", "zone.test")
	assert.Contains(t, ds, keys[0].DS[0])
	assert.Contains(t, ds, keys[0].DNSKEY)

	// The native API reports the next step and accepts confirmations from the operator.
	const own = "/eider/v1/zones/zone.test"
	want("GET", own+"/dnssec", "", 200, `"early":true`)
	want("GET", own+"/dnssec", "", 200, `"what":"caches"`)
	want("GET", own+"/dnssec/check", "", 200, `"signatures":`)
	want("GET", "/eider/v1/dnssec", "", 200, `"zones":[]`)
	want("POST", own+"/dnssec/ds-seen", `{"tags":[1],"ttl":60}`, 422, "no KSK of zone.test. has the key tag 1")
	want("POST", own+"/dnssec/roll", `{"ksk":true,"algorithm":"md5"}`, 422, "valid algorithms: ecdsa, ed25519")

	// Signing is disabled safely and enabled again with the same key.
	key := fmt.Sprintf("%s/cryptokeys/%d", zone, keys[0].ID)
	Run(t, c, "dnssec", "ds-seen", "zone.test", fmt.Sprint(keys[0].ID))
	for _, disable := range [][3]string{{"DELETE", key, ""}, {"PUT", zone, `{"dnssec":false}`}} {
		want(disable[0], disable[1], disable[2], 204, "")
		want("GET", zone, "", 200, `"dnssec":false`)
		want("GET", zone+"/cryptokeys", "", 200, "[]")
		want("DELETE", key, "", 204, "")
		want("DELETE", zone+"/cryptokeys/70000", "", 404, "no such key")
		assert.Contains(t, Run(t, c, "dnssec", "status", "zone.test"), fmt.Sprint(keys[0].ID),
			"the key was removed while the parent zone has its DS record")

		want("POST", zone+"/cryptokeys", `{"keytype":"ksk","active":true}`, 201,
			fmt.Sprintf(`"id":%d,"keytype":"csk","active":true`, keys[0].ID))
	}

	// Clients cannot add or deactivate a key.
	want("POST", zone+"/cryptokeys", `{"keytype":"csk"}`, 422, "signed already")
	want("PUT", key, `{"active":true,"published":true}`, 204, "")
	want("PUT", key, `{"active":false}`, 422, "DELETE")

	// They can choose NSEC3.
	want("PUT", zone, `{"nsec3param":"1 0 0 -"}`, 204, "")
	want("GET", zone, "", 200, `"nsec3param":"1 0 0 -"`)
	assert.Contains(t, Run(t, c, "zone", "show", "zone.test"), "on,nsec3")
}

func TestPowerDNSClientEndsARolloverAndDeletesItsZone(t *testing.T) {
	SkipIfSigned(t, "it signs its own zone")
	t.Parallel()
	c := StartCluster(t, 1, map[string]any{"secret_file": "secret.key"})
	token := APIToken(t, c, "robot", "admin")
	file := WriteFile(t, filepath.Join(t.TempDir(), "zone"), "$TTL 1\n@ SOA ns h 1 60 60 600 1\n@ NS ns\nns A 192.0.2.1\n")
	RunLines(t, c, "key init-secret", "zone load a.test="+file, "zone set a.test notify=off parent=off dnssec=on,propagation=1s")

	awaitRequest := func(except string) (tag string) {
		testenv.Until(t, "a DS record is requested", func() bool {
			tag, _, _ = strings.Cut(strings.Join(c.Nodes[0].Data("a.test.", dns.TypeCDS), ""), " ")
			return tag != "" && tag != except
		})
		return tag
	}
	old := awaitRequest("")
	Run(t, c, "dnssec", "roll", "a.test")
	awaitRequest(old)

	const zone = "/api/v1/servers/localhost/zones/a.test."
	RunAPISteps(t, c, token, []APIStep{
		{Rule: "a key that still signs stays", Method: "DELETE", Path: zone + "/cryptokeys/" + old, Status: 422, Want: "still signs"},
	})

	Run(t, c, "dnssec", "ds-seen", "a.test", "none", "--ttl", "1s")
	testenv.Until(t, "the old key is removed", func() bool { return len(c.Nodes[0].Data("a.test.", dns.TypeDNSKEY)) == 1 })
	Run(t, c, "dnssec", "ds-seen", "a.test", "none", "--ttl", "1h")

	RunAPISteps(t, c, token, []APIStep{
		{Rule: "an inactive key can be deleted", Method: "DELETE", Path: zone + "/cryptokeys/" + old, Status: 204},
		{Rule: "the zone stays signed", Method: "GET", Path: zone, Status: 200, Want: `"dnssec":true`},
	})
	MustFail(t, c, "--force", "zone", "delete", "a.test", "-c", c.Config)
	RunAPISteps(t, c, token, []APIStep{{Rule: "one request deletes a signed zone", Method: "DELETE", Path: zone, Status: 204}})
}

func TestPowerDNSZoneGetsNoRuleOfItsPredecessor(t *testing.T) {
	t.Parallel()
	c := StartCluster(t, 1, map[string]any{"secret_file": "secret.key"})
	token := APIToken(t, c, "robot", "admin")
	RunLines(t, c, "key init-secret", "key add k", "zone create a.test --ns ns.example.net.",
		"acl add --zone a.test --key k --allow transfer",
		"acl add --zone a.test --zone zone.test --prefix 192.0.2.2 --allow transfer",
		"acl add --zone a.test --prefix 192.0.2.3 --allow transfer,update")

	const zones = "/api/v1/servers/localhost/zones"
	RunAPISteps(t, c, token, []APIStep{
		{Rule: "the grants become dormant", Method: "DELETE", Path: zones + "/a.test.", Status: 204},
		{
			Rule: "the next zone names one of the keys again", Method: "POST", Path: zones, Status: 201,
			Body: `{"name":"a.test.","kind":"Native","nameservers":["ns.example.net."],"master_tsig_key_ids":["k"]}`,
		},
	})

	assert.Equal(t, "2\t--zone zone.test. --prefix 192.0.2.2/32 --allow transfer\n4\t--zone a.test. --key k. --allow transfer\n",
		Run(t, c, "acl", "list"))
}

func TestPowerDNSDeletionKeepsRulesThatAnUndoNeeds(t *testing.T) {
	t.Parallel()
	c := StartCluster(t, 1, nil)
	token := APIToken(t, c, "robot", "admin")
	RunLines(t, c, "zone create a.test --ns ns.example.net.", "zone create b.test --ns ns.example.net.", "view set public 192.0.2.0/24",
		"acl add --zone a.test --prefix 192.0.2.1 --allow transfer",
		"acl add --zone b.test --prefix 192.0.2.2 --allow transfer --view public")

	const zones = "/api/v1/servers/localhost/zones/"
	RunAPISteps(t, c, token, []APIStep{
		{Rule: "the deletion awaits a confirmation", Method: "DELETE", Path: zones + "a.test.?confirm=10m", Status: 204},
		{Rule: "the rule has a view", Method: "DELETE", Path: zones + "b.test.", Status: 204},
	})

	rules := Run(t, c, "acl", "list")
	assert.Contains(t, rules, "a.test")
	assert.Contains(t, rules, "b.test")
}
