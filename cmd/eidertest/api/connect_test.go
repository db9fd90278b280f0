package api_test

import (
	"fmt"
	"net"
	"net/url"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
)

func TestConnectMakesAllChangesOrNone(t *testing.T) {
	t.Parallel()
	c := StartCluster(t, 1, map[string]any{"secret_file": "secret.key"})
	Run(t, c, "key", "init-secret")
	var targets []string
	for i := range 32 {
		targets = append(targets, fmt.Sprintf("127.0.1.%d@9", i+1))
	}

	Run(t, c, "zone", "create", "full.test", "notify="+strings.Join(targets, ","))
	Run(t, c, "zone", "set", "zone.test", "notify=off")
	RunLines(t, c, "record add _acme-challenge.other.zone.test CNAME x.example.net.", "record add away.zone.test NS ns.example.net.")
	const path, rules = "/eider/v1/connect", "/eider/v1/rules"
	const certbot = `{"client":"certbot","names":["zone.test","*.zone.test","www.zone.test"]}`
	const rule = `{"zone":"zone.test","key":"certbot-zone-test","allow":["update"],"owner":"any"}`

	RunAPISteps(t, c, APIToken(t, c, "robot", "admin"), []APIStep{
		{Rule: "the table", Method: "GET", Path: path, Status: 200, Want: `"id":"knot"`},
		{
			Rule:   "an unknown client",
			Method: "POST",
			Path:   path,
			Body:   `{"client":"acme","names":["zone.test"]}`,
			Status: 422,
			Want:   "valid clients: certbot",
		},
		{
			Rule:   "no zone",
			Method: "POST",
			Path:   path,
			Body:   `{"client":"lego","names":["zone.test","example.net"]}`,
			Status: 422,
			Want:   "no zone contains",
		},
		{
			Rule:   "an alias",
			Method: "POST",
			Path:   path,
			Body:   `{"client":"lego","names":["other.zone.test"]}`,
			Status: 422,
			Want:   "is an alias",
		},
		{
			Rule:   "a delegation",
			Method: "POST",
			Path:   path,
			Body:   `{"client":"lego","names":["a.away.zone.test"]}`,
			Status: 422,
			Want:   "is delegated",
		},
		{
			Rule:   "keys do not expire",
			Method: "POST",
			Path:   path,
			Body:   `{"client":"lego","names":["zone.test"],"life":"9d"}`,
			Status: 422,
			Want:   "only tokens",
		},
		{
			Rule:   "a name with syntax",
			Method: "POST",
			Path:   path,
			Body:   `{"client":"lego","names":["zone.test"],"credential":"a;b"}`,
			Status: 422,
			Want:   `"field":"credential"`,
		},
		{
			Rule:   "no HTTPS",
			Method: "POST",
			Path:   path,
			Body:   `{"client":"router","names":["zone.test"]}`,
			Status: 422,
			Want:   "eider https enable",
		},
		{
			Rule:   "a list as a name",
			Method: "POST",
			Path:   path,
			Body:   `{"client":"lego","names":["a.zone.test,b.zone.test"]}`,
			Status: 422,
			Want:   "separated by spaces",
		},
		{
			Rule:   "below a wildcard",
			Method: "POST",
			Path:   path,
			Body:   `{"client":"external-dns","names":["*.zone.test"]}`,
			Status: 422,
			Want:   "all names below",
		},
		{
			Rule:   "no host name",
			Method: "POST",
			Path:   path,
			Body:   `{"client":"router","names":["a'b.zone.test"]}`,
			Status: 422,
			Want:   "not a host name",
		},
		{
			Rule:   "no address",
			Method: "POST",
			Path:   path,
			Body:   `{"client":"nsd","names":["zone.test"]}`,
			Status: 422,
			Want:   `"field":"address"`,
		},
		{
			Rule:   "the last step fails",
			Method: "POST",
			Path:   path,
			Body:   `{"client":"nsd","names":["full.test"],"address":"127.0.0.1@9"}`,
			Status: 422,
			Want:   "too many targets",
		},
		{Rule: "a dry run", Method: "POST", Path: path + "?dry_run=1", Body: certbot, Status: 200, Want: "certbot-zone-test"},
		{Rule: "no key is left", Method: "GET", Path: "/eider/v1/keys", Status: 200, Want: "[]"},
		{Rule: "a rule for each challenge", Method: "POST", Path: path, Body: certbot, Status: 200, Want: `"existed":false,"rules":[1,2]`},
		{Rule: "a repetition", Method: "POST", Path: path, Body: certbot, Status: 200, Want: `"existed":true,"rules":[1,2]`},
		{
			Rule:   "certbot renews only with an absolute path",
			Method: "POST",
			Path:   path,
			Body:   certbot,
			Status: 200,
			Want:   "$PWD/rfc2136.ini",
		},
		{
			Rule:   "a secondary",
			Method: "POST",
			Path:   path,
			Body:   `{"client":"nsd","names":["zone.test"],"address":"127.0.0.1@9"}`,
			Status: 200,
			Want:   "request-xfr",
		},
		{
			Rule:   "a colleague",
			Method: "POST",
			Path:   path,
			Body:   `{"client":"colleague","names":["zone.test"],"credential":"bob"}`,
			Status: 200,
			Want:   "/ui/",
		},
		{
			Rule:   "a colleague gets further zones, and no new link",
			Method: "POST",
			Path:   path,
			Body:   `{"client":"colleague","names":["zone.test","full.test"],"credential":"bob"}`,
			Status: 200,
			Want:   `{"text":"","usage":"the user signs in`,
		},
		{Rule: "the further rule", Method: "GET", Path: rules, Status: 200, Want: `"zone":"full.test."`},
		{
			Rule:   "an edit of another rule",
			Method: "PUT",
			Path:   rules + "/2?expect=" + url.QueryEscape(rule),
			Body:   rule,
			Status: 412,
			Want:   "differs",
		},
		{Rule: "an edit of no rule", Method: "PUT", Path: rules + "/9", Body: rule, Status: 404, Want: "rule 9"},
		{
			Rule:   "an edit has warnings",
			Method: "PUT",
			Path:   rules + "/2?dry_run=1&force=exposure",
			Body:   strings.Replace(rule, "update", "query", 1),
			Status: 200,
			Want:   "queries_closed",
		},
		{
			Rule:   "the last administrator",
			Method: "DELETE",
			Path:   "/eider/v1/tokens/robot?dry_run=1",
			Status: 200,
			Want:   "last_administrator",
		},
		{Rule: "an edit", Method: "PUT", Path: rules + "/2", Body: rule, Status: 204},
		{Rule: "a key that can do more is not passed on", Method: "POST", Path: path, Body: certbot, Status: 422, Want: "rule 2 gives"},
	})

	WantTexts(t, Run(t, c, "zone", "show", "zone.test"), "only:127.0.0.1@9%nsd-")

	t.Run("a dry run shows no secret", func(t *testing.T) {
		out := Connect(t, c, "lego", "zone.test", "--dry-run")
		assert.NotContains(t, out, "SECRET")
		assert.Contains(t, out, "lego-zone-test")
	})

	t.Run("invitations of colleagues", func(t *testing.T) {
		invitation := Run(t, c, "connect", "colleague", "zone.test", "--credential", "carol")
		assert.NotContains(t, invitation, "warning", "a new user with a new rule caused a warning")

		WantTexts(t, invitation, "to open it on another computer, first run there")
		WantTexts(t, Run(t, c, "connect", "colleague", "full.test", "--credential", "carol"), "kept the existing user carol")
		Run(t, c, "user", "add", "dave", "--role", "read")
		MustFail(t, c, "with the role read", "connect", "colleague", "zone.test", "--credential", "dave")
	})

	// A name that exists only through a wildcard causes a warning.
	RunLines(t, c, "record add *.w.zone.test A 192.0.2.1", "record add a.b.w.zone.test A 192.0.2.1")

	for name, want := range map[string]bool{"x.w": true, "x.y.w": true, "*.w": false, "b.w": false, "a.b.w": false, "x.b.w": false} {
		t.Run(name, func(t *testing.T) {
			out := Run(t, c, "connect", "lego", name+".zone.test", "--dry-run")
			assert.Equal(t, want, strings.Contains(out, "through a wildcard"), out)
		})
	}

	t.Run("a repetition prints the same", func(t *testing.T) {
		first := Connect(t, c, "lego", "zone.test")
		second := Connect(t, c, "lego", "zone.test")
		assert.Equal(t, first, second)
	})
}

