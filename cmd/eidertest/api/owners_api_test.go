package api_test

import (
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
	"github.com/eider-dns/eider/store/util/testenv"
)

// A token that is limited to its own records neither sees nor changes those of others.
func TestLimitedTokenHasOnlyItsOwnRecords(t *testing.T) {
	t.Parallel()
	c := StartCluster(t, 1, nil)
	a := APIClient{T: t, Node: c.Nodes[0], Token: APIToken(t, c, "k8s", "rules")}
	Run(t, c, "zone", "create", "other.test", "-n", "0")
	Run(t, c, "acl", "add", "--zone", "zone.test", "--token", "k8s", "--allow", "update", "--own", "-n", "0")
	Run(t, c, "acl", "add", "--zone", "other.test", "--token", "k8s", "--allow", "update", "-n", "0")
	Run(t, c, "record", "add", "-n", "0", "foreign.zone.test", "A", "203.0.113.1")
	Run(t, c, "record", "comment", "-n", "0", "foreign.zone.test", "A", "a foreign comment")
	Run(t, c, "record", "add", "-n", "0", "--owner", "git", "foreign2.zone.test", "A", "203.0.113.2")

	const changes = "/eider/v1/changes"
	replace := func(labels ...string) string {
		for i, label := range labels {
			labels[i] = `{"changetype":"REPLACE","name":"` + label + `.zone.test.","type":"A","ttl":60,"records":[{"content":"192.0.2.1"}]}`
		}
		return `{"rrsets":[` + strings.Join(labels, ",") + `]}`
	}

	a.CheckOwnerRequests(
		OwnerRequest{Rule: "a new name", Method: "PATCH", Path: OwnersZonePath, Body: replace("shop"), Status: 204},
		OwnerRequest{
			Rule:   "the rest is applied",
			Method: "PATCH",
			Path:   OwnersZonePath,
			Body:   replace("foreign", "blog"),
			Status: 204,
			Want:   "foreign.zone.test. has records of others",
		},
		OwnerRequest{
			Rule:   "PowerDNS clients continue after a conflict",
			Method: "PATCH",
			Path:   OwnersZonePath,
			Body:   replace("foreign2"),
			Status: 204,
			Want:   "has records of others",
		},
		OwnerRequest{
			Rule:   "only a conflict",
			Method: "POST",
			Path:   changes,
			Body:   AddressStep("replace", "foreign", "192.0.2.1"),
			Status: 409,
			Want:   "has records of others",
		},
		OwnerRequest{
			Rule: "a dry run of a conflict", Method: "POST", Path: changes + "?dry_run=1",
			Body: AddressStep("replace", "foreign", "192.0.2.1"), Status: 409, Want: "has records of others",
		},
		OwnerRequest{
			Rule: "a partial conflict", Method: "POST", Path: changes,
			Body: `{"ops":[{"do":"delete","name":"foreign.zone.test.","type":"A"},` +
				`{"do":"add","name":"wiki.zone.test.","type":"A","records":["192.0.2.2"]}]}`,
			Status: 200, Want: `"conflict":true`,
		},
		OwnerRequest{
			Rule:   "a lease",
			Method: "POST",
			Path:   changes + "?expires=1h&owner=self",
			Body:   AddressStep("add", "demo", "192.0.2.3"),
			Status: 200,
			Want:   `"owned_by":"token:k8s"`,
		},
		OwnerRequest{
			Rule:   "another owner",
			Method: "POST",
			Path:   changes + "?owner=git",
			Body:   AddressStep("remove", "foreign2", "203.0.113.2"),
			Status: 403,
			Want:   "cannot choose an owner",
		},
		OwnerRequest{
			Rule:   "force",
			Method: "POST",
			Path:   changes + "?force=1",
			Body:   AddressStep("remove", "foreign2", "203.0.113.2"),
			Status: 409,
			Want:   "has records of others",
		},
		OwnerRequest{
			Rule: "limited and unlimited zones", Method: "POST", Path: changes,
			Body:   `{"ops":[{"do":"delete","name":"a.zone.test.","type":"A"},{"do":"delete","name":"a.other.test.","type":"A"}]}`,
			Status: 422, Want: "separate requests",
		},
		OwnerRequest{
			Rule:   "a rollback",
			Method: "POST",
			Path:   "/eider/v1/zones/zone.test/rollback?serial=1",
			Status: 403,
			Want:   "limited to its own records",
		},
		OwnerRequest{
			Rule:   "a diff",
			Method: "GET",
			Path:   "/eider/v1/zones/zone.test/diff?from=1",
			Status: 403,
			Want:   "limited to its own records",
		},
		OwnerRequest{
			Rule:   "taking records",
			Method: "POST",
			Path:   "/eider/v1/owners",
			Body:   `{"zone":"zone.test.","to":"self"}`,
			Status: 403,
		},
		OwnerRequest{Rule: "the count", Method: "GET", Path: "/eider/v1/zones/zone.test", Status: 200, Want: `"rrsets":6`},
		OwnerRequest{
			Rule: "owners", Method: "GET", Path: "/eider/v1/zones/zone.test/owners", Status: 200,
			Want: `[{"zone":"zone.test.","owner":"token:k8s","records":4,"leased":1}]`,
		},
		OwnerRequest{Rule: "the SOA", Method: "GET", Path: OwnersZonePath, Status: 200, Want: `"type":"SOA"`},
		OwnerRequest{Rule: "the name servers", Method: "GET", Path: OwnersZonePath, Status: 200, Want: `"type":"NS"`},
	)

	// Each listing shows exactly the own records.
	Run(t, c, "record", "add", "-n", "0", "shop.zone.test", "A", "203.0.113.3")
	for _, path := range []string{
		OwnersZonePath, OwnersZonePath + "/export", "/api/v1/servers/localhost/search-data?q=*",
		"/eider/v1/rrsets", "/eider/v1/zones/zone.test/rrsets", "/eider/v1/changes?diff=1", "/eider/v1/zones/zone.test/history?diff=1",
	} {
		_, text, _ := a.Do("GET", path, "")
		assert.Contains(t, text, "shop.zone.test.", path)
		assert.NotContains(t, text, "foreign", path)
		assert.NotContains(t, text, "203.0.113.", path)
	}

	expecting := func(address string) string {
		return strings.TrimSuffix(AddressStep("replace", "shop", "192.0.2.9"), "}") +
			`,"expect":[{"name":"shop.zone.test.","type":"A","records":["` + address + `"]}]}`
	}

	a.CheckOwnerRequests(
		OwnerRequest{
			Rule:   "a wrong expectation",
			Method: "POST",
			Path:   changes,
			Body:   expecting("192.0.2.7"),
			Status: 412,
			Want:   `"records":["192.0.2.1"]`,
		},
		OwnerRequest{
			Rule:   "expecting the own part of a shared RRset",
			Method: "POST",
			Path:   changes,
			Body:   expecting("192.0.2.1"),
			Status: 200,
		},
	)

	served := map[string][]string{
		"shop":     {"192.0.2.9", "203.0.113.3"},
		"blog":     {"192.0.2.1"},
		"foreign":  {"203.0.113.1"},
		"foreign2": {"203.0.113.2"},
	}

	for name, want := range served {
		t.Run(name, func(t *testing.T) {
			assert.Equal(t, want, slices.Sorted(slices.Values(c.Nodes[0].Data(name+".zone.test.", dns.TypeA))))
		})
	}

	assert.True(t, Logs(c.Nodes[0], "WRITER owner=token:k8s limited"), "the audit log does not report the conflicts")
	assert.True(t, Logs(c.Nodes[0], "has records of others"))

	// Undoing a removal returns the record to its owner.
	a.CheckOwnerRequests(OwnerRequest{
		Rule:   "a pending removal",
		Method: "POST",
		Path:   changes + "?confirm=1h",
		Body:   AddressStep("remove", "blog", "192.0.2.1"),
		Status: 200,
	})
	var trials []struct{ ID string }
	_, text, _ := a.Do("GET", "/eider/v1/trials", "")
	require.NoError(t, json.Unmarshal([]byte(text), &trials))
	require.Len(t, trials, 1, "pending changes")

	a.CheckOwnerRequests(
		OwnerRequest{Rule: "the undo", Method: "POST", Path: "/eider/v1/trials/" + trials[0].ID + "/undo", Status: 200},
		OwnerRequest{
			Rule:   "the restored record",
			Method: "GET",
			Path:   "/eider/v1/rrsets?name=blog.zone.test.",
			Status: 200,
			Want:   `"owned_by":"token:k8s"`,
		},
	)
}

