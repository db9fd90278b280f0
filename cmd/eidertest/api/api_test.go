package api_test

import (
	"flag"
	"fmt"
	"net/http"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cmd/eidertest"
	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
)

// Requests of PowerDNS clients, sent to the nodes in turn, get the responses that these clients
// need.
func TestPowerDNSRequests(t *testing.T) {
	t.Parallel()
	c, token := APICluster(t)
	reader := APIToken(t, c, "reader", "read")
	const server = "/api/v1/servers/localhost"
	const zone = server + "/zones/client.test."
	set := func(change, name, typ, rest string) string {
		return `{"rrsets":[{"changetype":"` + change + `","name":"` + name + `","type":"` + typ + `"` + rest + `}]}`
	}
	for i, tt := range []struct {
		rule, method, path, body string
		status                   int
		want                     string
	}{
		{"API versions, of which clients use the highest", "GET", "/api", "", 200, `[{"url":"/api/v1","version":1}]`},
		{"one version", "GET", "/api/v1", "", 200, `"version":1`},
		{"the OpenAPI description", "GET", "/api/docs", "", 200, `"openapi":"3.1.0"`},
		{"servers", "GET", "/api/v1/servers", "", 200, `"daemon_type":"authoritative"`},
		{"a three-part version", "GET", server, "", 200, `"version":"5.0.1-eider`},
		{"an unknown server", "GET", "/api/v1/servers/other", "", 404, `"error":"Not Found`},
		{"settings", "GET", server + "/config", "", 200, `"ConfigSetting"`},
		{"uptime", "GET", server + "/statistics?statistic=uptime", "", 200, `"name":"uptime"`},
		{"an unknown statistic", "GET", server + "/statistics?statistic=none", "", 422, `Unknown statistic`},
		{"flush the cache", "PUT", server + "/cache/flush?domain=client.test.", "", 200, `"count":0`},
		{"a zone with a relative name", "POST", server + "/zones", `{"name":"client.test","kind":"Native"}`, 422, "not canonical"},
		{"an unknown kind", "POST", server + "/zones", `{"name":"client.test.","kind":"Odd"}`, 422, "kind"},
		{
			"create a zone", "POST", server + "/zones",
			`{"name":"client.test.","kind":"Master","account":"a","nameservers":["ns1.client.test."],"unknown":1}`, 201, `"kind":"Master"`,
		},
		{"a zone that already exists", "POST", server + "/zones", `{"name":"client.test.","kind":"Native"}`, 409, "Conflict"},
		{
			"create from a zone file", "POST", server + "/zones?rrsets=false",
			`{"name":"file.test.","kind":"primary","soa_edit_api":"INCREASE",` +
				`"zone":"@ 60 SOA ns. h. 7 1 2 3 4\n@ 60 NS ns.file.test.\nns 60 A 192.0.2.1\n"}`,
			201, `"serial":7`,
		},
		{"zones", "GET", server + "/zones", "", 200, `"account":"a"`},
		{"filter zones by name", "GET", server + "/zones?zone=client.test.&dnssec=false", "", 200, `"id":"client.test."`},
		{"an uppercase zone name without the final dot", "GET", server + "/zones/CLIENT.test", "", 200, `"rrsets":[`},
		{"double and trailing slashes", "GET", server + "//zones/client.test./", "", 200, `"name":"client.test."`},
		{"an unknown zone", "GET", server + "/zones/none.test.", "", 404, "Not Found"},
		{
			"an RRset", "PATCH", zone,
			set("REPLACE", "www.client.test.", "A",
				`,"ttl":60,"records":[{"content":"192.0.2.1","disabled":false},{"content":"192.0.2.2"}],"comments":[]`),
			204, "",
		},
		{
			"only one name", "GET", zone + "?rrset_name=www.client.test.&rrset_type=A", "", 200,
			`"rrsets":[{"name":"www.client.test.","type":"A","ttl":60,"records":[{"content":"192.0.2.1","disabled":false},` +
				`{"content":"192.0.2.2","disabled":false}],"comments":[]}]`,
		},
		{"add a record", "PATCH", zone, set("EXTEND", "www.client.test.", "A", `,"ttl":60,"records":[{"content":"192.0.2.3"}]`), 204, ""},
		{"remove a record", "PATCH", zone, set("PRUNE", "www.client.test.", "A", `,"records":[{"content":"192.0.2.1"}]`), 204, ""},
		{
			"after adding and removing", "GET", zone + "?rrset_name=www.client.test.", "", 200,
			`"records":[{"content":"192.0.2.2","disabled":false},{"content":"192.0.2.3","disabled":false}]`,
		},
		{
			"a CNAME next to other data", "PATCH", zone,
			set("REPLACE", "www.client.test.", "CNAME", `,"ttl":60,"records":[{"content":"a.client.test."}]`), 422, "CNAME",
		},
		{
			"a CNAME replaces other data, in any order", "PATCH", zone,
			`{"rrsets":[{"changetype":"REPLACE","name":"www.client.test.","type":"CNAME","ttl":60,"records":[` +
				`{"content":"a.client.test."}]},{"changetype":"DELETE","name":"www.client.test.","type":"A","ttl":null,"records":null}]}`,
			204, "",
		},
		{
			"unquoted TXT data", "PATCH", zone,
			set("REPLACE", "t.client.test.", "TXT", `,"ttl":60,"records":[{"content":"a b"}]`), 422, "expected a quoted text",
		},
		{
			"a relative target", "PATCH", zone,
			set("REPLACE", "c.client.test.", "CNAME", `,"ttl":60,"records":[{"content":"www"}]`), 422, "ends in a dot",
		},
		{
			"a name outside of the zone", "PATCH", zone,
			set("REPLACE", "www.other.test.", "A", `,"ttl":60,"records":[{"content":"192.0.2.1"}]`), 422, "out of zone",
		},
		{
			"a duplicate record", "PATCH", zone,
			set("REPLACE", "d.client.test.", "A", `,"ttl":60,"records":[{"content":"192.0.2.1"},{"content":"192.0.2.1"}]`),
			422, "Duplicate record",
		},
		{"an unknown changetype", "PATCH", zone, set("SWAP", "d.client.test.", "A", ""), 422, "Changetype"},
		{
			"an SOA with a lower serial", "PATCH", zone,
			set("REPLACE", "client.test.", "SOA",
				`,"ttl":60,"records":[{"content":"ns1.client.test. h.client.test. 0 3600 900 1209600 300"}]`),
			204, "",
		},
		{"delete the SOA", "PATCH", zone, set("DELETE", "client.test.", "SOA", ""), 204, ""},
		{"an apex without name servers", "PATCH", zone, set("DELETE", "client.test.", "NS", ""), 204, ""},
		{"invalid JSON", "PATCH", zone, `{"rrsets":`, 400, "JSON"},
		{
			"a conditional transaction across zones", "POST", "/eider/v1/changes",
			`{"ops":[{"do":"add","name":"m.client.test.","type":"A","records":["192.0.2.9"]},` +
				`{"do":"replace","name":"m.file.test.","type":"TXT","ttl":60,"records":["\"a b\""]}],` +
				`"expect":[{"name":"m.client.test.","type":"A","records":null},{"zone":"file.test.","serial":7}],"reason":"CHG-7"}`,
			200, `{"zone":"file.test.","serial":8}`,
		},
		{
			"the same condition is now outdated", "POST", "/eider/v1/changes",
			`{"ops":[{"do":"delete","name":"m.client.test.","type":"A"}],"expect":[{"zone":"file.test.","serial":7}]}`, 412, "serial",
		},
		{
			"a transaction with an invalid operation", "POST", "/eider/v1/changes",
			`{"ops":[{"do":"delete","name":"m.client.test.","type":"A"},{"do":"add","name":"m.client.test.","type":"CNAME",` +
				`"records":["www."]},{"do":"add","name":"none.example.","type":"A","records":["192.0.2.1"]}]}`,
			404, "none.example",
		},
		{"the failed transaction changed nothing", "GET", zone + "?rrset_name=m.client.test.", "", 200, "192.0.2.9"},
		{"a search", "GET", server + "/search-data?q=WWW.client*&max=5", "", 200, `"object_type":"record"`},
		{"a search for zones", "GET", server + "/search-data?q=*&object_type=zone", "", 200, `"object_type":"zone"`},
		{"paginated zones", "GET", "/eider/v1/zones?limit=1&q=TEST", "", 200, `"next":"client.test."`},
		{"the next page", "GET", "/eider/v1/zones?after=client.test.", "", 200, `{"zones":[{"name":"file.test."`},
		{"the first RRset is the SOA", "GET", "/eider/v1/zones/client.test/rrsets?limit=1", "", 200, `"next":"client.test. SOA"`},
		{
			"the other RRsets of the apex follow", "GET",
			"/eider/v1/zones/client.test/rrsets?limit=1&after=client.test.%20SOA", "", 200, `"type":"NS"`,
		},
		{
			"filter RRsets by text", "GET", "/eider/v1/zones/client.test/rrsets?q=2.0.2.9&type=A", "", 200,
			`"rrsets":[{"name":"m.client.test.","type":"A","ttl":3600,"records":["192.0.2.9"]}]`,
		},
		{"an invalid cursor", "GET", "/eider/v1/zones/client.test/rrsets?after=www", "", 422, "NAME TYPE"},
		{"the nodes", "GET", "/eider/v1/cluster", "", 200, `"asked":`},
		{"notify secondaries", "PUT", zone + "/notify", "", 200, `"result":"Notification queued"`},
		{"retrieve a zone that is not a secondary zone", "PUT", zone + "/axfr-retrieve", "", 422, "primaries"},
		{"rectify", "PUT", zone + "/rectify", "", 200, `"result":"Rectified"`},
		{"keys", "GET", zone + "/cryptokeys", "", 200, `[]`},
		{"create a signing key", "POST", zone + "/cryptokeys", `{"keytype":"csk","active":true}`, 422, "no secret for encrypting keys"},
		{"no such key", "GET", zone + "/cryptokeys/1", "", 404, "no such key"},
		{"activate an unknown key", "PUT", zone + "/cryptokeys/1", `{"active":true}`, 404, "no such key"},
		{"delete an unknown key", "DELETE", zone + "/cryptokeys/1", "", 404, "no such key"},
		{
			"a response counter", "GET", server + "/statistics?statistic=udp-answers&includerings=false", "", 200,
			`"type":"StatisticItem","name":"udp-answers","value":"`,
		},
		{"export", "GET", zone + "/export", "", 200, "www.client.test."},
		{"change zone settings", "PUT", zone, `{"kind":"Native","soa_edit_api":"EPOCH","account":"b"}`, 204, ""},
		{"after changing the settings", "GET", zone + "?rrsets=false", "", 200, `"soa_edit_api":"EPOCH"`},
		{"an unsupported method", "POST", zone, "", 405, "supports GET, PUT"},
		{"an unknown route", "GET", "/api/v2", "", 404, "Not Found"},
		{"delete the zone", "DELETE", zone, "", 204, ""},
		{"the current session", "GET", "/eider/v1/session", "", 200, `"who":"token robot"`},
		{"sign in with an unknown token", "POST", "/eider/v1/session", `{"token":"eider_none"}`, 401, "Unauthorized"},
		{"signing out without a session", "DELETE", "/eider/v1/session", "", 204, ""},
		{"delete the zone again", "DELETE", zone, "", 404, "Not Found"},
	} {
		a := APIClient{T: t, Node: c.Nodes[i%3], Token: token}
		status, body, _ := a.Do(tt.method, tt.path, tt.body)
		assert.Equal(t, tt.status, status, tt.rule)
		assert.Contains(t, body, tt.want, tt.rule)
	}
	for _, tt := range []struct {
		rule, token, method string
		status              int
	}{
		{"no token", "", "GET", 401},
		{"a wrong token", "eider_none", "GET", 401},
		{"a read-only token reads", reader, "GET", 200},
		{"a read-only token writes", reader, "POST", 403},
	} {
		client := APIClient{T: t, Node: c.Nodes[0], Token: tt.token}
		status, body, _ := client.Do(tt.method, server+"/zones", "{}")
		assert.Equal(t, tt.status, status, "%s: %d %s", tt.rule, status, body)
	}
}

