package api_test

import (
	"encoding/base64"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cmd/eidertest"
	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
	"github.com/eider-dns/eider/store/util/testenv"
)

// dynDNSRequest sends a request to an address, and returns the status and the lines of the response.
func dynDNSRequest(t *testing.T, method, addr, token, query string, headers ...string) string {
	t.Helper()
	req, err := http.NewRequest(method, "http://"+addr+"/nic/update?"+query, nil)
	require.NoError(t, err)
	if token != "" {
		req.SetBasicAuth(token, token)
	}
	for pair := range slices.Chunk(headers, 2) {
		req.Header.Set(pair[0], pair[1])
	}
	req.Host = req.Header.Get("Host")
	res, err := (&http.Client{Timeout: eidertest.Patience}).Do(req)
	require.NoError(t, err)
	defer res.Body.Close()
	body, err := io.ReadAll(res.Body)
	require.NoError(t, err)
	if warning := res.Header.Get("Eider-Warning"); warning != "" {
		t.Logf("%s: %s", query, warning)
	}
	return fmt.Sprint(res.StatusCode, " ", strings.ReplaceAll(strings.TrimSpace(string(body)), "\n", "; "))
}

// dynDNSWithoutHost sends an HTTP/1.0 request without a Host header, and returns the body of the response.
func dynDNSWithoutHost(t *testing.T, addr, token, query string) string {
	t.Helper()
	conn, err := net.Dial("tcp", addr)
	require.NoError(t, err)
	defer conn.Close()
	require.NoError(t, conn.SetDeadline(time.Now().Add(eidertest.Patience)))
	_, err = fmt.Fprintf(conn, "GET /nic/update?%s HTTP/1.0\r\nAuthorization: Basic %s\r\n\r\n",
		query, base64.StdEncoding.EncodeToString([]byte(":"+token)))
	require.NoError(t, err)
	response, err := io.ReadAll(conn)
	require.NoError(t, err)
	_, body, _ := strings.Cut(string(response), "\r\n\r\n")
	return strings.TrimSpace(body)
}