func TestConnectAllZonesAndDisconnect(t *testing.T) {
	t.Parallel()
	c := StartCluster(t, 1, map[string]any{"secret_file": "secret.key"})
	RunLines(t, c, "key init-secret", "zone create closed.test", "acl add --zone closed.test --prefix 127.0.0.0/8 --allow query",
		"zone create all-zones.invalid --ns invalid catalog=producer", "zone create loop.test primaries=127.0.0.1@9",
		"record add moved.zone.test DNAME example.net.", "token add both --role rules", "key add both")
	const connect, disconnect, rules = "/eider/v1/connect", "/eider/v1/disconnect", "/eider/v1/rules"
	const all = `{"client":"knot","all_zones":true,"address":"127.0.0.1@9","credential":"edge"}`
	const closing = `{"zone":"zone.test","prefixes":["127.0.0.0/8"],"allow":["query"]}`
	RunAPISteps(t, c, APIToken(t, c, "robot", "admin"), []APIStep{
		{"a name below a DNAME", "POST", connect, `{"client":"lego","names":["a.moved.zone.test"]}`, 422, "DNAME"},
		{"only for secondaries", "POST", connect, `{"client":"lego","all_zones":true}`, 422, "only a secondary"},
		{"not a catalog", "POST", connect, `{"client":"nsd","catalog":"zone.test","address":"127.0.0.1@9"}`, 422, "not a catalog"},
		{"the user's catalog is not used", "POST", connect, all, 200, `"catalog":"all-zones-2.invalid."`},
		{"a repetition adds nothing", "POST", connect, all, 200, `"existed":true`},
		{"a closed zone is named", "POST", connect, all, 200, `{"zone":"closed.test.","reason":"has rules for queries"}`},
		{"so is a loop", "POST", connect, all, 200, `{"zone":"loop.test.","reason":"its primary`},
		{"a secondary would publish the closed member", "POST", rules, closing, 409, `"kind":"exposure"`},
		{"an administrator is no client", "POST", disconnect, `{"credential":"robot"}`, 422, "not a connected client"},
		{"an ambiguous name", "POST", disconnect, `{"credential":"both"}`, 422, `"field":"kind"`},
		{"a token", "POST", disconnect, `{"credential":"both","kind":"token"}`, 200, `"kind":"token"`},
		{"a secondary", "POST", disconnect, `{"credential":"edge"}`, 200, `"rules":[2]`},
		{"its key is gone", "POST", disconnect, `{"credential":"edge"}`, 404, "edge"},
		{"now nothing is published", "POST", rules + "?dry_run=1", closing, 200, "queries_closed"},
	})
	assert.NotContains(t, Run(t, c, "zone", "show", "all-zones-2.invalid"), "edge", "the NOTIFY target remains")
	Run(t, c, "config", "set", "query_acl.deny=192.0.2.0/24")
	RunAPISteps(t, c, APIToken(t, c, "other", "admin"), []APIStep{{"query_acl needs force", "POST", connect, all, 422, `"field":"force"`}})
}

