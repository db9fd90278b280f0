package eidertest_test

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"github.com/miekg/dns"
)

func TestAutomaticPTRReturnsWithItsComment(t *testing.T) {
	t.Parallel()
	c := startCluster(t, 1, nil)
	const ptr = "1." + autoZone
	runLines(t, c, "zone create "+autoZone+" reverse=auto", "record add host.zone.test A 198.51.100.1")
	waitPTR(t, c.Nodes, "198.51.100.1", "host.zone.test.")
	runLines(t, c, "record comment "+ptr+" PTR ticket-7")
	for _, typ := range []string{"PTR", "CNAME"} {
		for _, command := range []string{"undo %[1]d", "zone rollback " + autoZone + " %[2]d"} {
			runLines(t, c, "record add "+ptr+" "+typ+" manual.zone.test")
			var last struct{ Change, From uint64 }
			must(t, json.Unmarshal([]byte(run(t, c, "changes", "--json", "--limit", "1")), &last))
			runLines(t, c, fmt.Sprintf(command, last.Change, last.From))
			waitPTR(t, c.Nodes, "198.51.100.1", "host.zone.test.")
			if out := run(t, c, "record", "show", ptr); !strings.Contains(out, "ticket-7") {
				t.Fatalf("%s, %s: the comment is lost:\n%s", typ, command, out)
			}
		}
	}
	runLines(t, c, "record remove host.zone.test A") // the record is still automatic
	waitPTR(t, c.Nodes, "198.51.100.1")
}

func TestReplacementKeepsTheSpellingOfOtherOwners(t *testing.T) {
	t.Parallel()
	c := startCluster(t, 1, nil)
	runLines(t, c, "record add --owner git _http._tcp.zone.test PTR Front-Desk.zone.test",
		"record set _http._tcp.zone.test PTR front-desk.zone.test")
	if got := fmt.Sprint(c.Nodes[0].Data("_http._tcp.zone.test.", dns.TypePTR)); !strings.Contains(got, "Front-Desk") {
		t.Errorf("the record is %s", got)
	}
}

func TestDisablingKeepsGuardsAndAutomaticRecords(t *testing.T) {
	t.Parallel()
	c := startCluster(t, 1, nil)
	admin := apiClient{t, c.Nodes[0], apiToken(t, c, "all", "admin")}
	runLines(t, c, "zone create "+autoZone+" reverse=auto", "record add host.zone.test A 198.51.100.1")
	waitPTR(t, c.Nodes, "198.51.100.1", "host.zone.test.")
	for _, step := range []string{"enable", "disable", "enable"} {
		body := fmt.Sprintf(`{"ops":[{"do":%q,"name":"1.%s.","type":"PTR","records":["host.zone.test."]}]}`, step, autoZone)
		admin.checkOwnerRequests(ownerRequest{step, "POST", "/eider/v1/changes", body, 200, ""})
	}
	runLines(t, c, "record remove host.zone.test A", "record add host.zone.test A 192.0.2.7", "zone set zone.test guard=removals<90%")
	waitPTR(t, c.Nodes, "198.51.100.1")

	const body = `{"rrsets":[{"name":"host.zone.test.","type":"A","ttl":60,"changetype":"REPLACE",
		"records":[{"content":"192.0.2.7","disabled":true}]}]}`
	if status, text, _ := admin.do("PATCH", ownersZonePath+"?expires=1h", body); status < 400 || !strings.Contains(text, "guard") {
		t.Errorf("a permanent record got a lease in spite of the guard: %d %s", status, text)
	}
}

func TestShorterLeasesAreAppliedAndPreviewed(t *testing.T) {
	t.Parallel()
	c := startCluster(t, 1, nil)
	admin := apiClient{t, c.Nodes[0], apiToken(t, c, "all", "admin")}
	const step = `{"ops":[{"do":"add","name":"lab.zone.test.","type":"A","records":["192.0.2.1"],"expires":"2h"}]}`
	admin.checkOwnerRequests(ownerRequest{"a step overrides the parameter", "POST", "/eider/v1/changes?expires=30d", step, 200, ""})
	for lease, isShorter := range map[string]bool{"1h": true, "3h": false} {
		out := run(t, c, "record", "add", "--dry-run", "--expires", lease, "lab.zone.test", "A", "192.0.2.1")
		if strings.Contains(out, "expires earlier") != isShorter {
			t.Errorf("a lease of %s after one of 2h: %s", lease, out)
		}
	}
}
