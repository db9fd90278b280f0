package api_test

import (
	"cmp"
	"fmt"
	"maps"
	"net"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
)

func TestWrongPasswordsDoNotLockOutAKnownBrowser(t *testing.T) {
	t.Parallel()
	c := StartCluster(t, 1, nil)
	n := c.Nodes[0]
	known := signInNewUser(t, c, "alice", "admin")
	delete(known.cookies, "eider-browser") // as in a session of an earlier release
	known.do(n, "GET", "/eider/v1/session", "")
	known.do(n, "DELETE", "/eider/v1/session", "")

	signIn := func(b *browser, password string) int {
		status, _ := b.do(n, "POST", "/eider/v1/session", `{"name":"alice","password":"`+password+`"}`)
		return status
	}

	failures := 1
	for ; ; failures++ {
		status, _, header := APIClient{T: t, Node: n}.Do("POST", "/eider/v1/session", `{"name":"alice","password":"wrong"}`)
		if status != http.StatusUnauthorized {
			WantTexts(t, header.Get("Retry-After"), "60")
			break
		}

		// on a busy host, a minute can end in between
		require.LessOrEqual(t, failures, 20, "wrong passwords are not limited")
	}

	assert.Equal(t, http.StatusOK, signIn(known, goodPassword))
	assert.GreaterOrEqual(t, failures, 6)

	WaitOutput(t, `level=INFO msg="sign-in failed" node=0 client=127.0.0.1 reason=password user=alice`, n.Log)
	assert.Equal(t, failures, MetricValue(t, n, "eider_sign_in_failures_total"))
}