// Tokens can use their own identity and plain names as owners. Only users override an owner.
func TestTokensCannotOverrideOwners(t *testing.T) {
	t.Parallel()
	c := StartCluster(t, 1, map[string]any{"secret_file": "secret.key"})
	Run(t, c, "key", "init-secret")
	a := APIClient{T: t, Node: c.Nodes[0], Token: APIToken(t, c, "robot", "admin")}
	Run(t, c, "record", "add", "-n", "0", "--owner", "key:dhcp", "pc.zone.test", "A", "192.0.2.1")
	const changes, owners = "/eider/v1/changes", "/eider/v1/owners"
	removal := AddressStep("remove", "pc", "192.0.2.1")

	a.CheckOwnerRequests(
		OwnerRequest{Rule: "a foreign record", Method: "POST", Path: changes, Body: removal, Status: 409, Want: `"rule":true`},
		OwnerRequest{Rule: "force", Method: "POST", Path: changes + "?force=1", Body: removal, Status: 403, Want: "only users"},
		OwnerRequest{
			Rule:   "another identity",
			Method: "POST",
			Path:   changes + "?owner=key:dhcp",
			Body:   removal,
			Status: 403,
			Want:   "only users",
		},
		OwnerRequest{
			Rule:   "another identity in a dry run",
			Method: "POST",
			Path:   changes + "?owner=key:dhcp&dry_run=1",
			Body:   removal,
			Status: 403,
			Want:   "only users",
		},
		OwnerRequest{
			Rule:   "an owner of the cluster",
			Method: "POST",
			Path:   changes + "?owner=auto:reverse",
			Body:   removal,
			Status: 422,
			Want:   "invalid name",
		},
		OwnerRequest{
			Rule:   "an invalid lease",
			Method: "POST",
			Path:   changes + "?expires=soon",
			Body:   removal,
			Status: 422,
			Want:   "invalid duration",
		},
		OwnerRequest{
			Rule:   "taking a record",
			Method: "POST",
			Path:   owners + "?force=1",
			Body:   `{"from":"key:dhcp","to":"self"}`,
			Status: 403,
			Want:   "only users",
		},
		OwnerRequest{
			Rule: "self in a dry run", Method: "POST", Path: changes + "?owner=self&dry_run=1", Body: AddressStep("add", "a", "192.0.2.2"),
			Status: 200, Want: `"owned_by":"token:robot"`,
		},
		OwnerRequest{
			Rule:   "self",
			Method: "POST",
			Path:   changes + "?owner=self&expires=7d",
			Body:   AddressStep("add", "a", "192.0.2.2"),
			Status: 200,
		},
		OwnerRequest{
			Rule: "claims", Method: "GET", Path: "/eider/v1/rrsets?owned_by=self", Status: 200,
			Want: `"claims":[{"record":"192.0.2.2","owned_by":"token:robot","expires":"`,
		},
		OwnerRequest{
			Rule: "a reason that imitates an owner", Method: "POST", Path: changes,
			Body: `{"reason":"x [owner: git]",` + AddressStep("add", "b", "192.0.2.3")[1:], Status: 200, Want: `"reason":"x [owner: git]"`,
		},
		OwnerRequest{
			Rule:   "a record without an owner",
			Method: "POST",
			Path:   owners,
			Body:   `{"name":"b.zone.test.","to":"git"}`,
			Status: 200,
			Want:   `"records":1`,
		},
		OwnerRequest{
			Rule:   "a plain name",
			Method: "POST",
			Path:   changes + "?owner=git",
			Body:   AddressStep("remove", "b", "192.0.2.3"),
			Status: 200,
		},
		OwnerRequest{Rule: "owners", Method: "GET", Path: owners, Status: 200, Want: `"owner":"key:dhcp","records":1`},
		OwnerRequest{
			Rule:   "a key",
			Method: "POST",
			Path:   "/eider/v1/keys",
			Body:   `{"name":"dhcp","algorithm":"hmac-sha256"}`,
			Status: 201,
		},
		OwnerRequest{
			Rule:   "removing an owner",
			Method: "DELETE",
			Path:   "/eider/v1/keys/dhcp",
			Status: 204,
			Want:   "key:dhcp still owns 1 record",
		},
	)

	status, text, _ := a.Do("GET", owners+"?zone=none.test.", "")
	assert.Equal(t, http.StatusNotFound, status, "owners of an unknown zone: %s", text)
}