// PowerDNS comments and disabled records are replicated to every node and survive loads, undeletion
// and backups. They never appear in a response or an export.
func TestAPICommentsAndDisabledRecords(t *testing.T) {
	t.Parallel()
	c, token := APICluster(t)
	const path = "/api/v1/servers/localhost/zones/zone.test"
	turn := 0

	request := func(method, path, body string, want int) string {
		t.Helper()
		turn++
		status, text, _ := APIClient{T: t, Node: c.Nodes[turn%3], Token: token}.Do(method, path, body)
		require.Equal(t, want, status, "%s %s %s: %s", method, path, body, text)
		return text
	}

	patch := func(name, rest string) {
		t.Helper()
		request("PATCH", path, `{"rrsets":[{"changetype":"REPLACE","name":"`+name+`.zone.test.","type":"A",`+rest+`}]}`, 204)
	}

	wantRRset := func(rule, name, want string) {
		t.Helper()
		got := request("GET", path+"?rrset_name="+name+".zone.test.", "", 200)
		assert.Contains(t, got, `"rrsets":[`+want+`]`, rule)
	}

	serial := func() string {
		t.Helper()
		_, _, header := APIClient{T: t, Node: c.Nodes[0], Token: token}.Do("GET", path+"?rrsets=false", "")
		return header.Get("ETag")
	}

	patch("kept", `"ttl":60,"records":[{"content":"192.0.2.1"},{"content":"192.0.2.2","disabled":true}],`+
		`"comments":[{"content":"CHG-7 ü","account":"ann","modified_at":1700000000}]`)
	before := serial()
	const comment = `"comments":[{"content":"CHG-7 ü","account":"ann","modified_at":1700000000}]`
	const kept = `{"name":"kept.zone.test.","type":"A","ttl":60,"records":[{"content":"192.0.2.1","disabled":false},` +
		`{"content":"192.0.2.2","disabled":true}],` +
		comment + `}`
	wantRRset("as sent", "kept", kept)

	// Disabled records change neither the serial nor the responses.
	patch("off", `"ttl":90,"records":[{"content":"192.0.2.3","disabled":true}]`)
	const off = `{"name":"off.zone.test.","type":"A","ttl":90,"records":[{"content":"192.0.2.3","disabled":true}],"comments":[]}`
	wantRRset("all disabled", "off", off)
	assert.Equal(t, before, serial(), "after adding only disabled records")

	for _, n := range c.Nodes {
		WaitData(t, n, "kept.zone.test.", dns.TypeA, "192.0.2.1")
		WaitData(t, n, "off.zone.test.", dns.TypeA)
	}

	text := request("GET", path+"?include_disabled=false", "", 200)
	assert.NotContains(t, text, "192.0.2.2", "without disabled records")
	assert.NotContains(t, text, "off.zone")

	exported := request("GET", path+"/export", "", 200)
	assert.NotContains(t, exported, "192.0.2.2")
	assert.NotContains(t, exported, "CHG-7")

	// A search finds comments and disabled records.
	for query, want := range map[string]string{"CHG-*&object_type=comment": `"content":"CHG-7 ü"`, "192.0.2.3": `"disabled":true`} {
		text := request("GET", "/api/v1/servers/localhost/search-data?q="+query, "", 200)
		assert.Contains(t, text, want, "search for %s", query)
	}

	saved := filepath.Join(t.TempDir(), "eider.backup")
	RunEider(t, c, "backup", "-c", c.Config, "-n", "0", saved)

	// Comments and records change independently.
	patch("kept", `"comments":[]`)
	wantRRset("changing only comments keeps the records", "kept", strings.Replace(kept, comment, `"comments":[]`, 1))
	patch("kept", `"ttl":60,"records":[{"content":"192.0.2.2"}]`)
	wantRRset("a disabled record is enabled", "kept",
		`{"name":"kept.zone.test.","type":"A","ttl":60,"records":[{"content":"192.0.2.2","disabled":false}],"comments":[]}`)

	// A restore, a load and an undeletion keep them.
	patch("later", `"comments":[{"content":"now"}]`)
	RunEider(t, c, "restore", "-c", c.Config, "-n", "1", saved)
	wantRRset("restored", "kept", kept)
	wantRRset("restored, without later changes", "later", "")
	RunEider(t, c, "zone", "load", "-c", c.Config, "-n", "0", ZoneFile(c))
	wantRRset("loaded", "off", off)
	request("DELETE", path, "", 204)
	RunEider(t, c, "zone", "undelete", "-c", c.Config, "-n", "2", "zone.test")
	wantRRset("undeleted", "off", off)

	// They are deleted with their RRset.
	request("PATCH", path, `{"rrsets":[{"changetype":"DELETE","name":"kept.zone.test.","type":"A"}]}`, 204)
	wantRRset("deleted", "kept", "")

	// Another cluster gets them from the backup.
	fresh := NewCluster(t, 1, nil)
	require.NoError(t, fresh.StartAll())
	WaitLeaderKnown(t, fresh)
	RunEider(t, fresh, "restore", "-c", fresh.Config, saved)
	freshAPI := APIClient{T: t, Node: fresh.Nodes[0], Token: APIToken(t, fresh, "robot", "admin")}
	_, restored, _ := freshAPI.Do("GET", path, "")
	assert.Contains(t, restored, kept)
	assert.Contains(t, restored, off)

	long := strings.Repeat("x", 17<<10)
	text = request("PATCH", path,
		`{"rrsets":[{"changetype":"REPLACE","name":"long.zone.test.","type":"A","comments":[{"content":"`+long+`"}]}]}`, 422)
	assert.Contains(t, text, "at most 16384", "a long comment")
}