// The token of a router requests every route. No response has another name, or that of an administrator.
func TestRouterReadsOnlyItsName(t *testing.T) {
	t.Parallel()
	conf := refusingResolver(t)
	conf["secret_file"] = "secret.key"
	conf["external_url"] = "https://dns.zone.test"
	c := StartCluster(t, 1, conf)
	n := c.Nodes[0]
	Run(t, c, "key", "init-secret")
	admin := signInNewUser(t, c, secretWord, "admin")
	secondary, err := net.ListenPacket("udp", "127.0.0.1:0") // it never responds, so it lacks every change
	require.NoError(t, err)
	defer secondary.Close()

	RunLines(t, c, "view set in 10.0.0.0/8", "zone delete zone.test --reason "+secretWord, "zone undelete zone.test",
		"record add home.zone.test A 192.0.2.7", "record add "+secretWord+".home.zone.test CNAME home.zone.test.",
		"record add zone.test TXT "+secretWord, "record add mx.zone.test@in TXT "+secretWord,
		"record add mx.zone.test TXT "+secretWord+" --owner "+secretWord+" --reason "+secretWord,
		"record add "+secretWord+".zone.test MX 1 home.zone.test.", "record add sub."+secretWord+".zone.test NS home.zone.test.",
		"record add alias."+secretWord+".zone.test ALIAS home.zone.test.", "zone set zone.test dnssec=on",
		"acl add --zone zone.test --prefix 127.0.0.0/8 --allow query",
		"token add old --role rules",
		"acl add --zone zone.test --token old --allow update --name home.zone.test --type A,AAAA --narrow=false",
		"token remove old", "key add "+secretWord, "acl add --zone zone.test --key "+secretWord+" --allow transfer",
		"zone set --force=exposure zone.test notify="+strings.Replace(secondary.LocalAddr().String(), ":", "@", 1)+"%"+secretWord)

	// The router gets the name of a removed token.
	out := Run(t, c, "connect", "router", "home.zone.test", "--credential", "old")
	router := APIClient{T: t, Node: n, Token: regexp.MustCompile(`eider_[\w-]+`).FindString(out)}
	rules := Run(t, c, "acl", "list")
	assert.Equal(t, 1, strings.Count(rules, "--token old"), "the rule of the removed token was not replaced: %s", rules)
	assert.Contains(t, rules, "--narrow")

	// The administrator leaves traces at the name of the router.
	Run(t, c, "record", "add", "home.zone.test", "AAAA", "2001:db8::1", "--owner", "user:"+secretWord)
	const comment = `{"ops":[{"do":"comment","name":"home.zone.test.","type":"A","comments":["branch"%s]}]}`
	admin.do(n, "POST", "/eider/v1/changes", fmt.Sprintf(comment, ""))
	router.Do("POST", "/eider/v1/changes", fmt.Sprintf(comment, `,"added"`))
	_, stored := admin.do(n, "GET", "/eider/v1/zones/zone.test/rrsets?name=home.zone.test.&type=A", "")
	WantTexts(t, stored, "added", secretWord)

	const removeOwned = `{"ops":[{"do":"delete","name":"home.zone.test.","type":"AAAA"}]}`
	const replace = `{"ops":[{"do":"replace","name":"home.zone.test.","type":"A","records":["192.0.2.8"]}]`
	const remove = `{"ops":[{"do":"delete","name":"home.zone.test.","type":"A"}]}`
	const condition = `,"expect":[{"name":"mx.zone.test.","type":"A","records":[]}]}`
	const zone = "/api/v1/servers/localhost/zones/zone.test."

	steps := []APIStep{
		{Rule: "its name", Method: "GET", Path: "/eider/v1/zones/zone.test/rrsets", Status: 200, Want: "192.0.2.7"},
		{Rule: "its name in a view", Method: "GET", Path: zone + ".in", Status: 200, Want: "192.0.2.7"},
		{Rule: "comments", Method: "GET", Path: "/eider/v1/rrsets", Status: 200, Want: "branch"},
		{Rule: "comments in PowerDNS", Method: "GET", Path: zone, Status: 200, Want: "branch"},
		{
			Rule:   "a record of another owner",
			Method: "POST",
			Path:   "/eider/v1/changes",
			Body:   removeOwned,
			Status: 409,
			Want:   "another owner",
		},
		{Rule: "its preview", Method: "POST", Path: "/eider/v1/changes?dry_run=1", Body: removeOwned, Status: 409, Want: "another owner"},
		{Rule: "a preview", Method: "POST", Path: "/eider/v1/changes?dry_run=1", Body: remove, Status: 200, Want: "192.0.2.7"},
		{Rule: "an earlier address", Method: "POST", Path: "/eider/v1/changes", Body: replace + "}", Status: 200, Want: "192.0.2.8"},
		{
			Rule:   "a wait",
			Method: "POST",
			Path:   "/eider/v1/changes?wait=secondaries&within=100ms",
			Body:   replace + "}",
			Status: 200,
			Want:   `"secondaries"`,
		},
		{Rule: "a condition", Method: "POST", Path: "/eider/v1/changes", Body: replace + condition, Status: 403, Want: "read"},
		{Rule: "a lookup", Method: "GET", Path: "/eider/v1/lookup?name=mx.zone.test.&type=TXT", Status: 403, Want: "read"},
		{Rule: "a denial", Method: "GET", Path: "/eider/v1/lookup?name=home.zone.test.&type=TXT&dnssec=1", Status: 200},
		{Rule: "an export of a view", Method: "GET", Path: zone + ".in/export", Status: 200, Want: "192.0.2.8"},
		{Rule: "a removal", Method: "POST", Path: "/eider/v1/changes", Body: remove, Status: 200},
		{
			Rule:   "PowerDNS",
			Method: "PATCH",
			Path:   zone,
			Body: `{"rrsets":[{"changetype":"REPLACE","name":"home.zone.test.","type":"A","ttl":60,` +
				`"records":[{"content":"192.0.2.9"}]}]}`,
			Status: 204,
		},
	}

	query := map[string]string{
		"/api/v1/servers/{server}/search-data": "?q=*", "/eider/v1/zones/{zone}/diff": "?from=1", "/eider/v1/zones": "?states=1",
		"/eider/v1/changes": "?diff=1&all=1", "/eider/v1/zones/{zone}/history": "?diff=1&all=1", "/eider/v1/rrsets": "?q=e",
	}

	routes := APIContractOf(t, n).Paths
	fill := strings.NewReplacer("{zone}", "zone.test", "{server}", "localhost", "{", "", "}", "")
	for _, pattern := range slices.Sorted(maps.Keys(routes)) {
		for method := range routes[pattern] {
			method = strings.ToUpper(method)
			if pattern != "/eider/v1/watch" && (method == "GET" || query[pattern] == "") {
				steps = append(steps, APIStep{Method: method, Path: fill.Replace(pattern) + query[pattern]})
			}
		}
	}

	for _, s := range steps {
		status, text, header := router.Do(s.Method, s.Path, s.Body)
		text += strings.Join(slices.Concat(slices.Collect(maps.Values(header))...), " ")
		assert.Equal(t, cmp.Or(s.Status, status), status, "%s %s: %s", s.Method, s.Path, text)
		assert.Contains(t, text, s.Want, "%s %s", s.Method, s.Path)
		assert.NotContains(t, text, secretWord, "%s %s", s.Method, s.Path)
	}

	WaitData(t, n, "home.zone.test.", dns.TypeA, "192.0.2.9")

	// A rule without --narrow reveals the zone.
	Run(t, c, "acl", "add", "--zone", "zone.test", "--token", "old", "--allow", "update", "--name", "other.zone.test", "--narrow=false")
	_, text, _ := router.Do("GET", zone, "")
	WantTexts(t, text, secretWord)

	_, keys := admin.do(n, "GET", "/eider/v1/keys", "")
	WantTexts(t, keys, `"settings":1`)
}