// In a signed zone, owners apply to rollbacks, unconfirmed changes, and changes that are so large
// that they become loads.
func TestOwnersInSignedZone(t *testing.T) {
	t.Parallel()
	c := StartCluster(t, 1, map[string]any{"secret_file": "secret.key"})
	Run(t, c, "key", "init-secret")
	eider := func(args ...string) string { return Run(t, c, append(args, "-n", "0")...) }
	eider("zone", "set", "zone.test", "dnssec=on")
	eider("record", "add", "plain.zone.test", "A", "192.0.2.1")
	var before struct{ Serial uint32 }
	require.NoError(t, json.Unmarshal([]byte(eider("zone", "show", "--json", "zone.test")), &before))
	eider("record", "add", "--owner", "git", "app.zone.test", "A", "192.0.2.2")
	assert.Contains(t, eider("zone", "rollback", "--json", "zone.test", fmt.Sprint(before.Serial)), `"other_owners":1`)
	assert.True(t, HasAddress("app.zone.test.", "192.0.2.2")(c.Nodes[0]), "a rollback removed the record of an owner")
	eider("zone", "rollback", "--force", "zone.test", fmt.Sprint(before.Serial))

	eider("record", "add", "--owner", "git", "app.zone.test", "A", "192.0.2.2")
	eider("record", "set", "--owner", "git", "--confirm", "1s", "app.zone.test", "A", "192.0.2.3")
	testenv.Until(t, "the change is undone", func() bool {
		return slices.Equal(c.Nodes[0].Data("app.zone.test.", dns.TypeA), []string{"192.0.2.2"})
	})
	text := eider("record", "list", "app.zone.test")
	assert.Equal(t, 1, strings.Count(text, "owner=git"), "the restored record has no owner, or signatures have one")

	const hosts = 4500 // more than one change can sign, or reassign
	var ops []string
	for i := range hosts {
		ops = append(ops, fmt.Sprintf(`{"do":"add","name":"h%d.zone.test.","type":"A","records":["192.0.2.4"]}`, i))
	}
	a := APIClient{T: t, Node: c.Nodes[0], Token: APIToken(t, c, "robot", "admin")}
	a.CheckOwnerRequests(OwnerRequest{
		"a large change", "POST", "/eider/v1/changes?owner=self", `{"ops":[` + strings.Join(ops, ",") + `]}`, 200, "",
	})
	reassigned := eider("owner", "set", "git", "--from", "token:robot")
	assert.Contains(t, reassigned, fmt.Sprintf("records=%d", hosts), "reassigning %d records: %s", hosts, reassigned)
	text = eider("zone", "history", "zone.test")
	assert.Contains(t, text, fmt.Sprintf("owner=token:robot +%d", hosts), "the history lacks the owner of the large change")
	eider("dnssec", "check", "zone.test")
}