// Of several changes that are conditional on one serial, only one is applied. Without a quorum,
// writes fail and reads still work.
func TestAPIConditionalWrites(t *testing.T) {
	t.Parallel()
	c, token := APICluster(t)
	const path = "/api/v1/servers/localhost/zones/zone.test"
	first := APIClient{T: t, Node: c.Nodes[0], Token: token}
	second := APIClient{T: t, Node: c.Nodes[1], Token: token}
	_, _, header := first.Do("GET", path, "")
	body := `{"rrsets":[{"changetype":"REPLACE","name":"once.zone.test.","type":"A","ttl":60,"records":[{"content":"192.0.2.1"}]}]}`

	status, text, _ := first.Do("PATCH", path, body, "If-Match", header.Get("ETag"))
	require.Equal(t, http.StatusNoContent, status, "with the current serial: %s", text)

	status, text, _ = second.Do("PATCH", path, strings.Replace(body, "192.0.2.1", "192.0.2.2", 1), "If-Match",
		header.Get("ETag"))
	assert.Equal(t, http.StatusPreconditionFailed, status, "with an outdated serial: %s", text)

	WaitData(t, c.Nodes[1], "once.zone.test.", dns.TypeA, "192.0.2.1")

	c.Nodes[1].Kill()
	c.Nodes[2].Kill()
	start := time.Now()
	status, text, header = first.Do("PATCH", path, body)
	assert.Contains(t, []int{http.StatusServiceUnavailable, http.StatusGatewayTimeout}, status, "without a quorum: %s", text)
	if status == http.StatusServiceUnavailable {
		assert.Equal(t, "1", header.Get("Retry-After"), "Retry-After is missing")
	}

	t.Logf("response after %v", time.Since(start).Round(time.Millisecond))

	status, text, header = first.Do("PATCH", path+"?dry_run=1", strings.Replace(body, "192.0.2.1", "192.0.2.7", 1))
	assert.Equal(t, http.StatusOK, status, "dry run without a quorum: %s", text)
	assert.Contains(t, text, `"rdata":"192.0.2.7"`)
	assert.NotEmpty(t, header.Get("ETag"))

	status, text, header = first.Do("GET", path+"?rrset_name=once.zone.test", "")
	assert.Equal(t, http.StatusOK, status, "read without a quorum: %s", text)
	assert.Contains(t, text, "192.0.2.1")
	assert.NotEmpty(t, header.Get("Eider-Stale"))
}

