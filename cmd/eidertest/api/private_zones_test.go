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
)

func TestOnlyNewRulesAreNarrowByDefault(t *testing.T) {
	t.Parallel()
	c := StartCluster(t, 1, nil)
	admin := APIClient{T: t, Node: c.Nodes[0], Token: APIToken(t, c, "robot", "admin")}
	APIToken(t, c, "acme", "rules")
	const rule = `{"zone":"zone.test","token":"acme","allow":["update"],"owner":"%s.zone.test"%s}`

	for _, r := range []struct{ method, path, body string }{
		{"POST", "", fmt.Sprintf(rule, "default", "")},
		{"POST", "", fmt.Sprintf(rule, "wide", `,"narrow":false`)},
		{"POST", "", fmt.Sprintf(rule, "replaced", "")},
		{"PUT", "/3", fmt.Sprintf(rule, "replaced", "")},
	} {
		status, body, _ := admin.Do(r.method, "/eider/v1/rules"+r.path, r.body)
		require.Less(t, status, http.StatusMultipleChoices, body)
	}

	WantTexts(t, Run(t, c, "acl", "list"),
		"--narrow --name exact:default", "--narrow=false --name exact:wide", "--narrow=false --name exact:replaced")
}

func TestCloneOfPrivateZoneIsPrivate(t *testing.T) {
	t.Parallel()
	c := StartCluster(t, 1, nil)
	admin := APIClient{T: t, Node: c.Nodes[0], Token: APIToken(t, c, "robot", "admin")}
	RunLines(t, c, "zone create closed.test", "acl add --zone closed.test --prefix 10.0.0.0/8 --allow query,update",
		"zone create empty.invalid --ns invalid", "zone set empty.invalid catalog=producer",
		"zone create catalog.invalid --ns invalid", "zone set catalog.invalid catalog=producer",
		"acl add --zone catalog.invalid --prefix 10.1.0.0/16 --allow transfer",
		"acl add --zone prepared.test --prefix 10.2.0.0/16 --allow query",
		"zone create former.test", "acl add --zone former.test --prefix 10.3.0.0/16 --allow query", "zone delete former.test",
		"zone create alike.test", "acl add --zone alike.test --prefix 10.0.0.0/8 --allow query", "zone delete alike.test",
		"acl add --zone open.test --prefix 0.0.0.0/0,::/0 --allow query")
	const small = "@ 60 SOA ns.invalid. h.invalid. 1 60 60 60 60\n@ 60 NS ns.invalid.\n"
	const large = small + "$GENERATE 1-30000 host-$ 60 A 10.0.0.1\n"

	tests := []struct {
		name, clone, query, file string
		status, rcode            int
		rules                    string // of the clone
	}{
		{name: "a public zone", clone: "public.test.", query: "zone.test", file: small, status: 200},
		{
			name: "a private zone", clone: "small.test.", query: "closed.test", file: small, status: 200,
			rcode: dns.RcodeRefused, rules: "--prefix 10.0.0.0/8 --allow query",
		},
		{
			name: "one that needs a load", clone: "large.test.", query: "closed.test", file: large, status: 200,
			rcode: dns.RcodeRefused, rules: "--prefix 10.0.0.0/8 --allow query",
		},
		{
			name: "a catalog", clone: "members.test.", query: "catalog.invalid", file: small, status: 200,
			rcode: dns.RcodeRefused, rules: "--prefix 10.1.0.0/16 --allow query",
		},
		{
			name: "a name with other clients", clone: "prepared.test.", query: "closed.test", file: small, status: 422,
			rcode: dns.RcodeRefused, rules: "--prefix 10.2.0.0/16 --allow query",
		},
		{
			name: "a deleted zone with other clients", clone: "former.test.", query: "closed.test", file: small, status: 422,
			rcode: dns.RcodeRefused, rules: "--prefix 10.3.0.0/16 --allow query",
		},
		{
			name: "a deleted zone with the same clients", clone: "alike.test.", query: "closed.test", file: small, status: 200,
			rcode: dns.RcodeRefused, rules: "--prefix 10.0.0.0/8 --allow query",
		},
		{
			name: "a name that is open to all", clone: "open.test.", query: "closed.test", file: small, status: 422,
			rcode: dns.RcodeRefused, rules: "--prefix 0.0.0.0/0 --prefix ::/0 --allow query",
		},
		{name: "no usable rule", clone: "none.test.", query: "empty.invalid", file: small, status: 422, rcode: dns.RcodeRefused},
		{name: "a dry run", clone: "dry.test.", query: "closed.test&dry_run=1", file: small, status: 200, rcode: dns.RcodeRefused},
		{name: "a missing original", clone: "typo.test.", query: "colsed.test", file: small, status: 404, rcode: dns.RcodeRefused},
	}

	for _, tt := range tests {
		status, body, _ := admin.Do("POST", "/eider/v1/zones/"+tt.clone+"/import?mode=create&clone_of="+tt.query, tt.file)
		assert.Equal(t, tt.status, status, "%s: %.300s", tt.name, body)

		response, err := dns.Exchange(new(dns.Msg).SetQuestion(tt.clone, dns.TypeSOA), c.Nodes[0].Query)
		require.NoError(t, err)
		assert.Equal(t, tt.rcode, response.Rcode, tt.name)

		var rules []string
		for line := range strings.Lines(Run(t, c, "acl", "list")) {
			if _, rule, ok := strings.Cut(line, "--zone "+tt.clone); ok {
				rules = append(rules, strings.TrimSpace(rule))
			}
		}
		assert.Equal(t, tt.rules, strings.Join(rules, "; "), tt.name)
	}
}

