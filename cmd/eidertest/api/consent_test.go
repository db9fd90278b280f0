package api_test

import (
	"testing"

	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
)

// The steps go to the nodes in turn, so each is judged by another node than the one before.
func TestRoutesNameTheirHazardAndTakeConsent(t *testing.T) {
	t.Parallel()
	c := StartCluster(t, 3, map[string]any{"secret_file": "secret.key"})
	RunLines(t, c, "key init-secret", "key add edge",
		"acl add --zone zone.test --key edge --allow transfer", "zone set zone.test notify=127.0.0.1@9%edge",
		"view set office 10.0.0.0/8", "view set guests 10.9.0.0/16", "record add nas.zone.test@office A 10.0.0.5")
	const (
		refusal    = `"error_code":"override_required"`
		rules      = "/eider/v1/rules"
		private    = `{"zone":"zone.test","prefixes":["10.0.0.0/8"],"allow":["query"]}`
		limited    = `{"zone":"zone.test","key":"edge","allow":["update"],"own":true}`
		settings   = "/eider/v1/zones/zone.test/settings"
		twoTargets = `{"notify":"127.0.0.1@9%edge,127.0.0.2@9%edge"}`
		metadata   = OwnersZonePath + "/metadata/"
	)

	RunAPISteps(t, c, APIToken(t, c, "robot", "admin"), []APIStep{
		{"a rule", "POST", rules, private, 409, `"overrides":[{"kind":"exposure","zone":"zone.test."`},
		{"its dry run", "POST", rules + "?dry_run=1", private, 409, refusal},
		{"another hazard", "POST", rules + "?force=secondary", private, 409, refusal},
		{"an unknown one", "POST", rules + "?force=exposed", private, 422, "invalid value"},
		{"a dry run lists what it accepts", "POST", rules + "?dry_run=1&force=exposure", private, 200, `"overrides":[{"kind":"exposure"`},
		{"its consent", "POST", rules + "?force=exposure", private, 201, `"id":2`},

		{"force=1 of a rule means only exposure", "POST", rules + "?force=1", limited, 409, `"kind":"secondary"`},

		{"a setting", "PATCH", settings, twoTargets, 409, `"kind":"exposure"`},
		{"its dry run has a preview", "PATCH", settings + "?dry_run=1", twoTargets, 409, `"preview":`},
		{"its consent is a warning", "PATCH", settings + "?force=exposure", twoTargets, 200, `"code":"exposure"`},

		{"a view", "DELETE", "/eider/v1/views/guests", "", 409, `"kind":"exposure"`},
		{"force=1 accepts nothing there", "DELETE", "/eider/v1/views/guests?force=1", "", 409, refusal},
		{"its consent", "DELETE", "/eider/v1/views/guests?force=exposure", "", 204, ""},

		{"a rule for an unlisted server", "PUT", metadata + "ALLOW-AXFR-FROM", `{"metadata":["127.0.0.3"]}`, 200, ""},
		{"PowerDNS accepts no exposure", "PUT", metadata + "ALSO-NOTIFY", `{"metadata":["127.0.0.3:9"]}`, 409, `"kind":"exposure"`},
		{"but the loss of a rule", "PUT", metadata + "TSIG-ALLOW-AXFR", `{"metadata":[]}`, 200, ""},
	})
}