// lego obtains a certificate with its PowerDNS provider through a follower, with a token that reads only its challenge.
func TestLegoForPowerDNS(t *testing.T) {
	t.Parallel()
	lego := RequireProgram(t, "lego", "Debian: lego")
	RequireProgram(t, "pebble", "make clients")
	c, _ := APICluster(t)
	token := APIToken(t, c, "acme", "rules")
	RunLines(t, c, "acl add --zone zone.test --token acme --allow update --name _acme-challenge.www.zone.test --type TXT")
	WithAndWithoutFailover(t, c, func(t *testing.T, _ int, node *eidertest.Node) {
		directory, ca := StartPebble(t, node)
		env := []string{
			"LEGO_CA_CERTIFICATES=" + ca, "PDNS_API_URL=http://" + node.HTTP, "PDNS_API_KEY=" + token,
			"PDNS_PROPAGATION_TIMEOUT=30", "PDNS_POLLING_INTERVAL=1",
		}
		out, err := RunProgram(t, env, "", lego, "--server", directory, "--accept-tos",
			"--email", "hostmaster@zone.test", "--dns", "pdns", "--dns.resolvers", node.Query,
			"--dns.disable-cp", "--domains", "www.zone.test", "--path", t.TempDir(), "run")
		require.NoError(t, err, out)
		assert.Contains(t, out, "Server responded with a certificate", "lego")
		WaitNoChallenge(t, node)
	})
}