func TestMembersOfTheCatalogOfAllZones(t *testing.T) {
	t.Parallel()
	silent, err := net.ListenPacket("udp", "127.0.0.1:0")
	require.NoError(t, err)
	defer silent.Close()

	const catalog = "all-zones.invalid."
	c := StartCluster(t, 1, map[string]any{"secret_file": "secret.key", "auto_zone": true})
	before := filepath.Join(t.TempDir(), "before")
	after := filepath.Join(t.TempDir(), "after")
	run := func(line string) string { return Run(t, c, strings.Fields(line)...) }

	wantMember := func(zone string, want bool) {
		t.Helper()
		dump := run("zone dump " + catalog)
		assert.Equal(t, want, strings.Contains(dump, zone), "membership of %s in\n%s", zone, dump)
	}

	RunLines(t, c, "key init-secret", "zone create cat.test --ns invalid catalog=producer", "zone create moved.test member=cat.test",
		"zone create closed.test", "acl add --zone closed.test --prefix 10.0.0.0/8 --allow query", "zone create private.test")
	Run(t, c, "backup", before)
	RunLines(t, c, "acl remove 1 --force")
	connected := run("connect knot --all-zones --credential edge --address " + strings.Replace(silent.LocalAddr().String(), ":", "@", 1))
	WantTexts(t, connected, "added 3 zones")
	Run(t, c, "backup", after)

	// A zone that was closed while it was deleted stays out.
	run("zone delete private.test")
	deletion := LastChange(t, c)
	run("acl add --zone private.test --prefix 10.0.0.0/8 --allow query")

	for _, args := range [][]string{{"undo", deletion}, {"restore", "--with-settings", "--zone", "private.test", after}} {
		WantTexts(t, Run(t, c, args...), "private.test. is left out")
		wantMember("private.test", false)
		run("zone delete private.test")
	}

	// Response lines omit the catalog, but --wait does not.
	for _, out := range []string{
		run("zone create new.test"), run("zone delete new.test"), run("undo " + LastChange(t, c)), run("zone delete new.test"),
		run("zone undelete new.test"), WantLine(t, c.Nodes[0], "ADD: www.auto.example. 60 A 192.0.2.1", "OK"),
	} {
		assert.NotRegexp(t, `(?m)^OK .*zone=`+catalog, out)
	}

	wantMember("new.test", true)
	wantMember("auto.example", true)
	MustFail(t, c, catalog+" at ", "zone", "create", "awaited.test", "--wait", "1ms")

	// PowerDNS clients send an empty catalog without knowing of it.
	RunAPISteps(t, c, APIToken(t, c, "robot", "admin"),
		[]APIStep{{Rule: "an empty catalog", Method: "PUT", Path: OwnersZonePath, Body: `{"catalog":""}`, Status: 204}})
	wantMember("zone.test", true)

	// --wait includes a zone that joins, and `zone show` names the secondaries that it would ignore.
	run("zone set zone.test member=")
	MustFail(t, c, "zone.test. at ", "zone", "set", "zone.test", "member="+catalog, "--wait", "1ms")
	run("zone set zone.test notify=off")
	WantTexts(t, run("zone show zone.test"), "--wait ignores them")

	// A forced rule for queries names the rule that the secondary lacks.
	const missingRule = "acl add --zone zone.test. --key edge. --allow query"
	WantTexts(t, run("acl add --zone zone.test --prefix 10.0.0.0/8 --allow query --force"), "eider "+missingRule)
	assert.NotContains(t, run(missingRule), "Knot", "the warning remains")

	// A restore leaves zones with their secondaries.
	RunLines(t, c, "zone set moved.test member=", "zone set moved.test member="+catalog)
	Run(t, c, "restore", "--zone", "moved.test", before)
	wantMember("moved.test", true)

	// Two hints.
	WantTexts(t, connected, "use --catalog NAME")
	WantTexts(t, run("config set query_acl.deny=192.0.2.0/24"), "query_acl does not reach the secondaries")
}
