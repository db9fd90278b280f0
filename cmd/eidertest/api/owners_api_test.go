package api_test

import (
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/miekg/dns"

	"github.com/eider-dns/eider/cmd/eidertest"
	. "github.com/eider-dns/eider/cmd/eidertest/internal/e2e"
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
		OwnerRequest{"a new name", "PATCH", OwnersZonePath, replace("shop"), 204, ""},
		OwnerRequest{
			"the rest is applied", "PATCH", OwnersZonePath, replace("foreign", "blog"), 204, "foreign.zone.test. has records of others",
		},
		OwnerRequest{
			"PowerDNS clients continue after a conflict", "PATCH", OwnersZonePath, replace("foreign2"), 204, "has records of others",
		},
		OwnerRequest{"only a conflict", "POST", changes, AddressStep("replace", "foreign", "192.0.2.1"), 409, "has records of others"},
		OwnerRequest{
			"a dry run of a conflict", "POST", changes + "?dry_run=1",
			AddressStep("replace", "foreign", "192.0.2.1"), 409, "has records of others",
		},
		OwnerRequest{
			"a partial conflict", "POST", changes,
			`{"ops":[{"do":"delete","name":"foreign.zone.test.","type":"A"},` +
				`{"do":"add","name":"wiki.zone.test.","type":"A","records":["192.0.2.2"]}]}`,
			200, `"conflict":true`,
		},
		OwnerRequest{
			"a lease", "POST", changes + "?expires=1h&owner=self", AddressStep("add", "demo", "192.0.2.3"), 200, `"owned_by":"token:k8s"`,
		},
		OwnerRequest{
			"another owner", "POST", changes + "?owner=git", AddressStep("remove", "foreign2", "203.0.113.2"), 403,
			"cannot choose an owner",
		},
		OwnerRequest{"force", "POST", changes + "?force=1", AddressStep("remove", "foreign2", "203.0.113.2"), 409, "has records of others"},
		OwnerRequest{
			"limited and unlimited zones", "POST", changes,
			`{"ops":[{"do":"delete","name":"a.zone.test.","type":"A"},{"do":"delete","name":"a.other.test.","type":"A"}]}`,
			422, "separate requests",
		},
		OwnerRequest{"a rollback", "POST", "/eider/v1/zones/zone.test/rollback?serial=1", "", 403, "limited to its own records"},
		OwnerRequest{"a diff", "GET", "/eider/v1/zones/zone.test/diff?from=1", "", 403, "limited to its own records"},
		OwnerRequest{"taking records", "POST", "/eider/v1/owners", `{"zone":"zone.test.","to":"self"}`, 403, ""},
		OwnerRequest{"the count", "GET", "/eider/v1/zones/zone.test", "", 200, `"rrsets":6`},
		OwnerRequest{
			"owners", "GET", "/eider/v1/zones/zone.test/owners", "", 200,
			`[{"zone":"zone.test.","owner":"token:k8s","records":4,"leased":1}]`,
		},
		OwnerRequest{"the SOA", "GET", OwnersZonePath, "", 200, `"type":"SOA"`},
		OwnerRequest{"the name servers", "GET", OwnersZonePath, "", 200, `"type":"NS"`},
	)

	Run(t, c, "record", "add", "-n", "0", "shop.zone.test", "A", "203.0.113.3")
	for _, path := range []string{
		OwnersZonePath, OwnersZonePath + "/export", "/api/v1/servers/localhost/search-data?q=*",
		"/eider/v1/rrsets", "/eider/v1/zones/zone.test/rrsets", "/eider/v1/changes?diff=1", "/eider/v1/zones/zone.test/history?diff=1",
	} {
		_, text, _ := a.Do("GET", path, "")
		if !strings.Contains(text, "shop.zone.test.") || strings.Contains(text, "foreign") || strings.Contains(text, "203.0.113.") {
			t.Errorf("GET %s does not show exactly the own records: %s", path, text)
		}
	}

	expecting := func(address string) string {
		return strings.TrimSuffix(AddressStep("replace", "shop", "192.0.2.9"), "}") +
			`,"expect":[{"name":"shop.zone.test.","type":"A","records":["` + address + `"]}]}`
	}
	a.CheckOwnerRequests(
		OwnerRequest{"a wrong expectation", "POST", changes, expecting("192.0.2.7"), 412, `"records":["192.0.2.1"]`},
		OwnerRequest{"expecting the own part of a shared RRset", "POST", changes, expecting("192.0.2.1"), 200, ""},
	)
	for name, want := range map[string][]string{
		"shop":     {"192.0.2.9", "203.0.113.3"},
		"blog":     {"192.0.2.1"},
		"foreign":  {"203.0.113.1"},
		"foreign2": {"203.0.113.2"},
	} {
		if got := slices.Sorted(slices.Values(c.Nodes[0].Data(name+".zone.test.", dns.TypeA))); !slices.Equal(got, want) {
			t.Errorf("%s has %v, want %v", name, got, want)
		}
	}
	if !Logs(c.Nodes[0], "WRITER owner=token:k8s limited") || !Logs(c.Nodes[0], "has records of others") {
		t.Error("the audit log does not report the conflicts")
	}

	// Undoing a removal returns the record to its owner.
	a.CheckOwnerRequests(OwnerRequest{
		"a pending removal", "POST", changes + "?confirm=1h", AddressStep("remove", "blog", "192.0.2.1"), 200, "",
	})
	var trials []struct{ ID string }
	_, text, _ := a.Do("GET", "/eider/v1/trials", "")
	Must(t, json.Unmarshal([]byte(text), &trials))
	if len(trials) != 1 {
		t.Fatalf("pending changes: %s", text)
	}
	a.CheckOwnerRequests(
		OwnerRequest{"the undo", "POST", "/eider/v1/trials/" + trials[0].ID + "/undo", "", 200, ""},
		OwnerRequest{"the restored record", "GET", "/eider/v1/rrsets?name=blog.zone.test.", "", 200, `"owned_by":"token:k8s"`},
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
		OwnerRequest{"a foreign record", "POST", changes, removal, 409, `"rule":true`},
		OwnerRequest{"force", "POST", changes + "?force=1", removal, 403, "only users"},
		OwnerRequest{"another identity", "POST", changes + "?owner=key:dhcp", removal, 403, "only users"},
		OwnerRequest{"another identity in a dry run", "POST", changes + "?owner=key:dhcp&dry_run=1", removal, 403, "only users"},
		OwnerRequest{"an owner of the cluster", "POST", changes + "?owner=auto:reverse", removal, 422, "invalid name"},
		OwnerRequest{"an invalid lease", "POST", changes + "?expires=soon", removal, 422, "invalid duration"},
		OwnerRequest{"taking a record", "POST", owners + "?force=1", `{"from":"key:dhcp","to":"self"}`, 403, "only users"},
		OwnerRequest{
			"self in a dry run", "POST", changes + "?owner=self&dry_run=1", AddressStep("add", "a", "192.0.2.2"),
			200, `"owned_by":"token:robot"`,
		},
		OwnerRequest{"self", "POST", changes + "?owner=self&expires=7d", AddressStep("add", "a", "192.0.2.2"), 200, ""},
		OwnerRequest{
			"claims", "GET", "/eider/v1/rrsets?owned_by=self", "", 200,
			`"claims":[{"record":"192.0.2.2","owned_by":"token:robot","expires":"`,
		},
		OwnerRequest{
			"a reason that imitates an owner", "POST", changes,
			`{"reason":"x [owner: git]",` + AddressStep("add", "b", "192.0.2.3")[1:], 200, `"reason":"x [owner: git]"`,
		},
		OwnerRequest{"a record without an owner", "POST", owners, `{"name":"b.zone.test.","to":"git"}`, 200, `"records":1`},
		OwnerRequest{"a plain name", "POST", changes + "?owner=git", AddressStep("remove", "b", "192.0.2.3"), 200, ""},
		OwnerRequest{"owners", "GET", owners, "", 200, `"owner":"key:dhcp","records":1`},
		OwnerRequest{"a key", "POST", "/eider/v1/keys", `{"name":"dhcp","algorithm":"hmac-sha256"}`, 201, ""},
		OwnerRequest{"removing an owner", "DELETE", "/eider/v1/keys/dhcp", "", 204, "key:dhcp still owns 1 record"},
	)
	if status, text, _ := a.Do("GET", owners+"?zone=none.test.", ""); status != http.StatusNotFound {
		t.Errorf("owners of an unknown zone: %d %s", status, text)
	}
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
	Must(t, json.Unmarshal([]byte(eider("zone", "show", "--json", "zone.test")), &before))
	eider("record", "add", "--owner", "git", "app.zone.test", "A", "192.0.2.2")
	if text := eider("zone", "rollback", "--json", "zone.test", fmt.Sprint(before.Serial)); !strings.Contains(text, `"other_owners":1`) ||
		!HasAddress("app.zone.test.", "192.0.2.2")(c.Nodes[0]) {
		t.Errorf("a rollback removed the record of an owner, or did not count it: %s", text)
	}
	eider("zone", "rollback", "--force", "zone.test", fmt.Sprint(before.Serial))

	eider("record", "add", "--owner", "git", "app.zone.test", "A", "192.0.2.2")
	eider("record", "set", "--owner", "git", "--confirm", "1s", "app.zone.test", "A", "192.0.2.3")
	Must(t, eidertest.Until("the change is undone", func() bool {
		return slices.Equal(c.Nodes[0].Data("app.zone.test.", dns.TypeA), []string{"192.0.2.2"})
	}))
	if text := eider("record", "list", "app.zone.test"); strings.Count(text, "owner=git") != 1 {
		t.Errorf("the restored record has no owner, or signatures have one:\n%s", text)
	}

	const hosts = 4500 // more than one change can sign, or reassign
	var ops []string
	for i := range hosts {
		ops = append(ops, fmt.Sprintf(`{"do":"add","name":"h%d.zone.test.","type":"A","records":["192.0.2.4"]}`, i))
	}
	a := APIClient{T: t, Node: c.Nodes[0], Token: APIToken(t, c, "robot", "admin")}
	a.CheckOwnerRequests(OwnerRequest{
		"a large change", "POST", "/eider/v1/changes?owner=self", `{"ops":[` + strings.Join(ops, ",") + `]}`, 200, "",
	})
	if text := eider("owner", "set", "git", "--from", "token:robot"); !strings.Contains(text, fmt.Sprintf("records=%d", hosts)) {
		t.Errorf("reassigning %d records: %s", hosts, text)
	}
	if text := eider("zone", "history", "zone.test"); !strings.Contains(text, fmt.Sprintf("owner=token:robot +%d", hosts)) {
		t.Errorf("the history lacks the owner of the large change:\n%s", text)
	}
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
	if out := Run(t, c, "owner", "list", "--owner", "git"); !strings.Contains(out, "not shown: 1 disabled record") {
		t.Errorf("the list is %q", out)
	}
}