// apiStepCount scales the tests of conditional writes, wait=all and idempotency keys.
var apiStepCount = flag.Int("api-steps", 30, "number of changes that each HTTP client makes")

// Clients on three nodes increment one counter with conditional writes. No increment is lost or
// applied twice.
func TestAPIReadModifyWrite(t *testing.T) {
	t.Parallel()
	c, token := APICluster(t)
	const path = "/api/v1/servers/localhost/zones/zone.test"
	var clients sync.WaitGroup
	for i, node := range c.Nodes {
		clients.Go(func() {
			a := APIClient{T: t, Node: node, Token: token}
			for done, tries := 0, 0; done < *apiStepCount && !t.Failed(); tries++ {
				_, text, header := a.Do("GET", path+"?rrset_name=count.zone.test.", "")
				count := 0
				if _, rest, ok := strings.Cut(text, `"content":"\"`); ok {
					_, err := fmt.Sscanf(rest, "%d", &count)
					if !assert.NoError(t, err, "cannot read the counter in %s", text) {
						return
					}
				}
				status, text, _ := a.DoWithRetry("PATCH", path,
					fmt.Sprintf(`{"rrsets":[{"changetype":"REPLACE","name":"count.zone.test.","type":"TXT",`+
						`"ttl":%d,"records":[{"content":"\"%d\""}]}]}`,
						60+i, count+1),
					"If-Match", header.Get("ETag"), "Idempotency-Key", fmt.Sprintf("%d, try %d", i, tries))
				switch status {
				case http.StatusNoContent:
					done++
				case http.StatusPreconditionFailed, http.StatusServiceUnavailable:
				default:
					assert.Fail(t, "want success, 412 or 503", "got %d %s", status, text)
				}
			}
		})
	}
	clients.Wait()
	WaitData(t, c.Nodes[0], "count.zone.test.", dns.TypeTXT, fmt.Sprintf("%q", fmt.Sprint(3**apiStepCount)))
}