func TestDynDNS(t *testing.T) {
	t.Parallel()
	c := NewCluster(t, 1, map[string]any{"secret_file": "secret.key"})
	node := c.Nodes[0]
	auditFile := filepath.Join(c.Dir, "audit.log")
	ports, err := eidertest.FreePorts(1)
	require.NoError(t, err)
	addr := fmt.Sprint("127.0.0.1:", ports[0])
	require.NoError(t, node.Own(map[string]any{"dyndns_loc": addr, "audit_file": auditFile}))
	require.NoError(t, os.WriteFile(ZoneFile(c), []byte(ZoneText), 0o644))
	Run(t, c, "key", "init-secret")
	require.NoError(t, node.Start("-z", ZoneFile(c)))
	WaitData(t, node, "www.zone.test.", dns.TypeA, "192.0.2.80")

	tokens := map[string]string{"unknown": "eider_" + strings.Repeat("A", 43), "invalid": "secret-word"}
	roles := map[string]string{
		"home.zone.test": "rules", "www.zone.test": "rules", "read.zone.test": "read", "acme": "rules", "wide": "rules", "root": "admin",
	}

	for name, role := range roles {
		tokens[name] = APIToken(t, c, name, role)
	}
	out := Run(t, c, strings.Fields("acl add --zone zone.test --token * --name self --allow update --type A,AAAA --own --expires 1d")...)
	assert.Contains(t, out, "2 existing tokens: home.zone.test www.zone.test", "no warning about existing tokens")

	RunLines(t, c, "zone create other.test", "zone create child.zone.test", "record add alias.zone.test CNAME www.zone.test.",
		"record add sub.zone.test NS ns.sub.zone.test.", "record add old.zone.test DNAME other.test.",
		"record add slow.zone.test 900 A 192.0.2.5", "acl add --zone zone.test,other.test --token wide --allow update")

	want := func(who, query, want string, headers ...string) {
		t.Helper()
		assert.Equal(t, want, dynDNSRequest(t, http.MethodGet, addr, tokens[who], query, headers...), "%s, %s %q", who, query, headers)
	}

	// A token updates the name that it is named after.
	const home, update = "home.zone.test", "hostname=home.zone.test&myip=192.0.2.66"
	want(home, "hostname=home.zone.test", "200 good 127.0.0.1")
	want(home, "hostname=HOME.zone.test.&myip=2001:db8::1,192.0.2.1", "200 good 192.0.2.1,2001:db8::1")
	want(home, "hostname=home.zone.test&myip=192.0.2.2&owner=x&expires=1s&confirm=1s", "200 good 192.0.2.2")

	want(home, "hostname=home.zone.test&myipv4=192.0.2.2&myip6=::&ipv6=2001:db8::2", "200 nochg 192.0.2.2")
	WaitOutput(t, "ignored an address of a DynDNS update", node.Log)
	got := dynDNSWithoutHost(t, addr, tokens[home], "hostname=home.zone.test&myip=192.0.2.2")
	assert.Equal(t, "nochg 192.0.2.2", got, "HTTP/1.0 without Host")

	// An unchanged address renews the lease. The SOA is compared after the refused requests.
	soa := node.Data("zone.test.", dns.TypeSOA)
	listed := Run(t, c, "record", "list", home)
	assert.Contains(t, listed, "token:home.zone.test", "the records have no owner")

	testenv.Until(t, "the lease is renewed", func() bool {
		want(home, "hostname=home.zone.test&myip=192.0.2.2", "200 nochg 192.0.2.2")
		return Run(t, c, "record", "list", home) != listed
	})

	t.Run("a session cookie is no credential", func(t *testing.T) {
		var link struct{ Link string }
		require.NoError(t, json.Unmarshal([]byte(Run(t, c, "web", "--json")), &link))
		_, secret, _ := strings.Cut(link.Link, "#link=")
		_, _, header := APIClient{T: t, Node: node}.Do("POST", "/eider/v1/session", `{"link":"`+secret+`"}`)
		cookie, _, _ := strings.Cut(header.Get("Set-Cookie"), ";")
		got := dynDNSRequest(t, http.MethodGet, node.HTTP, "", update, "Cookie", cookie)
		assert.NotEmpty(t, cookie)
		assert.Equal(t, "401 badauth", got)
	})

	// Other credentials and other names are refused.
	for _, who := range []string{"", "unknown", "invalid", "read.zone.test"} {
		want(who, update, "401 badauth")
	}
	want("", update, "401 badauth", "X-API-Key", tokens["root"])
	want("acme", update, "200 nohost")
	want("acme", "hostname=www.zone.test&myip=192.0.2.80", "200 nohost") // not nochg
	want("www.zone.test", "hostname=www.zone.test&myip=192.0.2.80", "200 nohost")
	want("www.zone.test", "hostname=www.zone.test&myip=192.0.2.66", "200 nohost")
	want("root", update+"&force=1", "200 nohost")
	want("wide", "hostname=a.child.zone.test,alias.zone.test,a.none.test,good,"+tokens[home],
		"200 nohost; dnserr; nohost; notfqdn; notfqdn")
	want("wide", "hostname=sub.zone.test,a.sub.zone.test,a.old.zone.test", "200 dnserr; dnserr; dnserr")

	// An unchanged address is reported as such, whatever its TTL and lease.
	want("wide", "hostname=slow.zone.test&myip=192.0.2.5", "200 nochg 192.0.2.5")
	RunLines(t, c, "record add leased.other.test A 192.0.2.6 --expires 1h", "record add fixed.other.test A 192.0.2.7")
	want("wide", "hostname=leased.other.test&myip=192.0.2.6", "200 nochg 192.0.2.6")
	assert.NotContains(t, Run(t, c, "record", "list", "leased.other.test"), "expires",
		"an update without a lease has left the old one running")

	RunLines(t, c, "owner set token:acme fixed.other.test", "zone set other.test guard=removals<30%",
		"acl add --zone other.test --token acme --allow update --own --expires 1d")
	want("acme", "hostname=fixed.other.test&myip=192.0.2.7", "200 nochg 192.0.2.7")

	// Oversized and untrusted requests are refused.
	want(home, update+strings.Repeat("&hostname=a.zone.test", 20), "200 numhost")
	want(home, update, "200 badagent", "Sec-Fetch-Site", "cross-site")
	want(home, update, "200 badagent", "Host", "dyn.example.com") // unencrypted from another host
	want(home, "hostname=home.zone.test", "200 badagent", "X-Forwarded-For", "192.0.2.66")
	assert.Equal(t, "405 ", dynDNSRequest(t, http.MethodHead, addr, tokens[home], update))

	// None of these requests has changed the zone.
	WaitData(t, node, "zone.test.", dns.TypeSOA, soa...)
	WaitData(t, node, "home.zone.test.", dns.TypeA, "192.0.2.2")
	WaitData(t, node, "home.zone.test.", dns.TypeAAAA, "2001:db8::1")

	// Each name of a request has its own result.
	want("wide", "hostname=a.zone.test,a.none.test,a.other.test&myip=192.0.2.3", "200 good 192.0.2.3; nohost; good 192.0.2.3")
	want("wide", "hostname=ns.sub.zone.test", "200 good 127.0.0.1")

	// A change of a rule applies at once.
	var rules []struct{ ID json.Number }
	admin := APIClient{T: t, Node: node, Token: tokens["root"]}
	_, body, _ := admin.Do("GET", "/eider/v1/rules", "")
	require.NoError(t, json.Unmarshal([]byte(body), &rules))
	path := "/eider/v1/rules/" + rules[1].ID.String() + "/zones/other.test."
	status, body, _ := admin.Do("DELETE", path, "")
	assert.Equal(t, http.StatusNoContent, status, "removing a zone from a rule: %s", body)

	want("wide", "hostname=a.zone.test,a.other.test&myip=192.0.2.3", "200 nochg 192.0.2.3; nohost")

	t.Run("a token reads only its own name", func(t *testing.T) {
		for who, status := range map[string]int{home: http.StatusOK, "acme": http.StatusNotFound} {
			got, body, _ := APIClient{T: t, Node: node, Token: tokens[who]}.Do("GET", "/api/v1/servers/localhost/zones/zone.test.", "")
			assert.Equal(t, status, got, "%s reads the zone: %s", who, body)
			assert.NotContains(t, body, "www", "%s reads the zone", who)
		}
	})

	t.Run("the listener serves nothing else", func(t *testing.T) {
		for _, path := range []string{"/", "/metrics", "/ui/", "/api/v1/servers", "/eider/v1/zones", "/nic/update/x"} {
			res, err := http.Get("http://" + addr + path)
			require.NoError(t, err)
			res.Body.Close()
			assert.Equal(t, http.StatusNotFound, res.StatusCode, "dyndns_loc serves %s", path)
		}
	})

	// A trusted proxy must name the client.
	require.NoError(t, node.Own(map[string]any{"proxy_from": []string{"127.0.0.1"}}))
	Run(t, c, "config", "reload")
	want(home, "hostname=home.zone.test", "200 good 192.0.2.4", "X-Forwarded-For", "192.0.2.66, 192.0.2.4")
	want(home, "hostname=home.zone.test", "200 badagent")

	Run(t, c, "token", "remove", home)
	want(home, update, "401 badauth")

	t.Run("logs name tokens and clients but no secrets", func(t *testing.T) {
		audit, err := os.ReadFile(auditFile)
		require.NoError(t, err)
		assert.Contains(t, string(audit), "token home.zone.test", "the audit log lacks the token or the client")
		assert.Contains(t, string(audit), "192.0.2.4:0")

		for name, token := range tokens {
			assert.NotContains(t, string(audit)+node.Log(), token, "a log contains the token %s", name)
		}
	})
}
