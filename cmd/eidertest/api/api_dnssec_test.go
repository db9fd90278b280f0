package api_test

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	. "github.com/eider-dns/eider/cmd/eidertest/internal/e2e"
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
		if got != status || !strings.Contains(response, text) {
			t.Errorf("%s %s %s: %d %s, want %d and %s", method, path, body, got, response, status, text)
		}
		return response
	}
	want("PUT", zone, `{"dnssec":true}`, 422, "eider key init-secret")
	want("GET", zone, "", 200, `"dnssec":false`)
	want("GET", "/eider/v1/zones/zone.test/dnssec", "", 200, `"state":"unsigned"`)
	want("POST", "/eider/v1/zones/zone.test/dnssec/roll", `{"ksk":true}`, 422, "does not sign the zone")
	Run(t, c, "key", "init-secret")
	want("PUT", zone, `{"dnssec":true}`, 204, "")
	want("PUT", zone, `{"dnssec":true,"account":"again"}`, 204, "")
	want("GET", zone, "", 200, `"dnssec":true`)
	for path, own := range map[string]string{zone: "www.zone.test.", "/eider/v1/zones/zone.test/rrsets": "www.zone.test."} {
		if response := want("GET", path, "", 200, own); strings.Contains(response, "NSEC") || strings.Contains(response, "DNSKEY") {
			t.Errorf("the response contains generated DNSSEC records: %s", response)
		}
	}
	want("GET", "/eider/v1/zones/zone.test/rrsets?type=NSEC", "", 200, `"type":"NSEC"`)
	var keys []struct {
		ID      int
		KeyType string
		Active  bool
		DNSKEY  string
		DS      []string
	}
	Must(t, json.Unmarshal([]byte(want("GET", zone+"/cryptokeys", "", 200, `"algorithm":"ECDSAP256SHA256"`)), &keys))
	if len(keys) != 1 || keys[0].KeyType != "csk" || !keys[0].Active || len(keys[0].DS) != 2 {
		t.Fatalf("keys: %+v", keys)
	}
	if ds := Run(t, c, "dnssec", "ds", "zone.test"); !strings.Contains(ds, keys[0].DS[0]) || !strings.Contains(ds, keys[0].DNSKEY) {
		t.Errorf("`eider dnssec ds` printed\n%s\nbut the API returned %+v", ds, keys[0])
	}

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
		want("DELETE", key, "", 404, "no such key")
		if status := Run(t, c, "dnssec", "status", "zone.test"); !strings.Contains(status, fmt.Sprint(keys[0].ID)) {
			t.Errorf("the key was removed while the parent zone has its DS record: %s", status)
		}
		want("POST", zone+"/cryptokeys", `{"keytype":"ksk","active":true}`, 201,
			fmt.Sprintf(`"id":%d,"keytype":"csk","active":true`, keys[0].ID))
	}
	want("POST", zone+"/cryptokeys", `{"keytype":"csk"}`, 422, "signed already")
	want("PUT", key, `{"active":true,"published":true}`, 204, "")
	want("PUT", key, `{"active":false}`, 422, "DELETE")
	want("PUT", zone, `{"nsec3param":"1 0 0 -"}`, 204, "")
	want("GET", zone, "", 200, `"nsec3param":"1 0 0 -"`)
	if policy := Run(t, c, "zone", "show", "zone.test"); !strings.Contains(policy, "on,nsec3") {
		t.Errorf("zone show printed %s, want the policy on,nsec3", policy)
	}
}