// After a change with wait=all is acknowledged, every node serves it. A dead node is reported and
// does not delay the change.
func TestAPIWaitForAll(t *testing.T) {
	t.Parallel()
	c, token := APICluster(t)
	const path = "/api/v1/servers/localhost/zones/zone.test?wait=all"
	var late atomic.Int64 // counts nodes that missed the 2 seconds that a change waits

	step := func(client, i int, nodes []*eidertest.Node) (behind string) {
		name := fmt.Sprintf("all%d.zone.test.", client)
		want := fmt.Sprintf("%q", fmt.Sprint(i))
		status, text, header := APIClient{T: t, Node: nodes[client%len(nodes)], Token: token}.DoWithRetry("PATCH", path,
			fmt.Sprintf(`{"rrsets":[{"changetype":"REPLACE","name":%q,"type":"TXT","ttl":60,"records":[{"content":"\"%d\""}]}]}`, name, i))
		if !assert.Equal(t, http.StatusNoContent, status, "client %d, step %d: %d %s", client, i, status, text) {
			return ""
		}

		serving := strings.Split(header.Get("Eider-Serving"), ",")
		for _, n := range nodes {
			if !slices.Contains(serving, n.ID) {
				late.Add(1)
			} else {
				got := strings.Join(n.Data(name, dns.TypeTXT), " ")
				assert.Equal(t, want, got, "client %d, step %d, node %s; Eider-Serving is %s", client, i, n.ID, serving)
			}
		}

		return header.Get("Eider-Behind")
	}

	var clients sync.WaitGroup
	for client := range c.Nodes {
		clients.Go(func() {
			for i := 0; i < *apiStepCount && !t.Failed(); i++ {
				step(client, i, c.Nodes)
			}
		})
	}

	clients.Wait()
	t.Logf("%d changes; a node was late %d times", 3**apiStepCount, late.Load())

	c.Nodes[2].Kill()
	shortest := time.Hour
	const limit = 1500 * time.Millisecond

	for i := 0; i < 5+*apiStepCount/100 || (shortest > limit && i < 50); i++ {
		start := time.Now() // an election or other tests may delay single changes
		behind := step(i%2, *apiStepCount+i, c.Nodes[:2])
		assert.Contains(t, behind, "2", "Eider-Behind must name the dead node")
		shortest = min(shortest, time.Since(start))
	}
	assert.LessOrEqual(t, shortest, limit, "a dead node delays changes")
}

