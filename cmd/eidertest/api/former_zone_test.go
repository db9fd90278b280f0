package api_test

import (
	"strings"
	"testing"

	"github.com/miekg/dns"

	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
)

// Access rules apply to a new zone of the same name, but reveal nothing of the deleted one.
func TestRulesRevealNoHistoryOfAFormerZone(t *testing.T) {
	t.Parallel()
	c := StartCluster(t, 1, nil)
	token := APIToken(t, c, "holder", "rules")
	const grant = "acl add --zone a.test --token holder --allow update"
	RunLines(t, c, "zone create a.test notify=off", grant, "record add former.a.test A 192.0.2.1")
	added := LastChange(t, c)
	const zone = "/eider/v1/zones/a.test."

	RunLines(t, c, "zone delete a.test", "zone undelete a.test")
	RunAPISteps(t, c, token, []APIStep{{"an undeleted zone keeps its history", "GET", zone + "/history?diff=1", "", 200, "former.a.test"}})

	RunLines(t, c, "zone delete a.test", "zone create a.test notify=off", grant, "record add later.a.test A 192.0.2.2")
	RunAPISteps(t, c, token, []APIStep{
		{"the changes of the new zone", "GET", zone + "/history?diff=1", "", 200, "later.a.test"},
		{"no earlier ones", "GET", zone + "/history?before=1000&name=former.a.test", "", 200, `"changes":[]`},
		{"nor among all changes", "GET", "/eider/v1/changes?name=former.a.test", "", 200, `"changes":[]`},
		{"the differences of the new zone", "GET", zone + "/diff?from=4", "", 200, "later.a.test"},
		{"no difference", "GET", zone + "/diff?from=2", "", 403, "before the creation"},
		{"no rollback", "POST", zone + "/rollback?serial=2", "", 403, "before the creation"},
		{"no undo", "POST", "/eider/v1/changes/" + added + "/undo", "", 404, added},
	})
	if out := Run(t, c, "changes", "--name", "former.a.test"); !strings.Contains(out, "a.test") {
		t.Errorf("an administrator lacks the former history:\n%s", out)
	}

	RunLines(t, c, "zone set a.test journal=count:3", "record add third.a.test A 192.0.2.3")
	RunAPISteps(t, c, token, []APIStep{
		{"the creation as the oldest change", "GET", zone + "/history?name=former.a.test", "", 200, `"changes":[]`},
	})
}

// A primary can give a new zone serials below those of the deleted one.
func TestRulesCoverLowerSerialsOfANewZone(t *testing.T) {
	t.Parallel()
	c := StartCluster(t, 1, nil)
	primary := StartCluster(t, 1, nil)
	RunLines(t, primary, "zone create a.test notify=off", "acl add --zone a.test --prefix 127.0.0.0/8 --allow transfer",
		"record add copied.a.test A 192.0.2.1")
	token := APIToken(t, c, "holder", "rules")
	RunLines(t, c, "zone create a.test notify=off serial=unixtime", "record add former.a.test A 192.0.2.1", "zone delete a.test",
		"zone create a.test notify=off primaries="+strings.Replace(primary.Nodes[0].Query, ":", "@", 1))
	WaitData(t, c.Nodes[0], "copied.a.test.", dns.TypeA, "192.0.2.1")

	RunLines(t, c, "zone set a.test primaries=", "acl add --zone a.test --token holder --allow update",
		"record add later.a.test A 192.0.2.2")
	RunAPISteps(t, c, token, []APIStep{
		{"a serial of the new zone", "GET", "/eider/v1/zones/a.test./diff?from=2", "", 200, "later.a.test"},
		{"one of the former zone", "GET", "/eider/v1/zones/a.test./diff?from=1", "", 403, "before the creation"},
	})
}