func TestTokenSeesNoAliasAddressesOfClosedZone(t *testing.T) {
	t.Parallel()
	c := startClosedZones(t)
	node := c.Nodes[0]
	a := APIClient{T: t, Node: node, Token: APIToken(t, c, "acme", "rules")}
	const zone, pdnsZone = "/eider/v1/zones/copy.test", "/api/v1/servers/localhost/zones/copy.test."
	serial := ZoneSerial(t, node, "copy.test.")

	// The token chooses the target of chosen.copy.test. The zone of public.copy.test's target is public.
	const publicAddress = "203.0.113.9"
	RunLines(t, c, "acl add --zone copy.test --token acme --allow update", "view set office 127.0.0.1/32",
		"record add target.zone.test 60 A "+publicAddress, "record add public.copy.test 60 ALIAS target.zone.test.",
		"record add hop.copy.test 60 CNAME "+closedHost, "record add chosen.copy.test 60 ALIAS hop.copy.test.",
		"record add *.any.copy.test 60 ALIAS "+closedHost, "record add inside.copy.test@office 60 ALIAS "+closedHost)
	names := []string{"www", "chosen", "a.any", "inside"}
	for _, name := range names {
		WaitData(t, node, name+".copy.test.", dns.TypeA, closedAddress)
	}
	WaitData(t, node, "public.copy.test.", dns.TypeA, publicAddress)

	paths := []string{
		"/eider/v1/rrsets", zone + "/rrsets", "/eider/v1/changes?diff=1", zone + "/history?diff=1", zone + "/history?diff=1&type=A",
		fmt.Sprint(zone, "/diff?from=", serial), pdnsZone, pdnsZone + "/export", pdnsZone + ".office", pdnsZone + ".office/export",
		"/api/v1/servers/localhost/search-data?q=*",
	}
	for _, name := range names {
		paths = append(paths, "/eider/v1/lookup?name="+name+".copy.test")
	}

	readAll := func() (all string) {
		t.Helper()
		for _, path := range paths {
			status, body, _ := a.Do("GET", path, "")
			assert.Equal(t, http.StatusOK, status, "%s: %s", path, body)
			assert.NotContains(t, body, closedAddress, path)
			all += body
		}
		return all
	}

	assert.Contains(t, readAll(), publicAddress)
	for _, name := range names {
		WaitData(t, node, name+".copy.test.", dns.TypeA, closedAddress)
	}

	// Neither the present target nor the removal of the ALIAS reveals what it had.
	RunLines(t, c, "record set hop.copy.test 60 CNAME target.zone.test.", "record remove www.copy.test ALIAS")
	readAll()
	WaitData(t, node, "chosen.copy.test.", dns.TypeA, publicAddress)
	readAll()

	Run(t, c, "acl", "add", "--zone", "closed.test", "--token", "acme", "--allow", "update", "--type", "TXT")
	_, body, _ := a.Do("GET", pdnsZone+"/export", "")
	assert.Contains(t, body, closedAddress, "with a rule for the closed zone")
}