// A request that is sent to all nodes with one idempotency key while the leader dies is applied
// once. The other copies do not restore a record that is removed after the first response.
func TestAPIIdempotencyKey(t *testing.T) {
	t.Parallel()
	c, token := APICluster(t)
	const path = "/api/v1/servers/localhost/zones/zone.test"

	for round := range 1 + *apiStepCount/100 {
		name := fmt.Sprintf("again%d.zone.test.", round)
		body := fmt.Sprintf(`{"rrsets":[{"changetype":"EXTEND","name":%q,"type":"A","ttl":60,"records":[{"content":"192.0.2.1"}]}]}`, name)
		leader := c.Nodes[LeaderIndex(t, c)]
		answered := make(chan struct{}, 3)
		var senders sync.WaitGroup

		for _, node := range c.Nodes {
			senders.Go(func() {
				err := eidertest.Until("node "+node.ID+" responds", func() bool {
					req, err := http.NewRequestWithContext(t.Context(), "PATCH", "http://"+node.HTTP+path, strings.NewReader(body))
					if err != nil {
						return false
					}
					req.Header.Set("X-API-Key", token)
					req.Header.Set("Idempotency-Key", name)
					res, err := http.DefaultClient.Do(req)
					return err == nil && res.Body.Close() == nil && res.StatusCode == http.StatusNoContent
				})
				assert.NoError(t, err)

				answered <- struct{}{}
			})
		}

		leader.Kill()
		<-answered
		RunEider(t, c, "record", "remove", "-c", c.Config, name, "A", "-n", c.Nodes[(slices.Index(c.Nodes, leader)+1)%3].ID)
		require.NoError(t, leader.Start())
		senders.Wait() // a late copy would add a second history entry

		history := RunEider(t, c, "zone", "history", "zone.test", "-c", c.Config, "--diff", "--limit", "0",
			"--consistency", "linearizable", "-n", leader.ID)
		require.Equal(t, 1, strings.Count(history, "+ "+strings.TrimSuffix(name, ".")), "round %d: %s", round, history)
	}
}
