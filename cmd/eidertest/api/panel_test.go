package api_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"

	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
	"github.com/eider-dns/eider/store/util/testenv"
)

func TestRequestsOfPanel(t *testing.T) {
	t.Parallel()
	SkipIfSigned(t, "it needs no signatures")
	c := StartCluster(t, 1, nil)
	token := APIToken(t, c, "panel", "admin")
	RunLines(t, c, "zone create guarded.test --ns ns.test", "zone set guarded.test guard=removals<30%")

	const zones = "/api/v1/servers/localhost/zones"
	const defaults = `{"name":"*","records":"@ SOA primary.test. noc 0 1 2 3 4","settings":{"notify":"off"}}`
	const ownSOA = `"rrsets":[{"name":"c.test.","type":"SOA","ttl":60,"records":[{"content":"ns.test. me.test. 1 5 6 7 8"}]}]`
	const upload = "/eider/v1/zones/ZONE/import"
	large := func(records int) string {
		var text strings.Builder
		for i := range records {
			fmt.Fprintf(&text, `h%d 60 A 192.0.2.1\n`, i)
		}
		return `{"name":"large.test.","kind":"Native","zone":"@ 60 SOA ns. h. 1 2 3 4 5\n@ 60 NS ns.\n` + text.String() + `"}`
	}

	RunAPISteps(t, c, token, []APIStep{
		{"the defaults", "POST", "/eider/v1/templates", defaults, 200, ""},
		{"apply to a panel", "POST", zones, `{"name":"a.test.","kind":"Master","account":"one"}`, 201, "primary.test. noc.a.test. "},
		{"including notify", "GET", "/eider/v1/zones/a.test./settings", "", 200, `"key":"notify","value":"off"`},
		{"and in Eider's API", "POST", "/eider/v1/changes", `{"ops":[{"do":"create-zone","name":"b.test."}]}`, 200, ""},
		{"with serial 1", "GET", zones + "/b.test.", "", 200, "primary.test. noc.b.test. 1 1 2 3 4"},
		{"the request wins", "POST", zones, `{"name":"c.test.","kind":"Native",` + ownSOA + `}`, 201, "ns.test. me.test. "},

		{"another account", "PUT", zones + "/a.test.", `{"account":"two"}`, 204, ""},
		{"is in the history", "GET", "/eider/v1/changes?all=1", "", 200, "changed the setting account of a.test to two"},
		{"and in the settings", "GET", "/eider/v1/zones/a.test./settings", "", 200, `"account":"two"`},

		{"a guard prevents a deletion", "DELETE", zones + "/guarded.test.", "", 409, "guard"},

		{"too many bytes for a change", "POST", zones, large(12_000), 422, upload},
		{"too many records for a change", "POST", zones, large(70_000), 422, upload},
		{"too many bytes for a request", "POST", zones, large(200_000), 413, upload},
	})
}

func TestRestoreIntoAnotherAccountNeedsForce(t *testing.T) {
	t.Parallel()
	c := StartCluster(t, 1, nil)
	token := APIToken(t, c, "panel", "admin")
	const zones = "/api/v1/servers/localhost/zones"
	accounts := []struct{ zone, saved, present string }{
		{"sold.test", "one", "two"},
		{"assigned.test", "", "two"},
		{"parked.test", "one", ""},
		{"kept.test", "one", "one"},
		{"deleted.test", "one", "two"},
	}

	for _, a := range accounts {
		body := fmt.Sprintf(`{"name":"%s.","kind":"Native","nameservers":["ns.test."],"account":%q}`, a.zone, a.saved)
		RunAPISteps(t, c, token, []APIStep{{"create " + a.zone, "POST", zones, body, 201, ""}})
	}
	backup := t.TempDir() + "/backup"
	Run(t, c, "backup", backup)

	for _, a := range accounts {
		body := fmt.Sprintf(`{"account":%q}`, a.present)
		RunAPISteps(t, c, token, []APIStep{{"assign " + a.zone, "PUT", zones + "/" + a.zone + ".", body, 204, ""}})
		if a.zone == "deleted.test" {
			RunLines(t, c, "acl add --zone deleted.test --prefix 192.0.2.1 --allow transfer", "zone delete deleted.test")
		}

		restore := []string{"restore", backup, "--zone", a.zone, "--yes", "-c", c.Config}
		if a.saved != a.present && a.zone != "deleted.test" {
			MustFail(t, c, "skipped zone "+a.zone+".: another zone or account has its name", restore...)
			restore = append(restore, "--force=replace")
		}
		Run(t, c, restore...)
	}
	assert.NotContains(t, Run(t, c, "acl", "list"), "deleted.test", "the rule of its next account has woken")
}

// The account of a deleted zone is unknown once the zone is no longer retained, but its generation is not.
func TestRestoreOfExpiredZoneWakesNoRulesOfItsNextAccount(t *testing.T) {
	t.Parallel()
	c := StartCluster(t, 1, map[string]any{"limits": map[string]any{"deleted_for": "0s"}})
	token := APIToken(t, c, "panel", "admin")
	const zones = "/api/v1/servers/localhost/zones"
	create := `{"name":"sold.test.","kind":"Native","nameservers":["ns.test."],"account":"one"}`
	RunAPISteps(t, c, token, []APIStep{{"create", "POST", zones, create, 201, ""}})
	Run(t, c, "backup", "saved")

	RunAPISteps(t, c, token, []APIStep{{"sell", "PUT", zones + "/sold.test.", `{"account":"two"}`, 204, ""}})
	RunLines(t, c, "acl add --zone sold.test --prefix 192.0.2.2 --allow transfer", "zone delete sold.test")
	testenv.Until(t, "the deleted zone expires", func() bool {
		retained, err := c.Nodes[0].Figure("eider_deleted_zones")
		return err == nil && retained == 0
	})

	Run(t, c, "restore", "--zone", "sold.test", "saved")

	assert.NotContains(t, Run(t, c, "acl", "list"), "sold.test")
}

func TestRollbackToAnEarlierAccountNeedsConsent(t *testing.T) {
	t.Parallel()
	c := StartCluster(t, 1, nil)
	token := APIToken(t, c, "panel", "admin")
	sellTo := func(account string) {
		RunAPISteps(t, c, token, []APIStep{{"sell", "PUT", OwnersZonePath, fmt.Sprintf(`{"account":%q}`, account), 204, ""}})
	}
	serialAfter := func(command string) string {
		RunLines(t, c, command)
		return fmt.Sprint(ZoneSerial(t, c.Nodes[0], "zone.test."))
	}
	sellTo("one")
	private := serialAfter("record add payroll.zone.test A 192.0.2.1")
	handedOver := serialAfter("record remove payroll.zone.test A")
	sellTo("two")
	RunLines(t, c, "record add shop.zone.test A 192.0.2.2")

	Run(t, c, "zone", "rollback", "zone.test", handedOver)
	MustFail(t, c, "--force=replace", "zone", "rollback", "zone.test", private, "-c", c.Config)
	RunAPISteps(t, c, token, []APIStep{
		{"no consent", "POST", "/eider/v1/zones/zone.test/rollback?serial=" + private, "", 409, "override_required"},
		{"consent", "POST", "/eider/v1/zones/zone.test/rollback?force=replace&serial=" + private, "", 200, ""},
	})
}