func TestExpectComparesTheTTL(t *testing.T) {
	t.Parallel()
	c := StartCluster(t, 1, nil)
	Run(t, c, "record", "add", "a.zone.test", "60", "A", "192.0.2.1")
	const body = `{"ops":[{"do":"delete","name":"a.zone.test.","type":"A"}],` +
		`"expect":[{"name":"a.zone.test.","type":"A","ttl":%d,"records":["192.0.2.1"],"by":"x"}]}`
	APIClient{T: t, Node: c.Nodes[0], Token: APIToken(t, c, "robot", "admin")}.CheckOwnerRequests(
		OwnerRequest{"another TTL", "POST", "/eider/v1/changes", fmt.Sprintf(body, 5), 412, `"ttl":60`},
		OwnerRequest{"the same TTL", "POST", "/eider/v1/changes", fmt.Sprintf(body, 60), 200, ""},
	)
}

func TestRefusedImportListsOverrides(t *testing.T) {
	t.Parallel()
	c := StartCluster(t, 3, nil)
	token := APIToken(t, c, "robot", "admin")
	Run(t, c, "record", "add", "--owner", "git", "app.zone.test", "A", "192.0.2.20")
	Run(t, c, "zone", "set", "zone.test", "guard=app A")
	const path, file = "/eider/v1/zones/zone.test/import", "@ 60 SOA ns. h. 1 2 3 4 5\n@ 60 NS ns.\n"
	for _, n := range c.Nodes {
		for _, want := range []string{`"kind":"owner"`, `"kind":"guard"`} {
			APIClient{T: t, Node: n, Token: token}.CheckOwnerRequests(
				OwnerRequest{"a dry run", "POST", path + "?dry_run=1", file, 409, want},
				OwnerRequest{"an import", "POST", path, file, 409, want},
				OwnerRequest{"a merge", "POST", path + "?mode=merge", "app 60 A 192.0.2.21\n", 409, `"overrides"`})
		}
	}
}

func TestOwnerListMentionsDisabledRecords(t *testing.T) {
	t.Parallel()
	c := StartCluster(t, 1, nil)
	a := APIClient{T: t, Node: c.Nodes[0], Token: APIToken(t, c, "robot", "admin")}
	for _, do := range []string{"add", "disable"} {
		a.CheckOwnerRequests(OwnerRequest{do, "POST", "/eider/v1/changes?owner=git", AddressStep(do, "app", "192.0.2.20"), 200, ""})
	}
	assert.Contains(t, Run(t, c, "owner", "list", "--owner", "git"), "not shown: 1 disabled record")
}
